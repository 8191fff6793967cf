import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Objects;
import java.util.concurrent.Callable;

/** Assertions, waiting, and requests to the script that owns the cluster (jvm.py). */
final class Lab {
    static final int PATIENCE_SECONDS = Integer.parseInt(System.getenv().getOrDefault("PATIENCE_SECONDS", "90"));
    static final String MASTER = System.getProperty("master");
    private static final BufferedReader ANSWERS = new BufferedReader(new InputStreamReader(System.in));

    interface Action {
        void run() throws Exception;
    }

    /** Calls the function of that name in the script, and returns its result as text. */
    static synchronized String ask(String... words) throws IOException {
        System.out.println("@" + String.join(" ", words));
        return ANSWERS.readLine();
    }

    static void expect(String what, Object got, Object want) {
        if (!Objects.deepEquals(got, want)) {
            throw new AssertionError(what + ": got " + got + ", want " + want);
        }
    }

    static void expectIn(String text, String part) {
        if (text == null || !text.contains(part)) {
            throw new AssertionError("'" + part + "' is missing in: " + text);
        }
    }

    static void expectThrow(Class<? extends Exception> type, String part, Action action) throws Exception {
        try {
            action.run();
        } catch (Exception e) {
            if (!type.isInstance(e)) {
                throw e;
            }
            expectIn(e.getMessage(), part);
            return;
        }
        throw new AssertionError("nothing threw " + type.getSimpleName() + " with '" + part + "'");
    }

    static void waitFor(String what, Callable<Boolean> condition) throws Exception {
        long end = System.nanoTime() + PATIENCE_SECONDS * 1_000_000_000L;
        while (!condition.call()) {
            if (System.nanoTime() - end > 0) {
                throw new AssertionError("waited in vain for " + what);
            }
            Thread.sleep(30);
        }
    }

    static void waitForAnswer(String want, String... words) throws Exception {
        waitFor(String.join(" ", words) + " to be " + want, () -> ask(words).equals(want));
    }
}
