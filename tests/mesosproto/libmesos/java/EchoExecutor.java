import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.apache.mesos.Executor;
import org.apache.mesos.ExecutorDriver;
import org.apache.mesos.MesosExecutorDriver;
import org.apache.mesos.Protos.*;

/** Prints each callback, runs tasks until they are killed, and returns each message that is not one of its orders. */
public class EchoExecutor implements Executor {
    private final List<TaskID> tasks = new ArrayList<>();

    public static void run() throws Exception {
        MesosExecutorDriver driver = new MesosExecutorDriver(new EchoExecutor());
        Lab.expect("before start", driver.sendFrameworkMessage(new byte[0]), Status.DRIVER_NOT_STARTED);
        Lab.expectThrow(NullPointerException.class, "status", () -> driver.sendStatusUpdate(null));
        Lab.expectThrow(NullPointerException.class, "data", () -> driver.sendFrameworkMessage(null));
        Status status = driver.run();
        System.out.println("run returned " + status + ", stop " + driver.stop());
        Runtime.getRuntime().halt(status == Status.DRIVER_STOPPED ? 7 : 8);     // nothing gets time to leave
    }

    /** Leaves a driver to the collector, which must be able to finalize it. */
    public static void neverStart() throws Exception {
        GuestTests.awaitFinalizer(() -> new MesosExecutorDriver(new EchoExecutor()));
    }

    private static Status send(ExecutorDriver driver, TaskID task, TaskState state, String message) {
        return driver.sendStatusUpdate(TaskStatus.newBuilder().setTaskId(task).setState(state).setMessage(message).build());
    }

    @Override
    public void registered(ExecutorDriver driver, ExecutorInfo executor, FrameworkInfo framework, SlaveInfo agent) {
        System.out.println("registered " + executor.getExecutorId().getValue() + " " + framework.getName() + " "
            + agent.getHostname());
    }

    @Override
    public void reregistered(ExecutorDriver driver, SlaveInfo agent) {
        System.out.println("reregistered " + agent.getHostname());
    }

    @Override
    public void disconnected(ExecutorDriver driver) {
        System.out.println("disconnected");
        send(driver, tasks.get(0), TaskState.TASK_RUNNING, "sent without an agent");
    }

    @Override
    public void launchTask(ExecutorDriver driver, TaskInfo task) {
        tasks.add(task.getTaskId());
        try {
            send(driver, task.getTaskId(), TaskState.TASK_STAGING, "");
        } catch (IllegalStateException e) {
            send(driver, task.getTaskId(), TaskState.TASK_RUNNING, e.getMessage());
        }
    }

    @Override
    public void killTask(ExecutorDriver driver, TaskID task) {
        tasks.remove(task);
        send(driver, task, TaskState.TASK_KILLED, "as asked");
    }

    @Override
    public void frameworkMessage(ExecutorDriver driver, byte[] data) {
        String order = new String(data, StandardCharsets.ISO_8859_1);
        if (order.equals("finish")) {
            for (int i = 0; i < 20; i++) {
                send(driver, tasks.get(0), TaskState.TASK_RUNNING, "step " + i);
            }
            send(driver, tasks.get(0), TaskState.TASK_FINISHED, "the last update");
            driver.stop();
        } else if (order.equals("abort")) {
            driver.abort();
        } else {
            driver.sendFrameworkMessage(data);
        }
    }

    @Override
    public void shutdown(ExecutorDriver driver) {
        System.out.println("shutdown");
        if (System.getenv("IGNORE_SHUTDOWN") == null) {
            driver.stop();
        }
    }

    @Override
    public void error(ExecutorDriver driver, String message) {
        System.out.println("error " + message + ", " + driver.join());
    }
}
