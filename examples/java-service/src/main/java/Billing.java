import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes one payment for each order, in transactions. After any error it exits, and relies on its
 * supervisor to restart it.
 *
 * <p>The bug: the offsets are not part of the transaction. The consumer commits them by itself,
 * every five seconds, so a restarted instance charges the latest orders again. With FIXED=1, the
 * payments and the offsets are committed together.
 */
public class Billing {
    private static final boolean FIXED = "1".equals(System.getenv("FIXED"));
    private static final String INSTANCE = System.getenv("HOSTNAME");

    public static void main(String[] args) {
        var producer = new KafkaProducer<>(producerConfig(), new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(consumerConfig(), new StringDeserializer(), new StringDeserializer());
        producer.initTransactions();
        consumer.subscribe(List.of("orders"));
        while (true) {
            ConsumerRecords<String, String> orders = consumer.poll(Duration.ofMillis(200));
            if (orders.isEmpty()) {
                continue;
            }
            producer.beginTransaction();
            for (ConsumerRecord<String, String> order : orders) {
                producer.send(new ProducerRecord<>("payments", order.key(), "charged for " + order.value()));
            }
            if (FIXED) {
                producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
            }
            producer.commitTransaction();
        }
    }

    // Short timeouts keep the run short: it waits for them in real time.
    private static Properties commonConfig() {
        var config = new Properties();
        config.put("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        config.put("request.timeout.ms", "4000");
        return config;
    }

    private static Properties producerConfig() {
        var config = commonConfig();
        config.put("transactional.id", INSTANCE);
        config.put("transaction.timeout.ms", "6000");
        return config;
    }

    private static Properties consumerConfig() {
        var config = commonConfig();
        config.put("group.id", "billing");
        config.put("group.instance.id", INSTANCE);
        config.put("auto.offset.reset", "earliest");
        config.put("isolation.level", "read_committed");
        config.put("session.timeout.ms", "6000");
        config.put("heartbeat.interval.ms", "500");
        config.put("max.poll.interval.ms", "10000");
        config.put("fetch.min.bytes", "10000"); // fewer and larger transactions
        if (FIXED) {
            config.put("enable.auto.commit", "false");
        }
        return config;
    }
}
