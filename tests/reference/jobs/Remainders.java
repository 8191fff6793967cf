import java.util.TreeMap;
import java.util.stream.IntStream;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaSparkContext;
import scala.Tuple2;

/** A Spark job that adds the numbers below 3,000 by their remainder of 3, which takes a shuffle. */
public class Remainders {
    public static void main(String[] arguments) {
        try (JavaSparkContext spark = new JavaSparkContext(new SparkConf().setAppName("remainders"))) {
            System.out.println(new TreeMap<>(spark.parallelize(IntStream.range(0, 3000).boxed().toList(), 4)
                .mapToPair(n -> new Tuple2<>(n % 3, n)).reduceByKey(Integer::sum).collectAsMap()));
        }
    }
}
