import java.io.File;
import java.io.IOException;
import java.lang.ref.PhantomReference;
import java.lang.ref.ReferenceQueue;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.apache.mesos.state.State;

/** What the library may do to the JVM that has loaded it. */
public class GuestTests {
    private static class Finalizable {
        @Override
        @SuppressWarnings({"deprecation", "removal"})
        protected void finalize() {
            Thread.yield();     // The JVM does not queue an object whose finalizer is empty.
        }
    }

    /** Makes an object and waits until its finalizer has run. A weak reference would be cleared before that. */
    static void awaitFinalizer(Callable<Object> make) throws Exception {
        ReferenceQueue<Object> collected = new ReferenceQueue<>();
        PhantomReference<Object> reference = new PhantomReference<>(make.call(), collected);
        Lab.waitFor("a finalizer", () -> {
            System.gc();
            return collected.poll() == reference;
        });
    }

    /**
     * Runs the finalizers of all unreachable objects. runFinalization alone misses those that the JVM has not queued yet,
     * and does not wait for one that the JVM's own thread has begun.
     */
    @SuppressWarnings("removal")
    static void collect() throws Exception {
        awaitFinalizer(Finalizable::new);
        System.runFinalization();
        awaitFinalizer(Finalizable::new);
    }

    private static List<String> signalHandling() throws IOException {
        return Files.readAllLines(Path.of("/proc/self/status")).stream()
            .filter(line -> line.startsWith("SigCgt") || line.startsWith("SigIgn")).collect(Collectors.toList());
    }

    private static int count(String folder) {
        return new File("/proc/self/" + folder).list().length;
    }

    /** Uses each class once. Only the first driver is stopped; the others are left to the collector. */
    private static void useEverything() throws Exception {
        Framework stopped = Framework.started("stopped");
        Framework dropped = Framework.started("dropped");
        List<V1Tests> others = List.of(new V1Tests().open(false, Lab.MASTER), new V1Tests().open(true, Lab.MASTER));
        others.get(0).subscribe();
        others.get(1).take("connected");    // its thread now waits for SUBSCRIBE
        State state = StateTests.open("/guest");
        state.expunge(StateTests.put(state, "v", new byte[1])).get();
        state.names().get();
        Lab.expect("ports that listen", Lab.ask("listening_ports", "" + ProcessHandle.current().pid()), "0");
        stopped.driver.stop();
        dropped.roundTrip();
    }

    private static boolean ourThreadsAreGone() throws Exception {
        collect();
        return Thread.getAllStackTraces().keySet().stream().noneMatch(t -> t.getName().startsWith("mesos-"));
    }

    public static void leavesNothingBehind() throws Exception {
        signalHandling();   // the JDK's own file classes may install a handler
        List<String> signals = signalHandling();
        useEverything();    // libuv opens its process-wide descriptors once
        Lab.waitFor("the finalizers", GuestTests::ourThreadsAreGone);
        collect();
        int threads = count("task");
        int descriptors = count("fd");

        for (int i = 0; i < 5; i++) {
            useEverything();
        }
        Lab.waitFor("at most " + threads + " threads and " + descriptors + " descriptors",
                    () -> ourThreadsAreGone() && count("task") <= threads && count("fd") <= descriptors);

        List<Framework> kept = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            kept.add(Framework.started("kept"));
        }
        kept.forEach(f -> f.driver.stop());
        Lab.waitFor("stop to free threads and descriptors", () -> count("task") <= threads && count("fd") <= descriptors);
        Lab.expect("signal handlers", signalHandling(), signals);

        Framework last = new Framework(Framework.info("still running"), Lab.MASTER);
        CompletableFuture<Thread> callbacks = new CompletableFuture<>();
        last.hook = (name, args) -> callbacks.complete(Thread.currentThread());
        kept.add(last.start());
        Lab.expect("a daemon thread", callbacks.get().isDaemon(), true);
        Lab.expect("its context loader", callbacks.get().getContextClassLoader(), GuestTests.class.getClassLoader());
    }
}
