import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * Prints the dead letters of two share groups, as in broker/testdata/kafka-4.4.0-dead-letters.txt.
 * It needs a new cluster: java -cp 'LIBS/*' DeadLetters.java BOOTSTRAP
 */
public class DeadLetters {
    static final String KEYS = "errors.deadletterqueue.";
    static final int LETTERS = 12;

    public static void main(String[] args) throws Exception {
        Map<String, Object> cluster = Map.of("bootstrap.servers", args[0]);
        try (var admin = Admin.create(cluster)) {
            admin.createTopics(List.of(new NewTopic("t", 3, (short) 1).configs(Map.of("retention.ms", "-1")),
                new NewTopic("dlq.t", 2, (short) 1).configs(Map.of(KEYS + "group.enable", "true")))).all().get();
            for (String group : List.of("copy", "plain")) {
                var changes = new ArrayList<AlterConfigOp>();
                Map.of("share.auto.offset.reset", "earliest", "share.delivery.count.limit", "2",
                    KEYS + "topic.name", "dlq.t", KEYS + "copy.record.enable", "" + group.equals("copy"))
                    .forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
                admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), changes)).all().get();
            }
        }
        produce(args[0]);
        consume(args[0], "copy");
        consume(args[0], "plain");
        try (var reader = new KafkaConsumer<>(cluster, new StringDeserializer(), new StringDeserializer())) {
            reader.assign(List.of(new TopicPartition("dlq.t", 0), new TopicPartition("dlq.t", 1)));
            reader.seekToBeginning(reader.assignment());
            var lines = new ArrayList<String>();
            while (lines.size() < LETTERS) {
                for (var r : reader.poll(Duration.ofSeconds(1))) {
                    String line = r.partition() + " " + r.key() + " " + r.value() + " restamped=" + (r.timestamp() != 1000);
                    for (var header : r.headers()) line += " " + header.key() + "=" + new String(header.value());
                    lines.add(line);
                }
            }
            lines.stream().sorted().forEach(System.out::println);
        }
    }

    static void produce(String bootstrap) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "compression.type", "gzip");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            String[][] records = {{"0", "accept", "a"}, {"0", "reject", "b"}, {"0", "release", "c"}, {"0", "late", "d"},
                {"1", null, "e"}, {"2", "reject", null}, {"2", "reject", ""}};
            for (String[] r : records) {
                var record = new ProducerRecord<>("t", Integer.valueOf(r[0]), 1000L, r[1], r[2]);
                record.headers().add("trace", "1".getBytes());
                producer.send(record);
            }
        }
    }

    /** Acknowledges each record as its key says. "late" is rejected in its last delivery. */
    static void consume(String bootstrap, String group) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group, "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("t"));
            for (int deliveries = 0; deliveries < 9; consumer.commitSync()) {
                for (var r : consumer.poll(Duration.ofSeconds(1))) {
                    deliveries++;
                    boolean release = "release".equals(r.key()) || "late".equals(r.key()) && r.deliveryCount().get() == 1;
                    consumer.acknowledge(r, "accept".equals(r.key()) ? AcknowledgeType.ACCEPT : release ? AcknowledgeType.RELEASE : AcknowledgeType.REJECT);
                }
            }
        }
    }
}
