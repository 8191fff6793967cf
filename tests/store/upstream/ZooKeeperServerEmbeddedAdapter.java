package org.apache.curator.test;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import paddock.Server;

/** Replaces the class of this name, by which Curator's TestingServer and TestingCluster start every server. */
public class ZooKeeperServerEmbeddedAdapter implements ZooKeeperMainFace {
    private Server server;

    @Override
    public void start(QuorumPeerConfigBuilder builder) {
        try {
            Properties settings = builder.buildProperties();
            File dataDir = new File((String) settings.remove("dataDir"));
            Path myid = dataDir.toPath().resolve("myid");
            server = new Server(dataDir);
            settings.forEach((key, value) -> server.set(key.toString(), value));
            server.port = Server.portOrFree(Integer.parseInt(settings.getProperty("clientPort")));
            server.set("clientPort", server.port);
            server.start(Files.exists(myid) ? Long.parseLong(Files.readString(myid).trim()) : 1);
            if (settings.stringPropertyNames().stream().noneMatch(key -> key.startsWith("server."))) {
                server.awaitServing();
            }
        } catch (Exception e) {
            throw new FailedServerStartException(e);
        }
    }

    @Override
    public int getClientPort() {
        return server.port;
    }

    @Override
    public void kill() {
        close();
    }

    @Override
    public void close() {
        if (server != null) {
            server.stop();
        }
    }
}
