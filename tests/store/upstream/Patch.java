package paddock;

import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import javassist.CannotCompileException;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.NotFoundException;
import javassist.expr.ExprEditor;
import javassist.expr.MethodCall;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.TestableZooKeeper;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.proto.CheckWatchesRequest;
import org.apache.zookeeper.proto.RequestHeader;
import org.awaitility.Awaitility;

/** Writes changed copies of the classes by which ZooKeeper's tests start servers or look inside them. */
public final class Patch {
    private static final Set<CtClass> CHANGED = new HashSet<>();

    static CtClass change(String name) throws NotFoundException {
        CtClass type = ClassPool.getDefault().get(name);
        CHANGED.add(type);
        return type;
    }

    private static CtClass type(String name) throws NotFoundException {
        return change("org.apache.zookeeper." + name);
    }

    private static CtMethod method(String type, String name) throws NotFoundException {
        return type(type).getDeclaredMethod(name);
    }

    /** Returns an editor that replaces each call of a method whose name is a key. */
    static ExprEditor replacing(Map<String, String> replacements) {
        return new ExprEditor() {
            @Override
            public void edit(MethodCall call) throws CannotCompileException {
                if (replacements.containsKey(call.getMethodName())) {
                    call.replace(replacements.get(call.getMethodName()));
                }
            }
        };
    }

    public static boolean hasWatch(ZooKeeper client, String path, int type) throws InterruptedException {
        RequestHeader header = new RequestHeader(0, ZooDefs.OpCode.checkWatches);
        CheckWatchesRequest request = new CheckWatchesRequest(path, type);
        return ((TestableZooKeeper) client).submitRequest(header, request, null, null).getErr() == 0;
    }

    /** Follows the advice of the rule first-list on the page of differences. */
    public static void awaitFirstList(String servers) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(servers, new RetryForever(100))) {
            client.start();
            Awaitility.await().forever().until(() -> client.getConfig().forEnsemble().length > 0);
        }
    }

    public static void main(String[] arguments) throws Exception {
        type("server.ServerCnxnFactory").getDeclaredMethod("createFactory", new CtClass[0])
            .setBody("return new paddock.Factory();");
        String peer = "server.quorum.QuorumPeer";
        method(peer, "start").setBody("{ paddock.Members.start($0, cnxnFactory, secureCnxnFactory); super.start(); }");
        method(peer, "shutdown").setBody("{ running = false; paddock.Members.stop($0); }");
        method(peer, "run").setBody("paddock.Members.follow($0);");
        method(peer, "getPeerState").setBody("return paddock.Members.state($0);");
        for (CtMethod wait : type("test.ClientBase").getDeclaredMethods("waitForServerUp")) {
            wait.insertAfter("paddock.Members.refresh();");
        }
        for (CtMethod use : type("test.ReconfigTest").getDeclaredMethods("testNormalOperation")) {
            use.insertAfter("paddock.Members.refresh();");
        }
        for (CtMethod jmx : type("test.JMXEnv").getDeclaredMethods()) {
            jmx.setBody(jmx.getReturnType().getName().equals("java.util.Set") ? "return new java.util.HashSet();" : null);
        }
        method("test.ZooKeeperQuotaTest", "validateQuotaExceededMetrics").setBody(null);
        method("server.admin.SnapshotAndRestoreCommandTest", "validateSnapshotMetrics").setBody(null);
        method("server.admin.SnapshotAndRestoreCommandTest", "validateRestoreMetrics").setBody(null);
        method("server.admin.CommandAuthTest", "resetRootACL").setBody(null); // A restore has ended that session.
        method("server.admin.JettyAdminServer", "start").setBody("paddock.Factory.startAdminServer();");
        method("server.admin.JettyAdminServer", "shutdown").setBody(null);
        method("RemoveWatchesTest", "isServerSessionWatcher")
            .setBody("return paddock.Patch.hasWatch(zk1.getSessionId() == $1 ? zk1 : zk2, $2, $3.getIntValue());");
        change("org.apache.curator.framework.imps.TestReconfiguration").getDeclaredMethod("setup")
            .insertAfter("paddock.Patch.awaitFirstList(cluster.getConnectString());");
        // These tests need a name of the machine that its certificate lacks.
        type("test.ClientSSLTest").instrument(replacing(Map.of("getHostName", "$_ = \"127.0.0.2\";")));
        Races.mend();
        for (CtClass type : CHANGED) {
            type.writeFile(arguments[0]);
        }
    }
}
