package paddock;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.quorum.Follower;
import org.apache.zookeeper.server.quorum.Leader;
import org.apache.zookeeper.server.quorum.Observer;
import org.apache.zookeeper.server.quorum.QuorumPeer;
import org.apache.zookeeper.server.quorum.QuorumPeer.ServerState;
import org.objenesis.ObjenesisHelper;

/** Runs a Server for each QuorumPeer, and shows its role in the fields that the tests read. */
public final class Members {
    private static final Map<QuorumPeer, Server> RUNNING = new ConcurrentHashMap<>();

    public static void start(QuorumPeer peer, ServerCnxnFactory plain, ServerCnxnFactory secure) {
        Server server = new Server(peer.getTxnFactory().getSnapDir().getParentFile());
        for (ServerCnxnFactory port : new ServerCnxnFactory[] {plain, secure}) {
            if (port != null) {
                ((Factory) port).addPortTo(server);
            }
        }
        peer.getView().forEach((id, member) -> server.set("server." + id, member));
        if (server.settings.getProperty("server." + peer.getMyId(), "").contains(";")) {
            server.settings.remove("clientPort");
            server.settings.remove("clientPortAddress");
        }
        server.set("tickTime", peer.getTickTime());
        server.set("initLimit", peer.getInitLimit());
        server.set("syncLimit", peer.getSyncLimit());
        server.set("localSessionsEnabled", peer.areLocalSessionsEnabled());
        server.set("localSessionsUpgradingEnabled", peer.isLocalSessionsUpgradingEnabled());
        RUNNING.put(peer, server);
        server.start(peer.getMyId());
    }

    public static void stop(QuorumPeer peer) {
        Server server = RUNNING.remove(peer);
        if (server != null) {
            server.stop();
        }
        state(peer);
        LockSupport.unpark(peer);
    }

    static void stopAll() {
        RUNNING.keySet().forEach(Members::stop);
    }

    public static void follow(QuorumPeer peer) {
        while (RUNNING.containsKey(peer)) {
            state(peer);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(500));
        }
    }

    public static void refresh() {
        RUNNING.keySet().forEach(Members::state);
    }

    public static synchronized ServerState state(QuorumPeer peer) {
        Server server = RUNNING.get(peer);
        String mode = server != null ? server.mode() : null;
        peer.leader = "leader".equals(mode) ? ObjenesisHelper.newInstance(Leader.class) : null;
        peer.follower = "follower".equals(mode) ? ObjenesisHelper.newInstance(Follower.class) : null;
        peer.observer = "observer".equals(mode) ? ObjenesisHelper.newInstance(Observer.class) : null;
        return peer.leader != null ? ServerState.LEADING
            : peer.follower != null ? ServerState.FOLLOWING
            : peer.observer != null ? ServerState.OBSERVING : ServerState.LOOKING;
    }
}
