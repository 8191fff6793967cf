package paddock;

import java.io.IOException;
import java.net.InetSocketAddress;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** Takes the place of ZooKeeper's client port. It opens no port, and starts a Server that stands alone. */
public final class Factory extends NIOServerCnxnFactory {
    private static Server newest;
    private Server server;
    private InetSocketAddress address;

    /** The admin server's settings are system properties, which a server reads only at its start. */
    public static void startAdminServer() {
        if (newest != null) {
            newest.start(1);
            newest.awaitServing();
        }
    }

    @Override
    public void configure(InetSocketAddress wanted, int limit, int backlog, boolean tls) throws IOException {
        address = new InetSocketAddress(wanted.getAddress(), Server.portOrFree(wanted.getPort()));
        maxClientCnxns = limit;
        secure = tls;
    }

    void addPortTo(Server to) {
        String key = secure ? "secureClientPort" : "clientPort";
        to.set(key, address.getPort());
        to.set("maxClientCnxns", maxClientCnxns);
        if (!address.getAddress().isAnyLocalAddress()) {
            to.set(key + "Address", address.getAddress().getHostAddress());
            to.host = address.getAddress();
        }
        if (to.port == 0) {
            to.port = address.getPort();
        }
    }

    @Override
    public void startup(ZooKeeperServer described, boolean isFirstPort) {
        setZooKeeperServer(described);
        server = isFirstPort ? new Server(described.getTxnLogFactory().getSnapDir().getParentFile()) : newest;
        newest = server;
        addPortTo(server);
        server.set("tickTime", described.getTickTime());
        server.set("minSessionTimeout", described.getMinSessionTimeout());
        server.set("maxSessionTimeout", described.getMaxSessionTimeout());
        server.start(1);
        if (!secure) {
            server.awaitServing();
        }
    }

    @Override
    public void shutdown() {
        if (server != null) {
            server.stop();
            newest = null;
        }
    }

    @Override
    public int getLocalPort() {
        return address.getPort();
    }

    @Override
    public InetSocketAddress getLocalAddress() {
        return address;
    }
}
