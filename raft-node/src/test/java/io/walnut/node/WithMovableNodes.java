package io.walnut.node;

import static io.walnut.testing.Await.await;

import io.walnut.client.ClusterMembers;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.io.TempDir;

/** Starts nodes with any id. Unlike those of {@link Members}, they get new ports when a test removes their old ones. */
abstract class WithMovableNodes {
    @TempDir
    Path directory;

    final Map<String, Node> running = new HashMap<>();
    final Map<String, List<Integer>> ports = new HashMap<>();
    final List<Throwable> failures = new CopyOnWriteArrayList<>();
    final Map<String, String> keys = new HashMap<>();

    @AfterEach
    void stopAll() {
        running.values().forEach(Node::close);
        running.clear();
    }

    /** On a busy machine, a member may seem to lag. */
    static List<ClusterMembers.Member> retrying(Supplier<List<ClusterMembers.Member>> change) {
        List<ClusterMembers.Member> result = new ArrayList<>();
        await("the change is accepted", () -> {
            try {
                return result.addAll(change.get());
            } catch (WalnutException.Refused e) {
                return false;
            }
        });
        return result;
    }

    Walnut connect(String id) {
        return Walnut.connect(endpoint(id));
    }

    void awaitReady() {
        await(
                "all are ready",
                () -> running.values().stream().allMatch(node -> node.health().ready()));
    }

    String reason(String id) {
        return Objects.requireNonNull(running.get(id)).health().reason();
    }

    void stop(String id) {
        Objects.requireNonNull(running.remove(id)).close();
    }

    void start(String... ids) throws ConfigException, StartException {
        for (String id : ids) {
            Map<String, String> all = new HashMap<>(Map.of(
                    "node.id",
                    id,
                    "node.data-dir",
                    directory.resolve(id).toString(),
                    "node.bind-host",
                    "127.0.0.1",
                    "cluster.id",
                    "test",
                    "cluster.join",
                    "unlisted",
                    "wal.segment-size",
                    "16MiB",
                    "client.port",
                    port(id, 0),
                    "peer.port",
                    port(id, 1),
                    "http.port",
                    port(id, 2)));
            all.putAll(keys);
            running.put(id, Node.start(NodeConfig.load(null, Map.of(), all), failures::add));
        }
    }

    String endpoint(String id) {
        return "127.0.0.1:" + port(id, 0);
    }

    String address(String id) {
        return id + "=127.0.0.1:" + port(id, 1) + ":" + port(id, 0);
    }

    private String port(String id, int which) {
        return ports.computeIfAbsent(id, _ -> Assertions.assertDoesNotThrow(() -> FreePorts.onLoopback(3)))
                .get(which)
                .toString();
    }
}
