import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.apache.mesos.Log;
import org.apache.mesos.MesosNativeLibrary;
import org.apache.mesos.state.*;

/** ZooKeeperState, the version, and the classes that the library does not serve. */
public class StateTests {
    private static final String STORE = System.getProperty("store");
    private static final Class<ExecutionException> FAILS = ExecutionException.class;

    static State open(String znode) {
        return new ZooKeeperState(STORE, 10, TimeUnit.SECONDS, znode);
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    static Variable put(State state, String name, byte[] value) throws Exception {
        return state.store(state.fetch(name).get().mutate(value)).get();
    }

    private static List<String> names(State state) throws Exception {
        List<String> names = new ArrayList<>();
        state.names().get().forEachRemaining(names::add);
        return names;
    }

    public static void variables() throws Exception {
        State state = open("/deep/state/");
        Variable missing = state.fetch("b").get();
        Lab.expect("a missing value", missing.value(), new byte[0]);
        Lab.expectThrow(FAILS, "/deep/state", () -> names(state));
        Lab.expect("expunging nothing", state.expunge(missing).get(), false);

        Variable first = state.store(missing.mutate(bytes("one\0"))).get();
        Lab.expect("the original after mutate", missing.value(), new byte[0]);
        Lab.expect("a stale store", state.store(missing.mutate(bytes("two"))).get(), null);
        Lab.expect("a stale expunge", state.expunge(missing).get(), false);
        Lab.expect("the znode", Lab.ask("entry", "/deep/state/b"), "0a0162 1210 UUID 1a046f6e6500");
        Lab.expect("its ACL", Lab.ask("acl", "/deep/state/b"), "world:31");
        Future<Variable> second = state.store(first.mutate(bytes("two")));
        Lab.expect("a fetch that follows a store", state.fetch("b").get().value(), bytes("two"));

        put(state, "é", new byte[0]);
        put(state, "a", new byte[1_040_000]);
        Lab.expect("the names", names(state), List.of("a", "b", "é"));
        Lab.expect("a large value", open("/deep/state").fetch("a").get().value().length, 1_040_000);
        Lab.expect("expunge", state.expunge(second.get()).get(), true);
        Lab.expect("the names", names(state), List.of("a", "é"));

        Lab.ask("create", "/deep/state/old", "0a036f6c641210000102030405460788090a0b0c0d0e0f1a024d65");
        Variable old = state.fetch("old").get();
        Lab.expect("a value in Mesos's format", old.value(), bytes("Me"));
        Lab.expect("storing over it", state.store(old.mutate(bytes("Pa"))).get().value(), bytes("Pa"));

        put(state, "counter", bytes("0"));
        IntStream.range(0, 4).parallel().forEach(i -> count(open("/deep/state"), 10));
        Lab.expect("the counter", state.fetch("counter").get().value(), bytes("40"));
    }

    private static void count(State state, int times) {
        try {
            while (times > 0) {
                Variable v = state.fetch("counter").get();
                int next = Integer.parseInt(new String(v.value(), StandardCharsets.UTF_8)) + 1;
                times -= state.store(v.mutate(bytes("" + next))).get() != null ? 1 : 0;
            }
        } catch (InterruptedException | ExecutionException e) {
            throw new AssertionError(e);
        }
    }

    public static void badInput() throws Exception {
        State state = open("/bad");
        Variable blank = state.fetch("foreign").get();
        Lab.expectThrow(FAILS, "1 MiB", () -> put(state, "big", new byte[(1 << 20) + 1]));
        Lab.expect("the folder after that", Lab.ask("data", "/bad"), "None");
        Lab.ask("create", "/bad/foreign", "68656c6c6f");
        Lab.expectThrow(FAILS, "did not write", () -> state.fetch("foreign").get());
        Lab.expectThrow(FAILS, "did not write", () -> state.store(blank).get());
        Lab.expectThrow(FAILS, "did not write", () -> state.expunge(blank).get());
        Lab.expect("the foreign znode", Lab.ask("data", "/bad/foreign"), "68656c6c6f");
        Lab.expectThrow(FAILS, "empty", () -> state.fetch("").get());
        Lab.expectThrow(FAILS, "/bad/🐎", () -> state.fetch("🐎").get());

        Lab.expectThrow(NullPointerException.class, "name", () -> state.fetch(null));
        Lab.expectThrow(NullPointerException.class, "variable", () -> state.store(null));
        Lab.expectThrow(NullPointerException.class, "variable", () -> state.expunge(null));
        Lab.expectThrow(NullPointerException.class, "value", () -> blank.mutate(null));
        Lab.expectThrow(NullPointerException.class, "unit", () -> state.names().get(1, null));
        Lab.expectThrow(NullPointerException.class, "znode", () -> open(null));
        Lab.expectThrow(IllegalArgumentException.class, "relative", () -> open("relative"));
        for (String servers : List.of("", "127.0.0.1:port", "zk://" + STORE)) {
            Lab.expectThrow(IllegalArgumentException.class, "server", () -> new ZooKeeperState(servers, 1, TimeUnit.SECONDS, "/x"));
        }

        State owner = new ZooKeeperState(STORE, 10, TimeUnit.SECONDS, "/closed", "digest", bytes("alice:sesame"));
        put(owner, "v", bytes("hers"));
        Lab.expect("the ACL", Lab.ask("acl", "/closed/v"), "digest:31 world:1");
        Lab.expectThrow(FAILS, "NoAuth", () -> put(open("/closed"), "v", bytes("his")));
        Lab.expectThrow(FAILS, "NoAuth", () -> put(open("/closed/below"), "v", bytes("his")));
        Lab.expect("the value", open("/closed").fetch("v").get().value(), bytes("hers"));
        Lab.expectThrow(FAILS, "AuthFailed",
                        () -> new ZooKeeperState(STORE, 10, TimeUnit.SECONDS, "/x", "unknown", bytes("x")).fetch("v").get());
    }

    public static void withoutTheStore() throws Exception {
        State state = new ZooKeeperState(Lab.ask("relay", "store"), 10, TimeUnit.SECONDS, "/away");
        Variable doomed = put(state, "doomed", bytes("x"));
        Variable v = put(state, "v", bytes("before"));
        Lab.ask("lose_answer_to", "marked");
        v = state.store(v.mutate(bytes("marked"))).get();
        Lab.expect("a store whose answer was lost", v.value(), bytes("marked"));
        Lab.expect("the relay has lost an answer", Lab.ask("answer_was_lost"), "True");

        Lab.ask("kill_store");
        List<Future<?>> futures = List.of(state.store(v.mutate(bytes("after"))), state.fetch("v"), state.expunge(doomed), state.names());
        for (Future<?> future : futures) {
            Lab.expectThrow(TimeoutException.class, "in time", () -> future.get(10, TimeUnit.MILLISECONDS));
            Lab.expect("cancel, isCancelled, isDone", List.of(future.cancel(true), future.isCancelled(), future.isDone()),
                       List.of(false, false, false));
        }
        Thread.currentThread().interrupt();
        Lab.expectThrow(InterruptedException.class, "Interrupted", () -> futures.get(0).get());
        Lab.ask("start_store");
        for (Future<?> future : futures) {
            Lab.waitFor("isDone", future::isDone);
            Lab.expect("a result", future.get(0, TimeUnit.SECONDS) != null, true);
        }
        Lab.expect("the value", ((Variable) futures.get(1).get()).value(), bytes("after"));
        Lab.expect("expunge", futures.get(2).get(), true);
    }

    public static void inASecureStore() throws Exception {
        Lab.expect("a value of its own", put(open("/framework"), "v", bytes("x")).value(), bytes("x"));
        Lab.expectThrow(FAILS, "NoAuth", () -> put(open("/mesos"), "v", bytes("x")));
    }

    public static void versionAndUnsupported() throws Exception {
        MesosNativeLibrary.load();
        MesosNativeLibrary.Version v = MesosNativeLibrary.version();
        Lab.expect("the version", v.major + "." + v.minor + "." + v.patch, Lab.ask("version"));
        for (Lab.Action construct : List.<Lab.Action>of(
                () -> new LevelDBState("db"),
                () -> new LogState(STORE, 1, TimeUnit.SECONDS, "/log", 1, "db"),
                () -> new Log(1, "db", Set.of()),
                () -> new Log(1, "db", STORE, 1, TimeUnit.SECONDS, "/log"),
                () -> new Log(1, "db", STORE, 1, TimeUnit.SECONDS, "/log", "digest", bytes("a:b")),
                () -> new Log.Reader(null),
                () -> new Log.Writer(null, 1, TimeUnit.SECONDS, 1))) {
            Lab.expectThrow(UnsupportedOperationException.class, "ZooKeeperState", construct);
        }
        GuestTests.collect();
    }
}
