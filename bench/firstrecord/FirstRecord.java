import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** The Java client of the row first-record_rf1; see main.go. */
public class FirstRecord {
    public static void main(String[] args) throws Exception {
        for (var in = new Scanner(System.in); in.hasNext(); ) {
            String address = in.next();
            double startMs = Double.parseDouble(in.next());
            System.out.printf(Locale.ROOT, "%.1f%n", startMs + firstRecordNanos(address) / 1e6);
        }
    }

    static long firstRecordNanos(String address) throws Exception {
        long began = System.nanoTime();
        Map<String, Object> config = Map.of("bootstrap.servers", address, "group.id", "first", "auto.offset.reset", "earliest");
        try (var admin = Admin.create(config);
             var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            admin.createTopics(List.of(new NewTopic("first", 1, (short) 1))).all().get();
            producer.send(new ProducerRecord<>("first", "x")).get();
            consumer.subscribe(List.of("first"));
            if (consumer.poll(Duration.ofMinutes(1)).isEmpty()) {
                throw new IllegalStateException("no record from " + address);
            }
            return System.nanoTime() - began;
        }
    }
}
