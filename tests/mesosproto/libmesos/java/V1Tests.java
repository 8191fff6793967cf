import java.util.List;
import java.util.function.Predicate;
import org.apache.mesos.v1.Protos.*;
import org.apache.mesos.v1.scheduler.Mesos;
import org.apache.mesos.v1.scheduler.Protos.Call;
import org.apache.mesos.v1.scheduler.Protos.Event;
import org.apache.mesos.v1.scheduler.Scheduler;
import org.apache.mesos.v1.scheduler.V0Mesos;
import org.apache.mesos.v1.scheduler.V1Mesos;

/** V1Mesos and V0Mesos. An instance is one scheduler of the v1 API. */
public class V1Tests extends Recorder {
    static final Filters AT_ONCE = Filters.newBuilder().setRefuseSeconds(0).build();

    final FrameworkInfo.Builder info = FrameworkInfo.newBuilder().setUser(System.getProperty("user.name"))
        .setName("v1").setFailoverTimeout(3600);
    Mesos mesos;

    V1Tests open(boolean v0, String master) {
        mesos = v0 ? new V0Mesos(as(Scheduler.class), info.build(), master) : new V1Mesos(as(Scheduler.class), master);
        return this;
    }

    void send(Call.Type type, Call.Builder call) {
        mesos.send((info.hasId() ? call.setFrameworkId(info.getId()) : call).setType(type).build());
    }

    Event event(Event.Type type, Predicate<Event> fits) throws Exception {
        return (Event) take("received", call -> ((Event) call[1]).getType() == type && fits.test((Event) call[1]))[1];
    }

    Event event(Event.Type type) throws Exception {
        return event(type, event -> true);
    }

    void sendSubscribe() {
        send(Call.Type.SUBSCRIBE, Call.newBuilder().setSubscribe(Call.Subscribe.newBuilder().setFrameworkInfo(info)));
    }

    FrameworkID subscribe() throws Exception {
        take("connected");
        sendSubscribe();
        return info.setId(event(Event.Type.SUBSCRIBED).getSubscribed().getFrameworkId()).getId();
    }

    Offer offer() throws Exception {
        return event(Event.Type.OFFERS).getOffers().getOffers(0);
    }

    void accept(Offer offer, Offer.Operation.Builder... operations) {
        Call.Accept.Builder accept = Call.Accept.newBuilder().addOfferIds(offer.getId()).setFilters(AT_ONCE);
        List.of(operations).forEach(accept::addOperations);
        send(Call.Type.ACCEPT, Call.newBuilder().setAccept(accept));
    }

    /** Acknowledges updates until one has that state. */
    TaskStatus acknowledgeUntil(TaskState state) throws Exception {
        while (true) {
            TaskStatus status = event(Event.Type.UPDATE).getUpdate().getStatus();
            if (status.hasUuid()) {
                send(Call.Type.ACKNOWLEDGE, Call.newBuilder().setAcknowledge(Call.Acknowledge.newBuilder()
                    .setAgentId(status.getAgentId()).setTaskId(status.getTaskId()).setUuid(status.getUuid())));
            }
            if (status.getState() == state) {
                return status;
            }
            Lab.expect("an update's state: " + status, status.getState() == TaskState.TASK_STARTING
                || status.getState() == TaskState.TASK_RUNNING, true);
        }
    }

    static Resource.Builder scalar(String name, double amount) {
        return Resource.newBuilder().setName(name).setType(Value.Type.SCALAR)
            .setScalar(Value.Scalar.newBuilder().setValue(amount));
    }

    static TaskInfo.Builder task(Offer offer, String name, String shell) {
        return TaskInfo.newBuilder().setName(name).setTaskId(TaskID.newBuilder().setValue(name))
            .setAgentId(offer.getAgentId()).setCommand(CommandInfo.newBuilder().setValue(shell));
    }

    private void runOneTask() throws Exception {
        Offer offer = offer();
        accept(offer, Offer.Operation.newBuilder().setType(Offer.Operation.Type.LAUNCH).setLaunch(
            Offer.Operation.Launch.newBuilder().addTaskInfos(
                task(offer, "task", "true").addResources(scalar("cpus", 0.1)).addResources(scalar("mem", 32)))));
        acknowledgeUntil(TaskState.TASK_FINISHED);
    }

    private static void exercise(boolean v0) throws Exception {
        V1Tests s = new V1Tests();
        s.hook = (name, args) -> {
            if (name.equals("connected")) {
                throw new IllegalStateException("thrown on purpose");
            }
        };
        s.open(v0, Lab.ask("relay", "master"));
        if (v0) {
            Lab.waitFor("the offer that V0Mesos holds back", () -> Lab.ask("metric", "master/outstanding_offers").equals("1"));
            Lab.expect("an event before SUBSCRIBE", s.has("received"), false);
        }
        FrameworkID id = s.subscribe();
        if (v0) {
            s.event(Event.Type.HEARTBEAT);      // the library makes these itself
        }
        Lab.expectThrow(NullPointerException.class, "call", () -> s.mesos.send(null));
        Lab.expectThrow(IllegalStateException.class, "kill", () -> s.send(Call.Type.KILL, Call.newBuilder()));
        s.runOneTask();

        Lab.ask("cut");
        s.take("disconnected");
        Lab.expect("the id after a broken connection", s.subscribe(), id);
        if (!v0) {
            s.mesos.reconnect();
            s.take("disconnected");
            Lab.expect("the id after reconnect", s.subscribe(), id);
        }
        s.send(Call.Type.TEARDOWN, Call.newBuilder());
        Lab.waitForAnswer("completed", "standing", id.getValue());

        V1Tests late = new V1Tests();
        late.info.setId(id);
        late.open(v0, Lab.MASTER).take("connected");
        late.sendSubscribe();
        Lab.expect("the error", late.event(Event.Type.ERROR).getError().getMessage(), "Framework has been removed");
        Lab.expectThrow(IllegalArgumentException.class, "zk://nowhere", () -> new V1Tests().open(v0, "zk://nowhere"));
    }

    public static void v1Mesos() throws Exception {
        exercise(false);
    }

    public static void v0Mesos() throws Exception {
        exercise(true);
    }

    public static void login() throws Exception {
        V1Tests s = new V1Tests();
        Credential.Builder login = Credential.newBuilder().setPrincipal("alice");
        s.mesos = new V1Mesos(s.as(Scheduler.class), Lab.MASTER, login.setSecret("wrong").build());
        Lab.expect("the error", s.event(Event.Type.ERROR).getError().getMessage(), "Master refused authentication");

        s = new V1Tests();
        s.mesos = new V0Mesos(s.as(Scheduler.class), s.info.build(), Lab.MASTER, login.setSecret(Lab.ask("password")).build());
        s.subscribe();
        s.send(Call.Type.TEARDOWN, Call.newBuilder());
    }
}
