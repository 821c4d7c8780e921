import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Reads topics with the Java consumer. The arguments are those of read.sh, without the client. */
public class Read {
    public static void main(String[] args) {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0], "isolation.level", "read_committed", "auto.offset.reset", "earliest"));
        if (!args[1].equals("0")) settings.put("max.partition.fetch.bytes", args[1]);
        var first = new HashMap<TopicPartition, Long>();
        var last = new HashMap<String, Long>();
        for (int i = 2; i < args.length; i++) {
            var range = args[i].split(":");
            first.put(new TopicPartition(range[0], 0), Long.valueOf(range[1]));
            last.put(range[0], Long.valueOf(range[2]));
        }
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(first.keySet());
            first.forEach((partition, offset) -> { if (offset >= 0) consumer.seek(partition, offset); });
            while (!last.isEmpty()) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println(record.topic() + " " + record.offset() + " " + (record.value() == null ? "" : HexFormat.of().formatHex(record.value())));
                    last.remove(record.topic(), record.offset());
                }
            }
        }
    }
}
