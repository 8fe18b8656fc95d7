package io.walnut.node.http.api;

import io.walnut.client.Walnut;
import io.walnut.node.Node;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Nodes n1, n2, ... without TLS in this process. */
final class PlainNodes implements AutoCloseable {
    private final Path directory;
    private final int count;
    private final List<Integer> ports;
    private final Map<Integer, Node> running = new HashMap<>();

    PlainNodes(Path directory, int count) throws IOException {
        this.directory = directory;
        this.count = count;
        this.ports = FreePorts.onLoopback(3 * count);
    }

    void start(int n, Map<String, String> more, PeerCall.Interceptor... peerCalls) throws Exception {
        Map<String, String> keys = new HashMap<>(more);
        keys.put("node.id", "n" + n);
        keys.put("node.data-dir", directory.resolve("n" + n).toString());
        keys.put("node.bind-host", "127.0.0.1");
        keys.put("cluster.id", "plain");
        keys.put(
                "cluster.peers",
                IntStream.rangeClosed(1, count)
                        .mapToObj(i -> "n%d=127.0.0.1:%d:%d".formatted(i, ports.get(3 * i - 2), ports.get(3 * i - 3)))
                        .collect(Collectors.joining(",")));
        keys.put("client.port", "" + ports.get(3 * n - 3));
        keys.put("http.port", "" + httpPort(n));
        keys.put("wal.segment-size", "16MiB");
        NodeConfig config = NodeConfig.load(null, Map.of(), keys);
        running.put(n, Node.start(config, raft -> raft.withPeerCalls(List.of(peerCalls)), Throwable::printStackTrace));
    }

    int httpPort(int n) {
        return ports.get(3 * n - 1);
    }

    Walnut client() {
        return Walnut.builder()
                .deadline(Duration.ofSeconds(60))
                .endpoints("127.0.0.1:" + ports.getFirst())
                .build();
    }

    Reply api(int n, String route) {
        return send(n, "GET " + Api.ROOT + route, "");
    }

    Reply send(int n, String methodAndTarget, String headers) {
        try {
            return Reply.of(new Socket(InetAddress.getLoopbackAddress(), httpPort(n)), methodAndTarget, headers);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void stop(int n) {
        Objects.requireNonNull(running.remove(n)).close();
    }

    @Override
    public void close() {
        running.values().parallelStream().forEach(Node::close);
    }
}
