package io.walnut.node;

import static io.walnut.testing.Await.await;

import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.http.Health;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Nodes n1, n2, ... of one cluster in this process, on free ports. */
public final class Members implements AutoCloseable {
    private final List<Integer> ports;
    private final int count;
    private final Map<Integer, Node> running = new HashMap<>();

    public Members(int count) throws IOException {
        this.count = count;
        this.ports = FreePorts.onLoopback(3 * count);
    }

    String peers() {
        return IntStream.rangeClosed(1, count)
                .mapToObj(n -> "n%d=127.0.0.1:%d:%d".formatted(n, port(n, 1), port(n, 0)))
                .collect(Collectors.joining(","));
    }

    String endpoint(int n) {
        return "127.0.0.1:" + port(n, 0);
    }

    public String endpoints() {
        return IntStream.rangeClosed(1, count).mapToObj(this::endpoint).collect(Collectors.joining(","));
    }

    private int port(int n, int which) {
        return ports.get(3 * (n - 1) + which);
    }

    NodeConfig config(int n, String clusterId, Path data) throws ConfigException {
        return config(n, clusterId, data, Map.of());
    }

    NodeConfig config(int n, String clusterId, Path data, Map<String, String> more) throws ConfigException {
        Map<String, String> settings = new HashMap<>(Map.of(
                "node.id",
                "n" + n,
                "node.data-dir",
                data.toString(),
                "node.bind-host",
                "127.0.0.1",
                "cluster.id",
                clusterId,
                "cluster.peers",
                peers(),
                "client.port",
                "" + port(n, 0),
                "http.port",
                "" + port(n, 2),
                "wal.segment-size",
                "16MiB"));
        settings.putAll(more);
        return NodeConfig.load(null, Map.of(), settings);
    }

    public void startAll(Path directory) throws ConfigException, StartException, InterruptedException {
        for (int n = 1; n <= count; n++) {
            start(n, config(n, "test", directory.resolve("n" + n)));
        }
        awaitReady();
    }

    void start(int n, NodeConfig config, PeerCall.Interceptor... peerCalls) throws StartException {
        running.put(n, Node.start(config, options -> options.withPeerCalls(List.of(peerCalls)), failure -> {
            throw new AssertionError(failure);
        }));
    }

    Health health(int n) {
        return Objects.requireNonNull(running.get(n)).health();
    }

    void awaitReady() throws InterruptedException {
        await(
                "all running nodes are ready",
                () -> running.values().stream().allMatch(node -> node.health().ready()));
    }

    void stop(int n) {
        Objects.requireNonNull(running.remove(n)).close();
    }

    @Override
    public void close() {
        stopAll();
    }

    void stopAll() {
        try (ExecutorService closing = Executors.newCachedThreadPool()) {
            running.values().forEach(node -> closing.execute(node::close));
        }
        running.clear();
    }
}
