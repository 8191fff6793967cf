import java.net.Socket;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.SinkFunction;

/**
 * RunningSum HOST PORT is a Flink job that adds the numbers from 0. It sends a number to that address only if the sum
 * in its state is right, so a lost or doubled record stops the numbers.
 */
@SuppressWarnings("deprecation")
public class RunningSum implements SinkFunction<Tuple2<Long, Long>> {
    private static final long serialVersionUID = 1;
    private final String host;
    private final int port;

    RunningSum(String host, int port) {
        this.host = host;
        this.port = port;
    }

    @Override
    public void invoke(Tuple2<Long, Long> numberAndSum, Context context) throws Exception {
        long number = numberAndSum.f0;

        if (numberAndSum.f1 != number * (number + 1) / 2)
            return;
        try (Socket socket = new Socket(host, port)) {
            socket.getOutputStream().write((number + "\n").getBytes());
            socket.getInputStream().read();
        }
    }

    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment flink = StreamExecutionEnvironment.getExecutionEnvironment();

        flink.enableCheckpointing(2000);
        flink.fromSequence(0, Integer.MAX_VALUE)
            .map(number -> {
                Thread.sleep(200);
                return Tuple2.of(number, number);
            })
            .returns(Types.TUPLE(Types.LONG, Types.LONG))
            .keyBy(item -> 0, Types.INT)
            .reduce((sum, item) -> Tuple2.of(item.f0, sum.f1 + item.f1))
            .addSink(new RunningSum(arguments[0], Integer.parseInt(arguments[1])));
        flink.execute("running sum");
    }
}
