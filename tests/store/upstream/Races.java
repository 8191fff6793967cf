package paddock;

import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javassist.CannotCompileException;
import javassist.CtMethod;
import javassist.NotFoundException;
import javassist.expr.ExprEditor;
import javassist.expr.MethodCall;

/** Fixes the order of steps in those tests of Curator that leave it to the speed of threads. No assertion changes. */
public final class Races {
    private static final String FRAMEWORK = "org.apache.curator.framework.";
    public static Object postponed;

    /** Replaces each call in the method whose name is a key. */
    private static CtMethod replaceCalls(String type, String name, Map<String, String> replacements)
        throws CannotCompileException, NotFoundException {
        CtMethod method = Patch.change(FRAMEWORK + type).getDeclaredMethod(name);
        method.instrument(new ExprEditor() {
            @Override
            public void edit(MethodCall call) throws CannotCompileException {
                if (replacements.containsKey(call.getMethodName())) {
                    call.replace(replacements.get(call.getMethodName()));
                }
            }
        });
        return method;
    }

    public static void awaitBlockedReset() {
        while (Thread.getAllStackTraces().values().stream().map(Arrays::toString)
                   .noneMatch(stack -> stack.matches(".*CountDownLatch.await.*LeaderLatch.reset.*"))) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
    }

    static void mend() throws CannotCompileException, NotFoundException {
        // The client must have its listener before it connects.
        replaceCalls("imps.TestEnabledSessionExpiredState", "setup", Map.of("start", "{}")).insertAfter("client.start();");
        // The holder of the lease must be counted before it wakes the thread that reads the count.
        replaceCalls("recipes.locks.TestInterProcessSemaphoreCluster$2", "call",
                     Map.of("release", "{}", "incrementAndGet", "{ $_ = $proceed(); val$acquiredSemaphore.release(); }"));
        // All items must be in the queue before the first is due.
        replaceCalls("recipes.queue.TestDistributedDelayQueue", "testSimple", Map.of("nextInt", "$_ = 5000 + $proceed($$);"));
        // The second latch must have begun its reset before the first one gives up the leadership.
        replaceCalls("recipes.leader.TestLeaderLatch", "testResettingOfLeadershipAfterConcurrentLeadershipChange",
                     Map.of("reset", "paddock.Races.postponed = $0;",
                            "submit", "{ $_ = $proceed($$); paddock.Races.awaitBlockedReset(); (("
                                          + FRAMEWORK + "recipes.leader.LeaderLatch) paddock.Races.postponed).reset(); }"));
    }
}
