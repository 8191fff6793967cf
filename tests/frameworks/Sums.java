import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.SinkFunction;

/**
 * A Flink job that adds the numbers 0 to 199,999 by their remainder of 7, and writes each sum to the file "sum.R".
 *
 * From the middle on it slows to a crawl until the file "go" exists. It does not block, so checkpoints go on.
 */
public class Sums {
    private static final long COUNT = 200_000;

    public static void main(String[] arguments) throws Exception {
        String folder = arguments[0];
        StreamExecutionEnvironment flink = StreamExecutionEnvironment.getExecutionEnvironment();

        flink.enableCheckpointing(1000);
        flink.fromSequence(0, COUNT - 1)
            .map(n -> Tuple3.of(n % 7, n, passed(folder, n)))
            .returns(Types.TUPLE(Types.LONG, Types.LONG, Types.LONG))
            .keyBy(item -> item.f0, Types.LONG)
            .reduce((sum, item) -> Tuple3.of(sum.f0, sum.f1 + item.f1, item.f2))
            .addSink(new Totals(folder));
        flink.execute("sums");
    }

    private static long passed(String folder, long n) throws Exception {
        if (n >= COUNT / 2 && !Files.exists(Path.of(folder, "go"))) {
            Files.writeString(Path.of(folder, "numbers"), n + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            Thread.sleep(100);
        }
        return n;
    }

    /** Takes the remainder, the sum so far, and the last number that was added. */
    private static class Totals implements SinkFunction<Tuple3<Long, Long, Long>> {
        private static final long serialVersionUID = 1;
        private final String folder;

        Totals(String folder) {
            this.folder = folder;
        }

        @Override
        public void invoke(Tuple3<Long, Long, Long> sum, Context context) throws Exception {
            if (sum.f2 >= COUNT - 7)
                Files.writeString(Path.of(folder, "sum." + sum.f0), sum.f1.toString());
        }
    }
}
