package kafkatests;

import java.net.URL;
import java.net.URLClassLoader;
import org.apache.kafka.streams.integration.utils.EmbeddedKafkaCluster;

/** Loads a second copy of the tests of Kafka Streams. They keep their cluster in a static field, so each copy runs only once. */
public final class StreamsLoader extends URLClassLoader {
    StreamsLoader() {
        super(new URL[] {EmbeddedKafkaCluster.class.getProtectionDomain().getCodeSource().getLocation()});
    }

    /** Reports whether the running test is such a copy. Threads that it starts inherit its loader. */
    public static boolean active() {
        return Thread.currentThread().getContextClassLoader() instanceof StreamsLoader;
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (!name.matches("org\\.apache\\.kafka\\.streams\\.integration\\.[^.]+")) return super.loadClass(name, resolve);
        Class<?> loaded = findLoadedClass(name);
        return loaded != null ? loaded : findClass(name);
    }
}
