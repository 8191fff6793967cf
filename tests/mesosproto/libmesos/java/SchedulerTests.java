import static org.apache.mesos.Protos.Status.*;
import static org.apache.mesos.Protos.TaskState.*;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.*;
import org.apache.mesos.SchedulerDriver;

/** MesosSchedulerDriver. Each public method is one scenario of run.py. */
public class SchedulerTests {
    public static void statusValues() throws Exception {
        Framework f = new Framework(Framework.info("statuses"), Lab.MASTER);
        SchedulerDriver d = f.driver;
        Lab.expect("before start", List.of(d.abort(), d.stop(), d.join(), d.reviveOffers()),
                   List.of(DRIVER_NOT_STARTED, DRIVER_NOT_STARTED, DRIVER_NOT_STARTED, DRIVER_NOT_STARTED));
        f.start();
        Lab.expect("the user", Lab.ask("framework", f.id.getValue(), "user"), System.getProperty("user.name"));
        Lab.expect("a second start", d.start(), DRIVER_RUNNING);
        CompletableFuture<Status> joined = CompletableFuture.supplyAsync(d::join);
        Lab.expect("abort", d.abort(), DRIVER_ABORTED);
        Lab.expect("join", joined.get(), DRIVER_ABORTED);
        Lab.expect("when aborted", List.of(d.start(), d.reviveOffers(), d.stop()),
                   List.of(DRIVER_ABORTED, DRIVER_ABORTED, DRIVER_ABORTED));
        Lab.expect("when stopped", List.of(d.start(), d.abort(), d.stop(), d.join(), d.reviveOffers()),
                   List.of(DRIVER_STOPPED, DRIVER_STOPPED, DRIVER_STOPPED, DRIVER_STOPPED, DRIVER_STOPPED));
        Lab.expect("after stop", f.standing(), "completed");

        // With this failover timeout, only a TEARDOWN that has arrived completes the framework.
        Framework g = new Framework(Framework.info("stops itself").setFailoverTimeout(3600), Lab.MASTER);
        g.hook = (name, args) -> ((SchedulerDriver) args[0]).stop();
        Lab.expect("run", g.driver.run(), DRIVER_STOPPED);
        Lab.expect("when run has returned", g.registered().standing(), "completed");
    }

    public static void offersAndTasks() throws Exception {
        Framework f = new Framework(Framework.info("tâches 🐎").setRole("stable").setPrincipal("groom"), Lab.MASTER).start();
        Lab.expect("the name", Lab.ask("framework", f.id.getValue(), "name"), "tâches 🐎");
        Offer offer = f.offer();
        f.driver.launchTasks(offer.getId(), List.of(Framework.command(offer, "short", "true")), Framework.AT_ONCE);
        f.update("short", TASK_FINISHED);       // it comes only if the updates before it were acknowledged
        f.runSleeper("long");
        f.driver.reconcileTasks(List.of());
        TaskStatus reconciled = f.update("long", TASK_RUNNING);
        Lab.expect("the reason", reconciled.getReason(), TaskStatus.Reason.REASON_RECONCILIATION);
        Lab.expect("a uuid", reconciled.hasUuid(), false);
        f.driver.killTask(Framework.taskId("long"));
        f.update("long", TASK_KILLED);

        Resource reserved = Framework.scalar("cpus", 1).toBuilder().setRole("stable")
            .setReservation(Resource.ReservationInfo.newBuilder().setPrincipal("groom")).build();
        f.driver.acceptOffers(List.of(f.offer().getId()), List.of(Offer.Operation.newBuilder().setType(Offer.Operation.Type.RESERVE)
            .setReserve(Offer.Operation.Reserve.newBuilder().addResources(reserved)).build()), Framework.AT_ONCE);
        OfferID held = f.offer("stable").getId();

        f.driver.requestResources(List.of(Request.newBuilder().addResources(Framework.scalar("cpus", 1)).build()));
        f.roundTrip();
        Lab.expect("requests", Lab.ask("metric", "master/messages_resource_request"), "1");
        Lab.ask("remove_agent", f.agent.getValue());
        f.take("offerRescinded", call -> call[1].equals(held));
        Lab.expect("the lost agent", f.take("slaveLost")[1], f.agent);
    }

    public static void suppressAndRevive() throws Exception {
        Framework f = Framework.started("quiet");
        Offer offer = f.offer();
        f.driver.suppressOffers();
        f.driver.declineOffer(offer.getId(), Framework.AT_ONCE);
        Framework other = Framework.started("other");
        for (int i = 0; i < 3; i++) {
            other.driver.declineOffer(other.offer().getId(), Framework.AT_ONCE);
        }
        other.driver.stop();
        f.roundTrip();
        Lab.expect("offers while suppressed", f.has("resourceOffers"), false);
        f.driver.reviveOffers();
        f.driver.declineOffer(f.offer().getId(), Filters.newBuilder().setRefuseSeconds(3600).build());
        f.driver.reviveOffers();
        f.offer();
        f.driver.stop();
    }

    public static void acknowledgements() throws Exception {
        Framework f = new Framework();
        f.driver = new MesosSchedulerDriver(f.scheduler(), Framework.info("explicit").build(), Lab.MASTER, false);
        Offer offer = f.start().offer();
        f.launch(offer, Framework.command(offer, "task", "true"));
        TaskStatus status = (TaskStatus) f.take("statusUpdate")[1];
        f.driver.acknowledgeStatusUpdate(status.toBuilder().clearUuid().build());
        f.roundTrip();
        Lab.expect("acknowledgements", Lab.ask("metric", "master/messages_status_update_acknowledgement"), "0");
        while (status.getState() != TASK_FINISHED) {
            Lab.expect("acknowledge", f.driver.acknowledgeStatusUpdate(status), DRIVER_RUNNING);
            status = (TaskStatus) f.take("statusUpdate")[1];
        }
        f.driver.stop();

        // An update whose callback throws is not acknowledged.
        String before = Lab.ask("metric", "master/messages_status_update_acknowledgement");
        Framework thrower = new Framework(Framework.info("throws").setFailoverTimeout(3600), Lab.MASTER).start();
        thrower.hook = (name, args) -> {
            if (name.equals("statusUpdate")) {
                throw new IllegalStateException("thrown on purpose");
            }
        };
        offer = thrower.offer();
        thrower.launch(offer, Framework.command(offer, "kept", "sleep 600"));
        Lab.expect("after an exception", thrower.driver.join(), DRIVER_ABORTED);
        thrower.driver.stop(true);
        Lab.expect("a call of error", thrower.has("error"), false);
        Lab.expect("acknowledgements", Lab.ask("metric", "master/messages_status_update_acknowledgement"), before);
        Lab.waitForAnswer("True", "has_printed", "thrown on purpose");
    }

    public static void badInput() throws Exception {
        Framework f = Framework.started("bad input");
        SchedulerDriver d = f.driver;
        Offer offer = f.offer();
        List<OfferID> ids = List.of(offer.getId());
        Class<NullPointerException> isNull = NullPointerException.class;
        Lab.expectThrow(isNull, "taskId", () -> d.killTask(null));
        Lab.expectThrow(isNull, "offerId", () -> d.declineOffer(null));
        Lab.expectThrow(isNull, "filters", () -> d.declineOffer(offer.getId(), null));
        Lab.expectThrow(isNull, "tasks", () -> d.launchTasks(ids, null));
        Lab.expectThrow(isNull, "an element of tasks", () -> d.launchTasks(ids, Arrays.asList((TaskInfo) null)));
        Lab.expectThrow(isNull, "offerIds", () -> d.acceptOffers(null, List.of(), Framework.AT_ONCE));
        Lab.expectThrow(isNull, "operations", () -> d.acceptOffers(ids, null, Framework.AT_ONCE));
        Lab.expectThrow(isNull, "requests", () -> d.requestResources(null));
        Lab.expectThrow(isNull, "statuses", () -> d.reconcileTasks(null));
        Lab.expectThrow(isNull, "status", () -> d.acknowledgeStatusUpdate(null));
        Lab.expectThrow(isNull, "data", () -> d.sendFrameworkMessage(Framework.executorId("e"), f.agent, null));
        Lab.expectThrow(IllegalArgumentException.class, "TaskID", () -> d.killTask(TaskID.newBuilder().buildPartial()));
        Lab.expectThrow(IllegalStateException.class, "larger than",
                        () -> d.sendFrameworkMessage(Framework.executorId("e"), f.agent, new byte[40 << 20]));
        Lab.expectThrow(IllegalStateException.class, "implicitAcknowledgements", () -> d.acknowledgeStatusUpdate(
            TaskStatus.newBuilder().setTaskId(Framework.taskId("t")).setState(TASK_RUNNING).build()));
        // Field 12 is the id. A jar before 1.5 keeps it as an unknown field.
        Offer.Operation withId = Offer.Operation.parseFrom(new byte[] {8, 2, 12 << 3 | 2, 4, 10, 2, 'o', 'p'});
        Lab.expectThrow(IllegalArgumentException.class, "id 'op'", () -> d.acceptOffers(ids, List.of(withId), Framework.AT_ONCE));
        f.launch(offer, Framework.command(offer, "afterwards", "true"));
        f.update("afterwards", TASK_FINISHED);

        for (String address : List.of("", "local:host:1", "127.0.0.1:70000", "zk://127.0.0.1:1", "file:///missing/master",
                                      "zk://alice:sesame@127.0.0.1:1/")) {
            Framework g = new Framework(Framework.info("lost"), address);
            Lab.expect("run with '" + address + "'", g.driver.run(), DRIVER_ABORTED);
            String error = (String) g.take("error")[1];
            Lab.expectIn(error, address.replaceAll(".*@", ""));
            Lab.expect("the password in: " + error, error.contains("sesame"), false);
            Lab.expect("stop", g.driver.stop(), DRIVER_ABORTED);
        }
    }

    public static void findsTheLeader() throws Exception {
        Path file = Files.writeString(Path.of("master"), Lab.MASTER + "\n");
        String leader = Lab.ask("address", "leader");
        for (String address : List.of(Lab.ask("address", "standby"), "master@" + leader, "file://" + file.toAbsolutePath())) {
            Framework f = new Framework(Framework.info("seeker"), address).start();
            Lab.expect("the master behind " + address, "127.0.0.1:" + f.master.getPort(), leader);
            f.driver.stop();
        }

        String nobody = Lab.ask("address", "nobody");
        Framework f = new Framework(Framework.info("alone"), nobody);
        f.driver.start();
        Lab.waitForAnswer("True", "has_printed", nobody);
        Offer invented = Offer.newBuilder().setId(OfferID.newBuilder().setValue("o"))
            .setSlaveId(SlaveID.newBuilder().setValue("a")).buildPartial();
        f.launch(invented, Framework.command(invented, "dropped", "true"));
        TaskStatus lost = f.update("dropped", TASK_LOST);
        Lab.expect("the update", List.of(lost.getSource(), lost.getReason(), lost.getMessage(), lost.hasUuid()), List.of(
            TaskStatus.Source.SOURCE_MASTER, TaskStatus.Reason.REASON_MASTER_DISCONNECTED, "Master disconnected", false));
        Lab.expect("stop without a master", f.driver.stop(), DRIVER_STOPPED);
    }

    public static void failover() throws Exception {
        Framework relayed = new Framework(Framework.info("relayed").setFailoverTimeout(3600), Lab.ask("relay", "master")).start();
        Lab.ask("cut");
        relayed.take("disconnected");
        Lab.expect("the same leader", ((MasterInfo) relayed.take("reregistered")[1]).getId(), relayed.master.getId());
        relayed.driver.stop();

        Framework f = new Framework(Framework.info("first").setFailoverTimeout(3600), Lab.MASTER).start();
        FrameworkID id = f.id;
        MasterInfo before = f.master;
        f.runSleeper("task");
        Lab.ask("stop_leader");
        f.take("disconnected");
        Lab.expect("the id under a new leader", f.registered().id, id);
        Lab.expect("the same leader", f.master.getId().equals(before.getId()), false);

        Framework second = new Framework(Framework.info("second").setFailoverTimeout(3600).setId(id), Lab.MASTER).start();
        Lab.expect("the error", f.take("error")[1], "Framework failed over");
        Lab.expect("the first driver", List.of(f.driver.join(), f.driver.stop()), List.of(DRIVER_ABORTED, DRIVER_ABORTED));
        Lab.waitForAnswer("TASK_RUNNING", "task_state", "task");    // the new leader waits for its agent
        second.roundTrip();
        second.driver.stop(true);
        Lab.waitForAnswer("inactive", "standing", id.getValue());
        Lab.expect("the task after stop(true)", Lab.ask("task_state", "task"), "TASK_RUNNING");

        new Framework(Framework.info("third").setFailoverTimeout(3600).setId(id), Lab.MASTER).start().driver.stop();
        Framework late = new Framework(Framework.info("late").setId(id), Lab.MASTER);
        Lab.expect("run with a removed id", late.driver.run(), DRIVER_ABORTED);
        Lab.expect("error was called before run returned", late.has("error"), true);
        Lab.expect("the error", late.take("error")[1], "Framework has been removed");
    }

    /** The failover timeout is 0, so a subscription that closes even once costs the task. */
    public static void keepsItsTasks() throws Exception {
        Framework f = Framework.started("like Spark");
        f.runSleeper("precious");
        Offer offer = f.offer();
        CountDownLatch release = new CountDownLatch(1);
        f.hook = (name, args) -> {
            if (name.equals("statusUpdate")) {
                release.await();
            }
        };
        f.roundTrip();      // its callback now stands still
        f.launch(offer, Framework.command(offer, "meanwhile", "sleep 600"));
        Lab.waitFor("a call to leave during a callback", () -> !Lab.ask("task_state", "meanwhile").equals("None"));
        Lab.ask("restart_store");
        Thread.sleep(1000L * Integer.getInteger("slow.seconds", 0));
        release.countDown();
        f.update("meanwhile", TASK_RUNNING);
        Lab.expect("a disconnection", f.has("disconnected"), false);

        Lab.expect("abort", f.driver.abort(), DRIVER_ABORTED);
        Framework.started("other").offer();     // the aborted driver has given its offers back
        Lab.expect("the task", Lab.ask("task_state", "precious"), "TASK_RUNNING");
        Lab.expect("the framework is removed", f.standing().equals("completed"), false);
    }

    private static Framework withLogin(String secret) {
        Framework f = new Framework();
        f.driver = new MesosSchedulerDriver(f.scheduler(), Framework.info("login").build(), Lab.MASTER,
                                            Credential.newBuilder().setPrincipal("alice").setSecret(secret).build());
        return f;
    }

    public static void login() throws Exception {
        Framework refused = withLogin("wrong");
        Lab.expect("run", refused.driver.run(), DRIVER_ABORTED);
        Lab.expect("the error", refused.take("error")[1], "Master refused authentication");

        Framework f = withLogin(Lab.ask("password")).start();
        f.runOnExecutor("echo", "task");
        f.tell("echo", "finish");
        f.update("task", TASK_FINISHED);
        Lab.expect("stop", f.driver.stop(), DRIVER_STOPPED);
    }
}
