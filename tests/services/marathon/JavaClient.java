import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import mesosphere.dcos.client.DCOS;
import mesosphere.dcos.client.DCOSClient;
import mesosphere.dcos.client.model.DCOSAuthCredentials;
import mesosphere.marathon.client.Marathon;
import mesosphere.marathon.client.MarathonClient;
import mesosphere.marathon.client.MarathonException;
import mesosphere.marathon.client.model.v2.App;
import mesosphere.marathon.client.model.v2.Group;
import mesosphere.marathon.client.model.v2.VersionedApp;

/** Calls marathon-client as an admin of /shop: JavaClient basic|password|key GATEWAY USER PASSWORD_OR_KEY_FILE. */
public class JavaClient {
    private static final String APP = "/shop/java/web";

    private static void expect(String what, Object got, Object want) {
        if (!Objects.equals(got, want))
            throw new AssertionError(what + ": got " + got + ", want " + want);
    }

    private static int refusal(Callable<?> call) throws Exception {
        try {
            call.call();
            return 0;
        } catch (MarathonException e) {
            return e.getStatus();
        }
    }

    /** The suite ends this program if a deployment never ends. */
    private static void awaitDeployments(Marathon client) throws InterruptedException {
        while (!client.getDeployments().isEmpty())
            Thread.sleep(100);
    }

    private static App sleeper(String id) {
        App app = new App();
        app.setId(id);
        app.setCmd("sleep 600");
        app.setCpus(0.05);
        app.setMem(32.0);
        app.setInstances(1);
        return app;
    }

    private static void manageApps(Marathon client) throws Exception {
        Group group = new Group("/shop/java");
        group.setApps(List.of(sleeper("/shop/java/first")));
        client.createGroup(group);
        awaitDeployments(client);
        client.createApp(sleeper(APP));
        awaitDeployments(client);
        expect("the group's apps", client.getGroup("/shop/java").getApps().size(), 2);
        expect("the same id again", refusal(() -> client.createApp(sleeper(APP))), 409);
        expect("another group", refusal(() -> client.createApp(sleeper("/bank/web"))), 403);

        VersionedApp app = client.getApp(APP).getApp();
        expect("running tasks", app.getTasksRunning(), 1);
        app.setVersion(null);
        app.setEnv(Map.of("V", "2"));
        String version = client.updateApp(APP, app, false).getVersion();
        awaitDeployments(client);
        expect("the stored version", client.getAppVersion(APP, version).getEnv(), Map.of("V", "2"));
        expect("versions", client.getAppVersions(APP).getVersions().size(), 2);
        String task = client.getAppTasks(APP).getTasks().get(0).getId();
        expect("the killed task", client.deleteAppTask(APP, task, "false").getTask().getId(), task);

        App huge = sleeper("/shop/java/huge");
        huge.setCpus(10000.0);
        client.createApp(huge);
        expect("queued", client.getQueue().getQueue().stream().anyMatch(q -> q.getApp().getId().equals(huge.getId())), true);
        client.cancelDeploymentAndRollback(client.getDeployments().get(0).getId());
        awaitDeployments(client);
        client.deleteGroup("/shop/java", true);
        awaitDeployments(client);
        expect("a deleted app", refusal(() -> client.getApp(APP)), 404);
    }

    private static void readCluster(DCOS client) {
        expect("the scheduler", client.getInfo().getName(), "marathon");
        expect("the leader", client.getLeader().getLeader(), client.getInfo().getLeader());
        expect("a secret", client.getSecret("default", "shop/word").getValue(), "sesame");
    }

    public static void main(String[] args) throws Exception {
        String gateway = args[1], user = args[2], secret = args[3];
        if (args[0].equals("basic"))
            manageApps(MarathonClient.getInstanceWithBasicAuth(gateway + "/marathon", user, secret));
        else
            readCluster(DCOSClient.getInstance(gateway, args[0].equals("password")
                    ? DCOSAuthCredentials.forUserAccount(user, secret)
                    : DCOSAuthCredentials.forServiceAccount(user, Files.readString(Path.of(secret)))));
    }
}
