package kafkatests;

import java.io.PrintStream;
import java.io.PrintWriter;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs test classes, several at a time, and writes one line for each test case. */
public final class Runner implements TestExecutionListener {
    /** The binary under test; null runs the tests on Kafka itself. */
    static final String ODRADEK = System.getProperty("odradek");
    private static final Path OUT = Path.of(System.getProperty("out")), HOME = Path.of(System.getProperty("harness"));
    private static final PrintStream CONSOLE = System.out;
    private static final Map<String, Integer> COUNTS = new ConcurrentHashMap<>();
    /** The lines of expected.tsv, by test: the test, its result and the reason. */
    private static final Map<String, String[]> EXPECTED = new HashMap<>();
    private static final List<String> UNEXPECTED = new ArrayList<>();
    /** After a class's name, makes group.protocol=streams the default of Kafka Streams. */
    private static final String STREAMS = "@streams";
    private static PrintStream results;

    /** Each argument is CLASS or CLASS#METHOD[,METHOD…], with a full or simple class name. */
    public static void main(String[] arguments) throws Exception {
        Runtime.getRuntime().addShutdownHook(new Thread(Node::killAll));
        Files.createDirectories(OUT.resolve("failures"));
        results = new PrintStream(OUT.resolve("results.tsv").toFile());
        results.println("class\ttest\tresult\tcategory\tcause\tseconds");
        PrintStream noise = new PrintStream(OUT.resolve("output.log").toFile());
        System.setOut(noise);
        System.setErr(noise);
        for (String[] line : table("expected.tsv", 3)) EXPECTED.put(line[0], line);

        // Classes that share state of the JVM, such as System.out or the JAAS file, are in one group and run in turn.
        Map<String, String> groups = new LinkedHashMap<>();
        for (String[] line : table("classes.txt", 2)) groups.put(line[0], line.length > 1 ? line[1] : null);
        Map<String, List<String>> jobs = new LinkedHashMap<>();
        for (String argument : arguments.length > 0 ? List.of(arguments) : groups.keySet()) {
            String name = argument.split("#")[0];
            List<String> matches = groups.keySet().stream().filter(c -> ("." + c).endsWith("." + name)).toList();
            for (String type : matches.isEmpty() ? List.of(name) : matches) {
                String job = type + argument.substring(name.length());
                jobs.computeIfAbsent(Objects.requireNonNullElse(groups.get(type), job.replace(STREAMS, "")), key -> new ArrayList<>()).add(job);
            }
        }
        ExecutorService lanes = Executors.newFixedThreadPool(Integer.getInteger("lanes", 1));
        List<String> alone = Objects.requireNonNullElse(jobs.remove("alone"), List.of());
        jobs.values().forEach(group -> lanes.execute(() -> group.forEach(Runner::run)));
        lanes.shutdown();
        lanes.awaitTermination(1, TimeUnit.DAYS);
        alone.forEach(Runner::run);
        UNEXPECTED.forEach(CONSOLE::println);
        CONSOLE.printf("%d passed, %d failed, %d skipped; %d unexpected%n",
            COUNTS.getOrDefault("passed", 0), COUNTS.getOrDefault("failed", 0), COUNTS.getOrDefault("skipped", 0), UNEXPECTED.size());
        System.exit(UNEXPECTED.isEmpty() ? 0 : 1);
    }

    private static List<String[]> table(String file, int columns) throws Exception {
        return Files.readAllLines(HOME.resolve(file)).stream().filter(l -> !l.isBlank() && !l.startsWith("#")).map(l -> l.split("\t+", columns)).toList();
    }

    /** An entry without a case number applies to all cases of its method. */
    private static String[] expected(String type, String test) {
        String name = type.substring(type.lastIndexOf('.') + 1) + "#" + test;
        return EXPECTED.getOrDefault(name, EXPECTED.getOrDefault(name.split("\\[")[0], new String[] {name, "passed", ""}));
    }

    private static void run(String job) {
        String[] parts = job.split("#");
        Set<String> unmatched = new TreeSet<>(parts.length > 1 ? List.of(parts[1].split(",")) : List.of());
        PostDiscoveryFilter filter = test -> {
            if (!(test.getSource().orElse(null) instanceof MethodSource source)) return FilterResult.included("");
            String method = source.getMethodName();
            if (parts.length > 1 && !List.of(parts[1].split(",")).contains(method) || !usesCluster(source)) return FilterResult.excluded("");
            unmatched.remove(method);
            String[] entry = expected(parts[0], method);
            boolean excluded = entry[1].equals("excluded");
            if (excluded) record(parts[0], method, "skipped", "excluded", entry[2], 0);
            return FilterResult.includedIf(!excluded);
        };
        Thread.currentThread().setContextClassLoader(parts[0].endsWith(STREAMS) ? new StreamsLoader() : Runner.class.getClassLoader());
        try {
            LauncherFactory.create(LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build())
                .execute(LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(parts[0].replace(STREAMS, ""))).filters(filter)
                    .configurationParameter("junit.jupiter.execution.timeout.default", "180 s")
                    .configurationParameter("junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}").build(), new Runner(parts[0]));
            for (String method : unmatched) record(parts[0], method, "failed", "", "no such test", 0);
        } catch (RuntimeException | LinkageError e) {
            record(parts[0], "(class)", "failed", "", rootCause(e).toString(), 0);
        }
    }

    /** Classes with cluster tests often have unit tests too, which would pass without any broker. */
    private static boolean usesCluster(MethodSource source) {
        return isClusterTest(source.getJavaMethod()) || Arrays.stream(source.getJavaClass().getMethods()).noneMatch(Runner::isClusterTest);
    }

    private static boolean isClusterTest(Method method) {
        return Arrays.stream(method.getAnnotations()).anyMatch(a -> a.annotationType().getSimpleName().startsWith("Cluster"));
    }

    /** Kafka repeats most tests with combined and with separate controllers. Keeps combined for one broker, separate for more. */
    public static Stream<?> oneClusterType(Stream<?> contexts) {
        return contexts.filter(context -> {
            ClusterConfig config = (ClusterConfig) field(context, "clusterConfig");
            return config.clusterTypes().size() == 1 || field(context, "isCombined").equals(config.numBrokers() == 1 && config.numControllers() == 1);
        });
    }

    private static Object field(Object object, String name) {
        try {
            Field field = object.getClass().getDeclaredField(name);
            field.setAccessible(true);
            return field.get(object);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private final String type;

    private Runner(String type) {
        this.type = type;
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        Case.CURRENT.set(new Case(Case.CURRENT.get(), expected(type, name(test))[1].startsWith("failed")));
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        record(type, name(test), "skipped", "disabled", "disabled in Kafka", 0);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Case current = Case.CURRENT.get();
        Case.CURRENT.set(current.parent);
        double seconds = (System.nanoTime() - current.start) / 1e9;
        Throwable failure = result.getThrowable().orElse(null);
        try {
            if (!current.deferred.isEmpty() && (failure == null || rootCause(failure) instanceof Case.NotApplicable)) {
                record(type, name(test), "failed at " + current.deferred.keySet(), "", current.deferred.values().toString(), seconds);
            } else if (failure == null) {
                if (test.isTest()) record(type, name(test), "passed", "", "", seconds);
            } else if (rootCause(failure) instanceof Case.NotApplicable reason) {
                record(type, name(test), "skipped", reason.category, reason.getMessage(), seconds);
            } else if (current.category != null) {
                record(type, name(test), "skipped", current.category, current.reason, seconds);
            } else if (result.getStatus() == TestExecutionResult.Status.ABORTED) {
                record(type, name(test), "skipped", "disabled", failure.toString(), seconds);
            } else {
                record(type, name(test), "failed", "", failure.toString(), seconds);
            }
            if (failure != null || !current.deferred.isEmpty()) report(test, failure, current);
            if (type.contains(".connect.") && current.parent != null) {
                // Later tests of the class may reuse the cluster.
                current.parent.nodes.addAll(current.nodes);
                current.parent.restPorts.addAll(current.restPorts);
                return;
            }
            for (Node node : current.nodes) node.discard();
            Guard.PORTS.removeAll(current.restPorts);
        } catch (Exception e) {
            e.printStackTrace(CONSOLE);
        }
    }

    private void report(TestIdentifier test, Throwable failure, Case current) throws Exception {
        String file = (type.substring(type.lastIndexOf('.') + 1) + "." + name(test)).replaceAll("[^\\w.]+", "_") + ".txt";
        try (PrintWriter writer = new PrintWriter(OUT.resolve("failures").resolve(file).toFile())) {
            writer.println(test.getDisplayName());
            current.deferred.values().forEach(assertion -> assertion.printStackTrace(writer));
            if (failure != null) failure.printStackTrace(writer);
            for (Case c = current; c != null; c = c.parent) {
                for (Node node : c.nodes) {
                    if (Files.exists(node.log)) writer.printf("%n=== node %d%n%s%n%s", node.id, Files.readString(Path.of(node.log + ".properties")), Files.readString(node.log));
                }
            }
        }
    }

    private static Throwable rootCause(Throwable failure) {
        return failure.getCause() == null ? failure : rootCause(failure.getCause());
    }

    private static String name(TestIdentifier test) {
        if (!(test.getSource().orElse(null) instanceof MethodSource source)) return "(class)";
        String last = test.getUniqueIdObject().getLastSegment().getValue();
        return source.getMethodName() + (last.startsWith("#") ? "[" + last.substring(1) + "]" : "");
    }

    private static synchronized void record(String type, String test, String result, String category, String cause, double seconds) {
        COUNTS.merge(result.split(" ")[0], 1, Integer::sum);
        cause = cause.replaceAll("\\s+", " ");
        results.printf(Locale.ROOT, "%s\t%s\t%s\t%s\t%s\t%.1f%n", type, test, result, category, cause.substring(0, Math.min(cause.length(), 400)), seconds);
        String name = type.substring(type.lastIndexOf('.') + 1) + "#" + test;
        CONSOLE.printf("%-7s %s%n", result, name);
        String expected = expected(type, test)[1].replace("excluded", "skipped");
        // The file describes odradek. On Kafka, only a failure is unexpected.
        if (ODRADEK == null) expected = result.equals("skipped") ? result : "passed";
        if (!result.equals(expected)) UNEXPECTED.add("unexpected: " + name + " " + result + ", expected " + expected);
    }
}
