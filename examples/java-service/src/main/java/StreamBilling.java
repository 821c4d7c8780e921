import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

/**
 * Writes one payment for each order, with Kafka Streams.
 *
 * <p>The bug: the default processing guarantee is at-least-once. FIXED=1 selects exactly-once.
 */
public class StreamBilling {
    public static void main(String[] args) {
        var config = new Properties();
        config.put("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        config.put("application.id", "billing");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        if ("1".equals(System.getenv("FIXED"))) {
            config.put("processing.guarantee", "exactly_once_v2");
        }
        var builder = new StreamsBuilder();
        builder.stream("orders").mapValues(order -> "charged for " + order).to("payments");
        var streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(Duration.ofSeconds(20))));
        streams.start();
    }
}
