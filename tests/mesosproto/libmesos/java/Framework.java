import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.*;
import org.apache.mesos.Scheduler;

/** A MesosSchedulerDriver whose callbacks a test takes one by one. */
class Framework extends Recorder {
    static final Filters AT_ONCE = Filters.newBuilder().setRefuseSeconds(0).build();

    MesosSchedulerDriver driver;
    FrameworkID id;
    MasterInfo master;
    SlaveID agent;

    Framework() {
    }

    Framework(FrameworkInfo.Builder info, String address) {
        driver = new MesosSchedulerDriver(scheduler(), info.build(), address);
    }

    /** Returns a registered framework whose failover timeout is 0, like Spark's. */
    static Framework started(String name) throws Exception {
        return new Framework(info(name), Lab.MASTER).start();
    }

    static FrameworkInfo.Builder info(String name) {
        return FrameworkInfo.newBuilder().setUser("").setName(name);
    }

    static Resource scalar(String name, double amount) {
        return Resource.newBuilder().setName(name).setType(Value.Type.SCALAR)
            .setScalar(Value.Scalar.newBuilder().setValue(amount)).build();
    }

    static TaskID taskId(String name) {
        return TaskID.newBuilder().setValue(name).build();
    }

    static ExecutorID executorId(String name) {
        return ExecutorID.newBuilder().setValue(name).build();
    }

    static TaskInfo.Builder task(Offer offer, String name) {
        return TaskInfo.newBuilder().setName(name).setTaskId(taskId(name)).setSlaveId(offer.getSlaveId())
            .addResources(scalar("cpus", 0.01)).addResources(scalar("mem", 32));
    }

    static TaskInfo command(Offer offer, String name, String shell) {
        return task(offer, name).setCommand(CommandInfo.newBuilder().setValue(shell)).build();
    }

    /** Describes an executor that runs a static method, such as "EchoExecutor.run", in a JVM like this one. */
    static ExecutorInfo executor(String name, String method) {
        CommandInfo.Builder command = CommandInfo.newBuilder()
            .setValue("exec " + System.getProperty("executor.command") + " " + method);
        if (System.getProperty("executor.uri") != null) {
            command.addUris(CommandInfo.URI.newBuilder().setValue(System.getProperty("executor.uri")));
        }
        return ExecutorInfo.newBuilder().setExecutorId(executorId(name)).setCommand(command)
            .addResources(scalar("cpus", 0.1)).addResources(scalar("mem", 256)).build();
    }

    Scheduler scheduler() {
        return as(Scheduler.class);
    }

    Framework start() throws Exception {
        Lab.expect("start", driver.start(), Status.DRIVER_RUNNING);
        return registered();
    }

    Framework registered() throws Exception {
        Object[] call = take("registered");
        id = (FrameworkID) call[1];
        master = (MasterInfo) call[2];
        return this;
    }

    /** Returns the next offer that has a cpu for this role. It declines the others by launching nothing. */
    Offer offer(String role) throws Exception {
        while (true) {
            Offer offer = (Offer) ((List<?>) take("resourceOffers")[1]).get(0);
            agent = offer.getSlaveId();
            if (offer.getResourcesList().stream().anyMatch(
                    r -> r.getName().equals("cpus") && r.getRole().equals(role) && r.getScalar().getValue() >= 1)) {
                return offer;
            }
            launch(offer);
        }
    }

    Offer offer() throws Exception {
        return offer("*");
    }

    void launch(Offer offer, TaskInfo... tasks) {
        Lab.expect("launchTasks", driver.launchTasks(List.of(offer.getId()), List.of(tasks), AT_ONCE),
                   Status.DRIVER_RUNNING);
    }

    /** Launches a task that sleeps, and waits until it runs. */
    void runSleeper(String name) throws Exception {
        Offer offer = offer();
        launch(offer, command(offer, name, "sleep 600"));
        update(name, TaskState.TASK_RUNNING);
    }

    /** Launches a task on an EchoExecutor, and returns its first update. */
    TaskStatus runOnExecutor(String executor, String name) throws Exception {
        Offer offer = offer();
        launch(offer, task(offer, name).setExecutor(executor(executor, "EchoExecutor.run")).build());
        return update(name, TaskState.TASK_RUNNING);
    }

    TaskStatus update(String name, TaskState state) throws Exception {
        return (TaskStatus) take("statusUpdate", call -> ((TaskStatus) call[1]).getState() == state
            && ((TaskStatus) call[1]).getTaskId().getValue().equals(name))[1];
    }

    void tell(String executor, String text) {
        driver.sendFrameworkMessage(executorId(executor), agent, text.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns when the master has handled all earlier calls, and their events have been delivered. */
    void roundTrip() throws Exception {
        driver.reconcileTasks(List.of(
            TaskStatus.newBuilder().setTaskId(taskId("nobody")).setState(TaskState.TASK_RUNNING).build()));
        update("nobody", TaskState.TASK_LOST);
    }

    /** Returns "active", "inactive" or "completed", as the master sees this framework. */
    String standing() throws Exception {
        return Lab.ask("standing", id.getValue());
    }
}
