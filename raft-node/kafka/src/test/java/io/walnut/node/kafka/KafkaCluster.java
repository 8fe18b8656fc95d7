package io.walnut.node.kafka;

import static io.walnut.testing.Await.await;

import io.walnut.client.Walnut;
import io.walnut.node.Node;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalDouble;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Nodes with a Kafka port in this process, numbered from 1. The caller closes the Kafka clients that it gets. */
public final class KafkaCluster implements AutoCloseable {
    private static final List<String> PORT_KINDS = List.of("client", "peer", "http", "kafka", "rest");

    private final Path directory;
    private final int size;
    private final Map<String, String> settings;
    private final List<Integer> ports;
    private final Map<Integer, Node> running = new ConcurrentHashMap<>();
    private final Walnut walnut;

    /** Starts the nodes, and waits until all are ready. In the value of a setting, {@code {n}} stands for the node's number. */
    public KafkaCluster(Path directory, int size, Map<String, String> settings) throws Exception {
        this.directory = directory;
        this.size = size;
        this.settings = settings;
        this.ports = FreePorts.onLoopback(PORT_KINDS.size() * size);
        for (int n = 1; n <= size; n++) {
            start(n);
        }
        this.walnut = Walnut.builder()
                .deadline(Duration.ofSeconds(60))
                .endpoints(each(n -> "127.0.0.1:" + port(n, "client")))
                .build();
        awaitReady();
    }

    public void start(int n) throws Exception {
        Map<String, String> keys = new HashMap<>();
        keys.put("node.id", "n" + n);
        keys.put("node.data-dir", directory.resolve("n" + n).toString());
        keys.put("node.bind-host", "127.0.0.1");
        keys.put("cluster.id", "kafka-test");
        keys.put("cluster.peers", each(i -> "n%d=127.0.0.1:%d:%d".formatted(i, port(i, "peer"), port(i, "client"))));
        List.of("client", "http", "kafka", "rest").forEach(kind -> keys.put(kind + ".port", "" + port(n, kind)));
        keys.put("wal.segment-size", "16MiB");
        keys.put("raft.election-timeout", "3s");
        settings.forEach((key, value) -> keys.put(key, value.replace("{n}", "" + n)));
        running.put(n, Node.start(NodeConfig.load(null, Map.of(), keys), Throwable::printStackTrace));
    }

    /** Closes a node without handing over its leadership. */
    public void stop(int n) {
        Objects.requireNonNull(running.remove(n)).close();
    }

    public void awaitReady() {
        await(
                "all running nodes are ready",
                () -> running.values().stream().allMatch(node -> node.health().ready()));
    }

    /** Waits for a leader, and returns its number. */
    public int leader() {
        AtomicInteger leader = new AtomicInteger();
        await("there is a leader", () -> {
            leader.set(running.keySet().stream()
                    .filter(n -> metric(n, "walnut_is_leader") == 1)
                    .findAny()
                    .orElse(0));
            return leader.get() != 0;
        });
        return leader.get();
    }

    /** Returns the value of a metric without labels. */
    public double metric(int n, String name) {
        return findMetric(n, name).orElseThrow();
    }

    public OptionalDouble findMetric(int n, String name) {
        try (InputStream page = URI.create("http://127.0.0.1:" + port(n, "http") + "/metrics")
                .toURL()
                .openStream()) {
            return new String(page.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith(name + " "))
                    .mapToDouble(line -> Double.parseDouble(line.substring(name.length())))
                    .findFirst();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the "client", "peer", "http", "kafka" or "rest" port of a node. */
    public int port(int n, String kind) {
        return ports.get(PORT_KINDS.size() * (n - 1) + PORT_KINDS.indexOf(kind));
    }

    public String bootstrapServers() {
        return each(n -> "127.0.0.1:" + port(n, "kafka"));
    }

    public Walnut walnut() {
        return walnut;
    }

    public KafkaProducer<String, String> producer(Map<String, ?> more) {
        return new KafkaProducer<>(clientSettings(more), new StringSerializer(), new StringSerializer());
    }

    /** Returns a consumer that starts at the earliest offset by default. */
    public KafkaConsumer<String, String> consumer(Map<String, ?> more) {
        Map<String, Object> all = clientSettings(more);
        all.putIfAbsent("auto.offset.reset", "earliest");
        all.putIfAbsent("fetch.max.wait.ms", 100); // closing waits for the last fetch
        return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    }

    public Admin admin(Map<String, ?> more) {
        return Admin.create(clientSettings(more));
    }

    /** Polls until at least {@code count} records have arrived. */
    public static List<ConsumerRecord<String, String>> poll(KafkaConsumer<String, String> consumer, int count) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        await(count + " records have arrived", () -> {
            consumer.poll(Duration.ofMillis(50)).forEach(records::add);
            return records.size() >= count;
        });
        return records;
    }

    private Map<String, Object> clientSettings(Map<String, ?> more) {
        Map<String, Object> all = new HashMap<>(more);
        all.putIfAbsent("bootstrap.servers", bootstrapServers());
        return all;
    }

    private String each(IntFunction<String> text) {
        return IntStream.rangeClosed(1, size).mapToObj(text).collect(Collectors.joining(","));
    }

    @Override
    public void close() {
        walnut.close();
        List.copyOf(running.keySet()).forEach(this::stop);
    }
}
