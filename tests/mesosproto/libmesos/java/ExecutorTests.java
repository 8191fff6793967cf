import static org.apache.mesos.Protos.TaskState.*;

import java.util.List;
import java.util.Random;
import org.apache.mesos.Protos.*;

/** MesosExecutorDriver, seen from the scheduler of an EchoExecutor. */
public class ExecutorTests {
    private static void awaitLine(String executor, String line) throws Exception {
        Lab.waitForAnswer("True", "executor_printed", executor, line);
    }

    public static void life() throws Exception {
        Framework f = new Framework(Framework.info("owner").setCheckpoint(true), Lab.MASTER).start();
        TaskStatus first = f.runOnExecutor("echo", "one");
        awaitLine("echo", "registered echo owner 127.0.0.1");
        Lab.expectIn(first.getMessage(), "TASK_STAGING");
        Lab.expect("what the driver fills in",
                   List.of(first.getSource(), first.getSlaveId(), first.getUuid().size(), first.getTimestamp() > 0),
                   List.of(TaskStatus.Source.SOURCE_EXECUTOR, f.agent, 16, true));

        for (int size : new int[] {0, 4 << 20}) {
            byte[] data = new byte[size];
            new Random(size).nextBytes(data);
            f.driver.sendFrameworkMessage(Framework.executorId("echo"), f.agent, data);
            Lab.expect("the echo", f.take("frameworkMessage"),
                       new Object[] {"frameworkMessage", Framework.executorId("echo"), f.agent, data});
        }

        f.runOnExecutor("echo", "two");
        f.driver.killTask(Framework.taskId("two"));
        Lab.expect("the message", f.update("two", TASK_KILLED).getMessage(), "as asked");

        Lab.ask("kill_agent");
        awaitLine("echo", "disconnected");
        Lab.ask("start_agent");
        awaitLine("echo", "reregistered 127.0.0.1");
        f.take("statusUpdate", call -> ((TaskStatus) call[1]).getMessage().equals("sent without an agent"));

        // The executor halts as soon as run() has returned.
        f.tell("echo", "finish");
        Lab.expect("the message", f.update("one", TASK_FINISHED).getMessage(), "the last update");
        Lab.expect("the executor's end", f.take("executorLost"),
                   new Object[] {"executorLost", Framework.executorId("echo"), f.agent, 7 << 8});
        f.driver.stop();
    }

    public static void endings() throws Exception {
        Framework f = Framework.started("owner");
        f.runOnExecutor("aborts", "one");
        f.tell("aborts", "abort");
        awaitLine("aborts", "run returned DRIVER_ABORTED, stop DRIVER_ABORTED");

        Offer offer = f.offer();
        ExecutorInfo executor = Framework.executor("stays", "EchoExecutor.run").toBuilder()
            .setType(ExecutorInfo.Type.CUSTOM).setFrameworkId(f.id).addResources(Framework.scalar("disk", 32)).build();
        f.driver.acceptOffers(List.of(offer.getId()), List.of(Offer.Operation.newBuilder()
            .setType(Offer.Operation.Type.LAUNCH_GROUP).setLaunchGroup(Offer.Operation.LaunchGroup.newBuilder()
                .setExecutor(executor).setTaskGroup(TaskGroupInfo.newBuilder().addTasks(Framework.command(offer, "member", "true"))))
            .build()), Framework.AT_ONCE);
        Lab.expectIn(f.update("member", TASK_FAILED).getMessage(), "cannot run a task group");

        f.driver.stop();
        awaitLine("stays", "shutdown");
        awaitLine("stays", "run returned DRIVER_STOPPED, stop DRIVER_STOPPED");
        EchoExecutor.neverStart();
    }
}
