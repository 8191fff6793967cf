import java.io.FileReader;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;

/** Certified PROPERTIES HOSTS PATH: prints a znode, which Curator reads with the settings of paddock client add. */
public final class Certified {
    private Certified() {
    }

    public static void main(String[] args) throws Exception {
        try (FileReader settings = new FileReader(args[0])) {
            System.getProperties().load(settings);
        }
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[1], new RetryNTimes(5, 1000))) {
            client.start();
            client.blockUntilConnected();
            System.out.println("read " + new String(client.getData().forPath(args[2])));
        }
        System.exit(0);
    }
}
