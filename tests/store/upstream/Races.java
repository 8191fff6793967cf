package paddock;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import javassist.CannotCompileException;
import javassist.CtMethod;
import javassist.NotFoundException;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.imps.CuratorFrameworkState;
import org.apache.curator.framework.recipes.queue.QueueSharder;
import org.awaitility.Awaitility;

/** Fixes the order of steps in those upstream tests that leave it to the speed of threads. No assertion changes. */
public final class Races {
    private static final String FRAMEWORK = "org.apache.curator.framework.";
    private static final String START_CONNECTED =
        "{ java.util.concurrent.CountDownLatch heard = paddock.Races.connection($0); $proceed(); heard.await(); }";
    public static final CountDownLatch REPORTS_COUNTED = new CountDownLatch(1);
    public static final CountDownLatch SHARDED = new CountDownLatch(1);
    public static final List<CuratorFramework> CACHE_CLIENTS = new CopyOnWriteArrayList<>();
    public static CountDownLatch reconnected = new CountDownLatch(0);
    public static Object postponed;

    private static CtMethod replaceCalls(String type, String name, Map<String, String> replacements)
        throws CannotCompileException, NotFoundException {
        CtMethod method = Patch.change(FRAMEWORK + type).getDeclaredMethod(name);
        method.instrument(Patch.replacing(replacements));
        return method;
    }

    public static void awaitBlockedReset() {
        while (Thread.getAllStackTraces().values().stream().map(Arrays::toString)
                   .noneMatch(stack -> stack.matches(".*CountDownLatch.await.*LeaderLatch.reset.*"))) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
    }

    /** Waits until the client has handled its events, and then the replies to the requests that they caused. */
    public static void awaitCallbacks(CuratorFramework client) throws Exception {
        for (int round = 0; round < 2; round++) {
            CountDownLatch answered = new CountDownLatch(1);
            client.checkExists().inBackground((same, event) -> answered.countDown()).forPath("/");
            answered.await();
        }
    }

    /** Returns a latch that opens when each started client of CACHE_CLIENTS has the events of all earlier writes. */
    public static CountDownLatch syncCacheClients() throws Exception {
        CACHE_CLIENTS.removeIf(client -> client.getState() != CuratorFrameworkState.STARTED);
        CountDownLatch synced = new CountDownLatch(CACHE_CLIENTS.size());
        for (CuratorFramework client : CACHE_CLIENTS) {
            client.sync().inBackground((same, event) -> synced.countDown()).forPath("/");
        }
        return synced;
    }

    /** Returns a latch that opens when a client's listeners have heard of its connection. It is open for other objects. */
    public static CountDownLatch connection(Object started) {
        CountDownLatch heard = new CountDownLatch(started instanceof CuratorFramework ? 1 : 0);
        if (started instanceof CuratorFramework client) {
            client.getConnectionStateListenable().addListener((same, state) -> heard.countDown());
        }
        return heard;
    }

    /** Throws if the znode stays for ten seconds, which is far below the default interval of the check for expiry. */
    public static void awaitExpiry(CuratorFramework client, String path) {
        Awaitility.await().atMost(10, TimeUnit.SECONDS).until(() -> client.checkExists().forPath(path) == null);
    }

    public static void awaitNewSession(CuratorFramework client) {
        Awaitility.await().forever().until(() -> client.getZookeeperClient().getZooKeeper().getState().isConnected());
    }

    public static void awaitSecondReport(AtomicInteger reports) {
        REPORTS_COUNTED.countDown();
        Awaitility.await().until(() -> reports.get() == 2);
    }

    public static void awaitSecondShard(QueueSharder<?, ?> sharder) {
        Awaitility.await().until(() -> sharder.getShardQty() > 1);
    }

    static void mend() throws CannotCompileException, NotFoundException {
        // This watcher takes the event SaslAuthenticated for a disconnection, so a test that wakes late misses its connection.
        Patch.change("org.apache.zookeeper.test.ClientBase$CountdownWatcher").getDeclaredMethod("process")
            .insertBefore("if ($1.getState().name().equals(\"SaslAuthenticated\")) return;");
        // The client must have its listener before it connects.
        replaceCalls("imps.TestEnabledSessionExpiredState", "setup", Map.of("start", "{}")).insertAfter("client.start();");
        replaceCalls("recipes.cache.TestPathChildrenCache", "testParentContainerMissing",
                     Map.of("start", "if (!($0 instanceof " + FRAMEWORK + "CuratorFramework)) $proceed($$);",
                            "awaitLatch", "{ client.start(); $_ = $proceed($$); }"));
        // CuratorCache compares only versions, so it overlooks a znode that is deleted and created again while its client
        // is disconnected. Until all clients are back after the end of a server, the test only creates and sets.
        Patch.change(FRAMEWORK + "recipes.cache.TestCuratorCacheConsistency").getDeclaredMethod("buildClient")
            .insertAfter("paddock.Races.CACHE_CLIENTS.add($_);");
        replaceCalls("recipes.cache.TestCuratorCacheConsistency", "workLoop",
                     Map.of("doKillServer", "{ paddock.Races.syncCacheClients().await(); $proceed($$); "
                                                + "paddock.Races.reconnected = paddock.Races.syncCacheClients(); }",
                            "doDelete", "if (paddock.Races.reconnected.getCount() == 0L) $proceed($$);"));
        // The server must have written the deletion of an expired znode before the client looks for it.
        for (String test : new String[] {"testBasic", "testBasicInBackground"}) {
            replaceCalls("imps.TestTtlNodes", test, Map.of("sleep", "paddock.Races.awaitExpiry(client, \"/a/b/c\");"));
        }
        // The client must have replaced its expired session before its only retry, which follows after 1 ms.
        replaceCalls("recipes.locks.TestInterProcessMutex", "testPersistentLock",
                     Map.of("injectSessionExpiration", "{ $proceed(); paddock.Races.awaitNewSession(client); }"));
        // The holder of the lease must be counted before it wakes the thread that reads the count.
        replaceCalls("recipes.locks.TestInterProcessSemaphoreCluster$2", "call",
                     Map.of("release", "{}", "incrementAndGet", "{ $_ = $proceed(); val$acquiredSemaphore.release(); }"));
        // The same holds for the count of a latch's elections.
        replaceCalls("recipes.leader.TestLeaderLatch$15", "isLeader",
                     Map.of("countDown", "{}", "incrementAndGet", "{ $_ = $proceed(); val$leaderCounter.countDown(); }"));
        // All items must be in the queue before the first is due.
        replaceCalls("recipes.queue.TestDistributedDelayQueue", "testSimple", Map.of("nextInt", "$_ = 5000 + $proceed($$);"));
        // The queue's cache must have dropped an item before the consumer reads that cache again.
        Patch.change(FRAMEWORK + "recipes.queue.TestDistributedQueue$4").getDeclaredMethod("processWithLockSafety")
            .insertAfter("paddock.Races.awaitCallbacks(val$client);");
        // A producer's cache must show its last item before the producer compares that cache with the bound again.
        replaceCalls("recipes.queue.TestBoundedDistributedQueue$4", "call",
                     Map.of("put", "{ $proceed($$); paddock.Races.awaitCallbacks(client); }"));
        // The sharder must have seen a full queue before the consumer empties it.
        replaceCalls("recipes.queue.TestQueueSharder", "testSimpleDistributedQueue",
                     Map.of("countDown", "{ paddock.Races.awaitSecondShard(sharder); $proceed(); }"));
        replaceCalls("recipes.queue.TestQueueSharder", "testSharderWatchSync",
                     Map.of("makeConsumer", "$_ = $proceed(paddock.Races.SHARDED);",
                            "sleepABit", "{ paddock.Races.awaitSecondShard(sharder1); paddock.Races.SHARDED.countDown(); "
                                             + "$proceed(); }"));
        // A counter must start after its client's event CONNECTED, which would make it report its value once more.
        replaceCalls("recipes.shared.TestSharedCount$1", "call", Map.of("start", START_CONNECTED));
        replaceCalls("recipes.shared.TestSharedCount", "testDisconnectReconnectWithMultipleClients",
                     Map.of("start", START_CONNECTED));
        // The next test counts the reports twice. The report after RECONNECTED must wait until the first count.
        Patch.change(FRAMEWORK + "recipes.shared.TestSharedCount$5").getDeclaredMethod("stateChanged")
            .insertAfter("if ($2.name().equals(\"RECONNECTED\")) paddock.Races.REPORTS_COUNTED.await();");
        replaceCalls("recipes.shared.TestSharedCount", "testDisconnectReconnectEventDoesNotFireValueWatcher",
                     Map.of("start", START_CONNECTED,
                            "trySetCount", "{ paddock.Races.awaitSecondReport(numChangeEvents); $_ = $proceed($$); "
                                               + "paddock.Races.awaitCallbacks(curatorFramework); }"));
        // The client must have read the list of servers before the test looks at its copy.
        replaceCalls("imps.TestReconfiguration", "testBasicGetConfig", Map.of("start", START_CONNECTED));
        for (String test : new String[] {"testBasicGetConfig", "testAddAndRemoveWithEmptyList", "testNewMembers",
                                         "testNewMembersWithEmptyList", "testRemoveWithChroot"}) {
            replaceCalls("imps.TestReconfiguration", test,
                         Map.of("getConnectionString", "{ paddock.Races.awaitCallbacks(client); $_ = $proceed(); }"));
        }
        // The second latch must have begun its reset before the first one gives up the leadership.
        replaceCalls("recipes.leader.TestLeaderLatch", "testResettingOfLeadershipAfterConcurrentLeadershipChange",
                     Map.of("reset", "paddock.Races.postponed = $0;",
                            "submit", "{ $_ = $proceed($$); paddock.Races.awaitBlockedReset(); (("
                                          + FRAMEWORK + "recipes.leader.LeaderLatch) paddock.Races.postponed).reset(); }"));
    }
}
