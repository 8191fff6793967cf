import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A client of the brokers 0 and 1. Partition N of a topic that "create" makes lies only on broker N. */
public final class KafkaUser {
    private static List<String> read(Map<String, Object> settings, String topic) {
        var partition = new TopicPartition(topic, 0);
        var values = new ArrayList<String>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            for (long end = consumer.endOffsets(List.of(partition)).get(partition); consumer.position(partition) < end;) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
        }
        return values;
    }

    /** A topic's first ACL ends all other rights. Metadata stays visible, so the partition's own broker judges a write. */
    private static AclBinding onlyDescribe(String topic) {
        return new AclBinding(new ResourcePattern(ResourceType.TOPIC, topic, PatternType.LITERAL),
                new AccessControlEntry("User:*", "*", AclOperation.DESCRIBE, AclPermissionType.ALLOW));
    }

    public static void main(String[] args) {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "enable.idempotence", false);
        Admin admin = Admin.create(settings);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        LineServer.serve(words -> switch (words[0]) {
            case "create" -> admin.createTopics(List.of(new NewTopic(words[1], Map.of(0, List.of(0), 1, List.of(1))))).all().get();
            case "replicate" -> admin.createTopics(List.of(new NewTopic(words[1], 1, (short) 2))).all().get();
            case "write" -> producer.send(new ProducerRecord<>(words[1], Integer.valueOf(words[2]), "", words[3])).get();
            case "read" -> read(settings, words[1]);
            case "close" -> admin.createAcls(List.of(onlyDescribe(words[1]))).all().get();
            default -> throw new IllegalArgumentException(words[0]);
        });
    }
}
