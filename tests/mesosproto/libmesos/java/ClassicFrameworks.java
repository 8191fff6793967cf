import static org.apache.mesos.Protos.TaskState.*;

import java.util.List;
import org.apache.mesos.Protos.*;
import org.apache.mesos.state.State;

/**
 * The calls of Hadoop, Myriad and Storm, in the order in which those frameworks need them. The frameworks themselves
 * are not run: an EchoExecutor takes the place of their daemons.
 */
public class ClassicFrameworks {
    private static TaskInfo.Builder withPort(TaskInfo.Builder task, Offer offer) {
        long port = offer.getResourcesList().stream().filter(r -> r.getName().equals("ports")).findFirst().get()
            .getRanges().getRange(0).getBegin();
        return task.addResources(Resource.newBuilder().setName("ports").setType(Value.Type.RANGES).setRanges(
            Value.Ranges.newBuilder().addRange(Value.Range.newBuilder().setBegin(port).setEnd(port))));
    }

    /** Hadoop's JobTracker declines while no job waits, starts a TaskTracker for a job, and kills it when it is idle. */
    public static void hadoop() throws Exception {
        Framework f = Framework.started("Hadoop");
        f.driver.declineOffer(f.offer().getId(), Framework.AT_ONCE);
        Offer offer = f.offer();
        f.driver.launchTasks(offer.getId(), List.of(withPort(Framework.task(offer, "tracker"), offer)
            .setExecutor(Framework.executor("tracker", "EchoExecutor.run")).build()));
        f.update("tracker", TASK_RUNNING);
        f.driver.killTask(Framework.taskId("tracker"));
        f.update("tracker", TASK_KILLED);
        f.driver.stop();
    }

    /** Myriad keeps its id in ZooKeeperState, aborts, and finds its NodeManager again after the restart. */
    public static void myriad() throws Exception {
        FrameworkInfo.Builder info = Framework.info("Myriad").setFailoverTimeout(3600).setCheckpoint(true);
        Framework f = new Framework(info, Lab.MASTER).start();
        StateTests.put(StateTests.open("/myriad"), "id", f.id.toByteArray());
        TaskStatus known = f.runOnExecutor("node-manager", "node-manager");
        f.driver.abort();
        f.driver.stop(true);

        State state = StateTests.open("/myriad");
        Framework next = new Framework(info.setId(FrameworkID.parseFrom(state.fetch("id").get().value())), Lab.MASTER).start();
        next.driver.reconcileTasks(List.of(known));
        next.take("statusUpdate", call -> ((TaskStatus) call[1]).getState() == TASK_RUNNING
            && ((TaskStatus) call[1]).getReason() == TaskStatus.Reason.REASON_RECONCILIATION);
        next.driver.declineOffer(next.offer().getId());
        next.driver.killTask(known.getTaskId());
        next.update("node-manager", TASK_KILLED);
        next.driver.stop();
    }

    /** Storm's Nimbus suppresses offers until a topology needs slots, and runs its workers under one supervisor. */
    public static void storm() throws Exception {
        Framework f = Framework.started("Storm");
        Offer offer = f.offer();
        f.driver.suppressOffers();
        f.driver.declineOffer(offer.getId());
        f.driver.reviveOffers();
        offer = f.offer();
        ExecutorInfo supervisor = Framework.executor("supervisor", "EchoExecutor.run");
        f.launch(offer, withPort(Framework.task(offer, "worker-1"), offer).setExecutor(supervisor).build(),
                 Framework.task(offer, "worker-2").setExecutor(supervisor).build());
        f.driver.suppressOffers();
        f.update("worker-1", TASK_RUNNING);
        f.update("worker-2", TASK_RUNNING);
        f.driver.killTask(Framework.taskId("worker-1"));
        f.update("worker-1", TASK_KILLED);
        f.driver.reconcileTasks(List.of());
        Lab.expect("the reason", f.update("worker-2", TASK_RUNNING).getReason(), TaskStatus.Reason.REASON_RECONCILIATION);
        f.driver.stop();
    }
}
