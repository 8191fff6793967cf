package org.apache.mesos;

import java.util.Collection;
import org.apache.mesos.Protos.*;

/**
 * Stands in for the class of Mesos 1.11 where the jar is older. It declares the fields and native methods by which the
 * library knows that class. The interface makes it declare the older methods too.
 */
public class MesosSchedulerDriver implements SchedulerDriver {
    /** The library only ever asks a message for its bytes. */
    public static class OfferConstraints {
        private byte[] bytes;

        public static OfferConstraints parseFrom(byte[] bytes) {
            OfferConstraints message = new OfferConstraints();
            message.bytes = bytes;
            return message;
        }

        public byte[] toByteArray() {
            return bytes;
        }
    }

    private static final Filters DEFAULT = Filters.getDefaultInstance();

    private final Scheduler scheduler;
    private final FrameworkInfo framework;
    private final Collection<String> suppressedRoles;
    private final String master;
    private final boolean implicitAcknowledgements;
    private final Credential credential = null;
    private long __driver;

    public MesosSchedulerDriver(Scheduler s, FrameworkInfo info, Collection<String> roles, String address, boolean implicit) {
        scheduler = s;
        framework = info;
        suppressedRoles = roles;
        master = address;
        implicitAcknowledgements = implicit;
        MesosNativeLibrary.load();
        initialize();
    }

    public native Status reviveOffers(Collection<String> roles);
    public native Status suppressOffers(Collection<String> roles);
    public native Status updateFramework(FrameworkInfo info, Collection<String> roles);
    private native Status updateFrameworkWithConstraints(FrameworkInfo info, Collection<String> roles, OfferConstraints c);

    public Status updateFramework(FrameworkInfo info, Collection<String> roles, OfferConstraints c) {
        return updateFrameworkWithConstraints(info, roles, c);
    }

    private native void initialize();
    public native Status start();
    public native Status stop(boolean failover);
    public native Status abort();
    public native Status join();
    public native Status reviveOffers();
    public native Status suppressOffers();
    public native Status requestResources(Collection<Request> requests);
    public native Status launchTasks(OfferID id, Collection<TaskInfo> tasks, Filters filters);
    public native Status launchTasks(Collection<OfferID> ids, Collection<TaskInfo> tasks, Filters filters);
    public native Status acceptOffers(Collection<OfferID> ids, Collection<Offer.Operation> operations, Filters filters);
    public native Status declineOffer(OfferID id, Filters filters);
    public native Status killTask(TaskID id);
    public native Status reconcileTasks(Collection<TaskStatus> statuses);
    public native Status acknowledgeStatusUpdate(TaskStatus status);
    public native Status sendFrameworkMessage(ExecutorID executor, SlaveID agent, byte[] data);

    public Status run() { start(); return join(); }
    public Status stop() { return stop(false); }
    public Status declineOffer(OfferID id) { return declineOffer(id, DEFAULT); }
    public Status launchTasks(OfferID id, Collection<TaskInfo> tasks) { return launchTasks(id, tasks, DEFAULT); }
    public Status launchTasks(Collection<OfferID> ids, Collection<TaskInfo> tasks) { return launchTasks(ids, tasks, DEFAULT); }
}
