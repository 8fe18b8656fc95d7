package io.walnut.chaos.compare;

import com.google.common.base.Splitter;
import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.client.Walnut;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.awaitility.Awaitility;

/** Three node processes of either server, managed through Kafka's protocol. Closing, or Ctrl-C, ends them and deletes their data. */
final class ComparedCluster implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
    private static final long LEAST_FREE_BYTES = 5_000_000_000L;

    private final Contender system;
    private final ComparisonOptions options;
    private final Path directory;
    private final NodeCommands commands;
    private final Admin admin;
    private final SlowLinks links;
    final SlowDisks disks;
    private final Map<Integer, Process> running = new ConcurrentSkipListMap<>();
    private final Thread onInterrupt = new Thread(this::remove);
    private boolean removed;
    private int topics;

    ComparedCluster(Contender system, ComparisonOptions options) throws IOException {
        this.system = system;
        this.options = options;
        directory = Files.createTempDirectory(options.out.toAbsolutePath(), "data-");
        links = new SlowLinks(options.roundTrip());
        disks = new SlowDisks(directory);
        commands = system.isWalnut()
                ? NodeCommands.walnut(directory, ComparisonOptions.distribution(), links, options.jvmOptions)
                : NodeCommands.kafka(directory, system == Contender.KAFKA_SYNC, links, options.jvmOptions);
        if (options.syncDelay().isPositive() || options.stall().isPositive()) {
            disks.install(commands.nodes(), options.syncDelay(), options.stall());
        }
        admin = Admin.create(Map.of(
                "bootstrap.servers",
                commands.kafkaEndpoints(),
                "reconnect.backoff.max.ms",
                100,
                "retry.backoff.max.ms",
                100,
                "metadata.recovery.strategy",
                "none"));
        Runtime.getRuntime().addShutdownHook(onInterrupt);
    }

    /** Starts the nodes that are not running, and waits until all are brokers. */
    void start() throws IOException {
        launch();
        await(
                "three brokers",
                () -> admin.describeCluster().nodes().get(5, TimeUnit.SECONDS).size() == NodeCommands.NODES);
    }

    private synchronized void launch() throws IOException {
        for (int id = 1; id <= NodeCommands.NODES && !removed; id++) {
            if (!running.containsKey(id)) {
                running.put(
                        id,
                        commands.nodes()
                                .get(id - 1)
                                .redirectErrorStream(true)
                                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                                        logFile(id).toFile()))
                                .start());
            }
        }
    }

    void kill(int id) {
        Objects.requireNonNull(running.remove(id)).destroyForcibly().onExit().join();
    }

    String createTopic(ComparisonRow row) throws Exception {
        String topic = "topic" + topics++ + "-" + row;
        // Walnut's client does not compress. The leader does, if the log has this setting.
        Map<String, String> settings = row == ComparisonRow.LZ4 && system == Contender.WALNUT_NATIVE
                ? Map.of("compression.type", "lz4")
                : Map.of();
        admin.createTopics(List.of(new NewTopic(topic, row.partitions(), (short) NodeCommands.NODES).configs(settings)))
                .all()
                .get();
        awaitInSync(topic);
        // Kafka lists a partition before its leader has created the files.
        await(
                "the leaders of " + topic,
                () -> admin.listOffsets(forEachPartition(topic, OffsetSpec.latest()))
                                .all()
                                .get()
                                .size()
                        == row.partitions());
        return topic;
    }

    ClientDriver driver(String topic, ComparisonRow row, SampleValues values) throws IOException {
        return system == Contender.WALNUT_NATIVE
                ? new NativeDriver(commands.nativeEndpoints(), topic, row, values)
                : new KafkaToolDriver(commands.kafkaEndpoints(), topic, row, values, directory);
    }

    void trim(String topic) throws Exception {
        admin.deleteRecords(forEachPartition(topic, RecordsToDelete.beforeOffset(-1)))
                .all()
                .get();
    }

    /** Also has the files deleted, so that this work does not count for the next row. Walnut deletes segments after a snapshot. */
    void deleteTopic(String topic) throws Exception {
        admin.deleteTopics(List.of(topic)).all().get();
        if (system.isWalnut()) {
            purge(topic);
            takeSnapshots();
        }
        for (int id : running.keySet()) {
            await("the deletion of " + topic, () -> {
                try (var files = Files.newDirectoryStream(directory.resolve("n" + id), topic + "-*")) {
                    return !files.iterator().hasNext();
                }
            });
        }
    }

    private void purge(String topic) {
        try (Walnut walnut = Walnut.connect(commands.nativeEndpoints())) {
            walnut.listDeleted(topic).forEach(walnut::purge);
        }
    }

    private void takeSnapshots() {
        try (Walnut walnut = Walnut.connect(commands.nativeEndpoints())) {
            for (String node : Splitter.on(',').split(commands.nativeEndpoints())) {
                long _ = RemoteSnapshot.take(walnut.admin(), node);
            }
        }
    }

    int leader(String topic) throws Exception {
        return partitions(topic).getFirst().leader().id();
    }

    boolean inSync(String topic) throws Exception {
        return partitions(topic).stream().allMatch(partition -> partition.isr().size() == NodeCommands.NODES);
    }

    void awaitInSync(String topic) {
        await("three replicas of " + topic + " in sync", () -> inSync(topic));
    }

    void awaitOutOfSync(String topic) {
        await("a replica of " + topic + " out of sync", () -> !inSync(topic));
    }

    private List<TopicPartitionInfo> partitions(String topic) throws Exception {
        return Objects.requireNonNull(admin.describeTopics(List.of(topic))
                        .allTopicNames()
                        .get()
                        .get(topic))
                .partitions();
    }

    private <T> Map<TopicPartition, T> forEachPartition(String topic, T value) throws Exception {
        return partitions(topic).stream()
                .collect(Collectors.toMap(each -> new TopicPartition(topic, each.partition()), _ -> value));
    }

    /** Returns the ids of this process, of the given node if it is running, and of the other running nodes. */
    List<Long> pids(int firstNode) {
        return Stream.concat(
                        Stream.of(ProcessHandle.current().pid()),
                        running.entrySet().stream()
                                .sorted(Comparator.comparing(node -> node.getKey() != firstNode))
                                .map(node -> node.getValue().pid()))
                .toList();
    }

    /** Leaves out mapped files: they are in the page cache, which both servers use but only Walnut maps. */
    double largestNodeMegabytes() throws IOException {
        long kibibytes = 0;
        for (Process node : running.values()) {
            for (String line : Files.readAllLines(Path.of("/proc/" + node.pid() + "/status"))) {
                if (line.startsWith("RssAnon:")) {
                    kibibytes = Math.max(kibibytes, Long.parseLong(line.replaceAll("\\D", "")));
                }
            }
        }
        return kibibytes * 1024 / 1e6;
    }

    /** Throws if a node has ended by itself, or the disk is nearly full. */
    void check() throws IOException {
        for (var node : running.entrySet()) {
            if (!node.getValue().isAlive()) {
                throw new IOException("a node has ended; see " + logFile(node.getKey()));
            }
        }
        if (directory.toFile().getUsableSpace() < LEAST_FREE_BYTES) {
            throw new IOException(
                    "less than 5 GB is free in " + directory + "; choose another --out or fewer --seconds");
        }
    }

    private void await(String what, Callable<Boolean> condition) {
        Awaitility.await(what)
                .atMost(TIMEOUT)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(50))
                .pollInSameThread()
                .dontCatchUncaughtExceptions()
                .ignoreExceptions()
                .failFast(this::check)
                .until(condition);
    }

    private Path logFile(int id) {
        return options.out.resolve(system + "-n" + id + ".log");
    }

    @Override
    public void close() {
        admin.close(Duration.ZERO);
        remove();
        Runtime.getRuntime().removeShutdownHook(onInterrupt);
    }

    private synchronized void remove() {
        if (removed) {
            return;
        }
        removed = true;
        if (!options.jvmOptions.isEmpty()) {
            // A profiler writes its file when the JVM exits normally.
            running.values().forEach(Process::destroy);
            running.values().stream()
                    .map(node -> node.onExit().completeOnTimeout(node, STOP_TIMEOUT.toSeconds(), TimeUnit.SECONDS))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        running.keySet().forEach(this::kill);
        try {
            links.close();
            MoreFiles.deleteRecursively(directory, RecursiveDeleteOption.ALLOW_INSECURE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
