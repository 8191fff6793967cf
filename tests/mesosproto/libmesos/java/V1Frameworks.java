import java.io.DataInputStream;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.mesos.v1.Protos.*;
import org.apache.mesos.v1.Protos.Offer.Operation;
import org.apache.mesos.v1.scheduler.Mesos;
import org.apache.mesos.v1.scheduler.Protos.Call;
import org.apache.mesos.v1.scheduler.Protos.Event;
import org.apache.mesos.v1.scheduler.Scheduler;

/** The calls of Cassandra's scheduler (the DC/OS SDK) and of Jenkins's plug-in. Neither is run itself. */
public class V1Frameworks {
    private static Resource reserved(String name, double amount) {
        return V1Tests.scalar(name, amount).setRole("cassandra")
            .setReservation(Resource.ReservationInfo.newBuilder().setPrincipal("cassandra")).build();
    }

    private static Offer offerWith(V1Tests s, Predicate<Offer> fits) throws Exception {
        Offer offer = s.offer();
        for (; !fits.test(offer); offer = s.offer()) {
            s.accept(offer);
        }
        return offer;
    }

    private static List<Resource> ours(Offer offer) {
        return offer.getResourcesList().stream().filter(Resource::hasReservation).collect(Collectors.toList());
    }

    private static Operation.Builder pod(V1Tests s, Offer offer, String name, String shell, Resource volume) {
        ExecutorInfo.Builder executor = ExecutorInfo.newBuilder().setType(ExecutorInfo.Type.DEFAULT)
            .setExecutorId(ExecutorID.newBuilder().setValue(name)).setFrameworkId(s.info.getId())
            .addAllResources(List.of(reserved("cpus", 0.5), reserved("mem", 64), reserved("disk", 32)));
        TaskInfo.Builder node = V1Tests.task(offer, name, shell)
            .addAllResources(List.of(reserved("cpus", 0.5), reserved("mem", 64), volume));
        return Operation.newBuilder().setType(Operation.Type.LAUNCH_GROUP).setLaunchGroup(
            Operation.LaunchGroup.newBuilder().setExecutor(executor).setTaskGroup(TaskGroupInfo.newBuilder().addTasks(node)));
    }

    /** Reserves, makes a volume, runs a pod on it twice, and gives everything back. */
    private static void cassandra(boolean v0) throws Exception {
        V1Tests s = new V1Tests();
        s.info.setName("Cassandra").setRole("cassandra").setPrincipal("cassandra").setCheckpoint(true);
        s.open(v0, Lab.MASTER).subscribe();
        List<Resource> reservation = List.of(reserved("cpus", 1), reserved("mem", 128), reserved("disk", 96));
        Resource volume = reserved("disk", 64).toBuilder().setDisk(Resource.DiskInfo.newBuilder()
            .setPersistence(Resource.DiskInfo.Persistence.newBuilder().setId("data-" + v0).setPrincipal("cassandra"))
            .setVolume(Volume.newBuilder().setMode(Volume.Mode.RW).setContainerPath("data"))).build();
        Predicate<Offer> allBack = offer -> ours(offer).size() == 4 && ours(offer).stream()
            .mapToDouble(r -> r.getScalar().getValue()).sum() == 1 + 128 + 96;

        Offer offer = s.offer();
        s.accept(offer,
            Operation.newBuilder().setType(Operation.Type.RESERVE).setReserve(Operation.Reserve.newBuilder().addAllResources(reservation)),
            Operation.newBuilder().setType(Operation.Type.CREATE).setCreate(Operation.Create.newBuilder().addVolumes(volume)),
            pod(s, offer, "writes", "echo rows > data/table", volume));
        s.acknowledgeUntil(TaskState.TASK_FINISHED);

        offer = offerWith(s, allBack);
        s.accept(offer, pod(s, offer, "reads", "grep rows data/table", volume));
        s.acknowledgeUntil(TaskState.TASK_FINISHED);

        s.accept(offerWith(s, allBack),
            Operation.newBuilder().setType(Operation.Type.DESTROY).setDestroy(Operation.Destroy.newBuilder().addVolumes(volume)),
            Operation.newBuilder().setType(Operation.Type.UNRESERVE).setUnreserve(Operation.Unreserve.newBuilder().addAllResources(reservation)));
        Lab.waitForAnswer("0", "reservations");
        s.send(Call.Type.TEARDOWN, Call.newBuilder());
        Lab.waitForAnswer("completed", "standing", s.info.getId().getValue());
    }

    public static void cassandra() throws Exception {
        cassandra(false);
        cassandra(true);
    }

    /** The v1 HTTP API in protobuf, without the library. */
    private static class OverHttp implements Mesos {
        private final String url;
        private final Scheduler scheduler;
        private String streamId;

        OverHttp(String address, Scheduler scheduler) {
            this.url = "http://" + address + "/api/v1/scheduler";
            this.scheduler = scheduler;
            scheduler.connected(this);
        }

        @Override
        public void send(Call call) {
            try {
                HttpURLConnection http = (HttpURLConnection) URI.create(url).toURL().openConnection();
                http.setDoOutput(true);
                http.setRequestProperty("Content-Type", "application/x-protobuf");
                http.setRequestProperty("Accept", "application/x-protobuf");
                if (streamId != null) {
                    http.setRequestProperty("Mesos-Stream-Id", streamId);
                }
                http.getOutputStream().write(call.toByteArray());
                Lab.expect("the answer to " + call.getType(), http.getResponseCode(), streamId == null ? 200 : 202);
                if (streamId == null) {
                    streamId = http.getHeaderField("Mesos-Stream-Id");
                    DataInputStream records = new DataInputStream(http.getInputStream());
                    new Thread(() -> follow(records)).start();
                }
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        }

        private void follow(DataInputStream records) {
            try {
                while (true) {
                    int size = 0;
                    for (int digit = records.readByte(); digit != '\n'; digit = records.readByte()) {
                        size = size * 10 + digit - '0';
                    }
                    scheduler.received(this, Event.parseFrom(records.readNBytes(size)));
                }
            } catch (IOException e) {
                scheduler.disconnected(this);
            }
        }

        @Override
        public void reconnect() {
            throw new UnsupportedOperationException();
        }
    }

    /** Starts a build agent, and kills it when the build is over. */
    public static void jenkins() throws Exception {
        V1Tests s = new V1Tests();
        s.info.setName("Jenkins");
        s.mesos = new OverHttp(Lab.ask("address", "leader"), s.as(Scheduler.class));
        s.subscribe();
        Offer offer = s.offer();
        TaskInfo.Builder agent = V1Tests.task(offer, "build-agent", "sleep 600")
            .addResources(V1Tests.scalar("cpus", 0.1)).addResources(V1Tests.scalar("mem", 32));
        s.accept(offer, Operation.newBuilder().setType(Operation.Type.LAUNCH).setLaunch(Operation.Launch.newBuilder().addTaskInfos(agent)));
        s.acknowledgeUntil(TaskState.TASK_RUNNING);
        s.send(Call.Type.SUPPRESS, Call.newBuilder());
        s.send(Call.Type.KILL, Call.newBuilder().setKill(Call.Kill.newBuilder().setTaskId(agent.getTaskId())));
        s.acknowledgeUntil(TaskState.TASK_KILLED);
        s.send(Call.Type.TEARDOWN, Call.newBuilder());
        s.take("disconnected");
    }
}
