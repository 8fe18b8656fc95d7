package io.walnut.node.rest;

import static io.walnut.testing.Await.await;

import io.walnut.client.Walnut;
import io.walnut.node.Node;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Nodes n0, n1, ... with REST ports and without TLS, in this process. */
final class RestCluster implements AutoCloseable {
    static final String ORIGIN = "https://shop.example.com";

    final List<Node> nodes = new ArrayList<>();
    final Walnut client;

    private final List<Integer> ports;
    private final HttpClient http = HttpClient.newHttpClient();

    RestCluster(Path directory, int count, PeerCall.Interceptor... peerCalls) throws Exception {
        ports = FreePorts.onLoopback(4 * count);
        String peers = IntStream.range(0, count)
                .mapToObj(n -> "n%d=127.0.0.1:%d:%d".formatted(n, ports.get(4 * n + 1), ports.get(4 * n)))
                .collect(Collectors.joining(","));
        for (int n = 0; n < count; n++) {
            Map<String, String> keys = new HashMap<>();
            keys.put("node.id", "n" + n);
            keys.put("node.data-dir", directory.resolve("n" + n).toString());
            keys.put("node.bind-host", "127.0.0.1");
            keys.put("cluster.id", "rest");
            keys.put("cluster.peers", peers);
            keys.put("client.port", "" + ports.get(4 * n));
            keys.put("http.port", "" + ports.get(4 * n + 2));
            keys.put("rest.port", "" + port(n));
            keys.put("rest.origins", ORIGIN);
            keys.put("wal.segment-size", "16MiB");
            keys.put("raft.election-timeout", "5s");
            nodes.add(Node.start(
                    NodeConfig.load(null, Map.of(), keys),
                    raft -> raft.withPeerCalls(List.of(peerCalls)),
                    Throwable::printStackTrace));
        }
        await(
                "all nodes are ready",
                () -> nodes.stream().allMatch(node -> node.health().ready()));
        client = Walnut.builder()
                .deadline(Duration.ofSeconds(60))
                .endpoints(IntStream.range(0, count)
                        .mapToObj(n -> "127.0.0.1:" + ports.get(4 * n))
                        .collect(Collectors.joining(",")))
                .build();
    }

    int port(int n) {
        return ports.get(4 * n + 3);
    }

    RestCalls at(int n) {
        return new RestCalls(http, "http://127.0.0.1:" + port(n));
    }

    int leader() {
        return Integer.parseInt(client.status().leaderId().substring(1));
    }

    @Override
    public void close() {
        client.close();
        http.shutdownNow();
        nodes.parallelStream().forEach(Node::close);
    }
}
