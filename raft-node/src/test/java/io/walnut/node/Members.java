package io.walnut.node;

import static io.walnut.testing.Await.await;
import static io.walnut.testing.Await.awaitPresent;

import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.http.Health;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalDouble;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Assertions;

/**
 * Builds and runs the nodes n1, n2, ... of one cluster in this process, on free ports. The {@code with} methods apply to the nodes that
 * are configured and started afterwards.
 */
public final class Members implements AutoCloseable {
    private static final List<String> PORT_KINDS = List.of("client", "peer", "http", "kafka", "rest");

    private final int count;
    private final List<Integer> ports;
    private final Map<String, IntFunction<String>> settings = new HashMap<>();
    private final Map<Integer, Node> running = new ConcurrentSkipListMap<>();
    private UnaryOperator<RaftOptions> raftOptions = options -> options;

    public Members(int count) throws IOException {
        this.count = count;
        this.ports = FreePorts.onLoopback(PORT_KINDS.size() * count);
        withPort("client").withPort("http").with("cluster.peers", peers());
        with("node.id", "n{n}").with("node.bind-host", "127.0.0.1").with("wal.segment-size", "16MiB");
    }

    /** Sets a key of the configuration. In the value, {@code {n}} stands for the node's number. */
    public Members with(String key, String value) {
        settings.put(key, n -> value.replace("{n}", "" + n));
        return this;
    }

    /** Opens the "kafka" or the "rest" port. */
    public Members withPort(String kind) {
        settings.put(kind + ".port", n -> "" + port(n, kind));
        return this;
    }

    /** Sets options that the configuration does not offer. */
    Members withRaftOptions(UnaryOperator<RaftOptions> change) {
        raftOptions = change;
        return this;
    }

    /** Returns the "client", "peer", "http", "kafka" or "rest" port of a node. */
    public int port(int n, String kind) {
        return ports.get((n - 1) * PORT_KINDS.size() + PORT_KINDS.indexOf(kind));
    }

    public String peers() {
        return each(n -> "n%d=127.0.0.1:%d:%d".formatted(n, port(n, "peer"), port(n, "client")));
    }

    public String endpoint(int n) {
        return "127.0.0.1:" + port(n, "client");
    }

    public String endpoints() {
        return addresses("client");
    }

    public String addresses(String kind) {
        return each(n -> "127.0.0.1:" + port(n, kind));
    }

    private String each(IntFunction<String> text) {
        return IntStream.rangeClosed(1, count).mapToObj(text).collect(Collectors.joining(","));
    }

    public Walnut.Builder client() {
        return Walnut.builder().endpoints(endpoints()).deadline(Duration.ofSeconds(60));
    }

    /** Configures a node whose data directory is below {@code root}. */
    public NodeConfig config(int n, Path root, Map<String, String> more) throws ConfigException {
        return config(n, "test", root.resolve("n" + n), more);
    }

    NodeConfig config(int n, String clusterId, Path data) throws ConfigException {
        return config(n, clusterId, data, Map.of());
    }

    NodeConfig config(int n, String clusterId, Path data, Map<String, String> more) throws ConfigException {
        Map<String, String> keys = new HashMap<>(Map.of("node.data-dir", data.toString(), "cluster.id", clusterId));
        settings.forEach((key, value) -> keys.put(key, value.apply(n)));
        keys.putAll(more);
        return NodeConfig.load(null, Map.of(), keys);
    }

    public void startAll(Path root, PeerCall.Interceptor... peerCalls) throws ConfigException, StartException {
        for (int n = 1; n <= count; n++) {
            start(n, config(n, root, Map.of()), peerCalls);
        }
        awaitReady();
    }

    public void start(int n, NodeConfig config, PeerCall.Interceptor... peerCalls) throws StartException {
        UnaryOperator<RaftOptions> change =
                options -> raftOptions.apply(options).withPeerCalls(List.of(peerCalls));
        running.put(n, Node.start(config, change, Assertions::fail));
    }

    public List<Integer> running() {
        return List.copyOf(running.keySet());
    }

    public Node node(int n) {
        return Objects.requireNonNull(running.get(n));
    }

    Health health(int n) {
        return node(n).health();
    }

    boolean areReady() {
        return running.values().stream().allMatch(node -> node.health().ready());
    }

    public void awaitReady() {
        await("all running nodes are ready", this::areReady);
    }

    /** Waits for a leader, and returns its number. */
    public int leader() {
        return awaitPresent(
                "a leader",
                () -> running().stream()
                        .filter(n -> metric(n, "walnut_is_leader").orElse(0) == 1)
                        .findFirst());
    }

    String scrape(int n) {
        try (InputStream page = URI.create("http://127.0.0.1:" + port(n, "http") + "/metrics")
                .toURL()
                .openStream()) {
            return new String(page.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the value of a series, which is named as in a scrape. */
    public OptionalDouble metric(int n, String series) {
        return scrape(n)
                .lines()
                .filter(line -> line.startsWith(series + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(series.length())))
                .findFirst();
    }

    /** Closes nodes at the same time, without handing over their leadership. */
    public void stop(int... nodes) {
        try (ExecutorService closing = Executors.newCachedThreadPool()) {
            IntStream.of(nodes)
                    .mapToObj(running::remove)
                    .map(node -> CompletableFuture.runAsync(node::close, closing))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }

    void stopAll() {
        stop(running().stream().mapToInt(n -> n).toArray());
    }

    @Override
    public void close() {
        stopAll();
    }
}
