import java.io.IOException;
import java.net.Socket;
import java.util.Map;
import org.apache.storm.Config;
import org.apache.storm.StormSubmitter;
import org.apache.storm.task.TopologyContext;
import org.apache.storm.topology.FailedException;
import org.apache.storm.trident.TridentTopology;
import org.apache.storm.trident.operation.TridentCollector;
import org.apache.storm.trident.spout.IBatchSpout;
import org.apache.storm.trident.tuple.TridentTuple;
import org.apache.storm.tuple.Fields;
import org.apache.storm.tuple.Values;

/**
 * Numbers NAME HOST PORT submits a Storm topology that passes the numbers from 0 between two workers, and sends each to
 * that address. Trident keeps its place in the store, and repeats a batch until the address has confirmed all of it.
 */
public class Numbers implements IBatchSpout {
    private static final long serialVersionUID = 1;
    private static final int BATCH = 10;

    public void emitBatch(long batch, TridentCollector out) {
        for (int i = 0; i < BATCH; i++)
            out.emit(new Values((batch - 1) * BATCH + i));
    }

    public Fields getOutputFields() { return new Fields("number"); }
    public void open(Map<String, Object> conf, TopologyContext context) {}
    public void ack(long batch) {}
    public void close() {}
    public Map<String, Object> getComponentConfiguration() { return null; }

    private static void send(String host, int port, long number) {
        try (Socket socket = new Socket(host, port)) {
            socket.getOutputStream().write((number + "\n").getBytes());
            if (socket.getInputStream().read() < 0)
                throw new FailedException("no confirmation");
        } catch (IOException e) {
            throw new FailedException(e);
        }
    }

    public static void main(String[] arguments) throws Exception {
        TridentTopology topology = new TridentTopology();
        Config conf = new Config();

        topology.newStream("numbers", new Numbers()).shuffle()
            .peek((TridentTuple row) -> send(arguments[1], Integer.parseInt(arguments[2]), row.getLong(0)))
            .parallelismHint(2);
        conf.setNumWorkers(2);
        conf.setMessageTimeoutSecs(10);
        // Idle executors poll less often, which saves most of the processor time.
        conf.put("topology.trident.batch.emit.interval.millis", 1000);
        conf.put("topology.spout.wait.progressive.level3.sleep.millis", 100);
        conf.put("topology.bolt.wait.progressive.level2.count", 1);
        conf.put("topology.bolt.wait.progressive.level3.sleep.millis", 100);
        StormSubmitter.submitTopology(arguments[0], conf, topology.build());
    }
}
