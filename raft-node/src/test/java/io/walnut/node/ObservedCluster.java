package io.walnut.node;

import static io.walnut.testing.Await.await;

import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Three nodes in this process whose metrics a test reads. */
final class ObservedCluster implements AutoCloseable {
    private final Members members = new Members(3);
    private final List<NodeConfig> configs = new ArrayList<>();

    /** @param settings further keys for each of the nodes 1 to 3 */
    ObservedCluster(Path directory, IntFunction<Map<String, String>> settings) throws IOException, ConfigException {
        for (int n = 1; n <= 3; n++) {
            NodeConfig base = members.config(n, "test", directory.resolve("n" + n));
            Map<String, String> keys = new HashMap<>(settings.apply(n));
            keys.putAll(Map.of(
                    "node.id", base.nodeId(),
                    "node.data-dir", base.dataDir().toString(),
                    "node.bind-host", base.bindHost(),
                    "cluster.id", base.clusterId(),
                    "cluster.peers", members.peers(),
                    "client.port", "" + base.ports().client(),
                    "http.port", "" + base.ports().http(),
                    "raft.election-timeout", "1500ms",
                    "wal.segment-size", "16MiB"));
            configs.add(NodeConfig.load(null, Map.of(), keys));
        }
    }

    void start() throws StartException, InterruptedException {
        for (int n = 1; n <= 3; n++) {
            start(n);
        }
        members.awaitReady();
    }

    void start(int n) throws StartException {
        members.start(n, configs.get(n - 1));
    }

    void stop(int n) {
        members.stop(n);
    }

    Walnut.Builder client() {
        return Walnut.builder().endpoints(members.endpoints());
    }

    String httpAddress(int n) {
        return "127.0.0.1:" + configs.get(n - 1).ports().http();
    }

    String scrape(int n) {
        try (InputStream in =
                URI.create("http://" + httpAddress(n) + "/metrics").toURL().openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the value of a series, which is named as in a scrape, or NaN if there is none. */
    double value(int n, String series) {
        OptionalDouble value = scrape(n)
                .lines()
                .filter(line -> line.startsWith(series + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(series.length())))
                .findFirst();
        return value.orElse(Double.NaN);
    }

    /** All nodes must be running. */
    int leader() throws InterruptedException {
        int[] leader = {0};
        await("a node leads", () -> {
            leader[0] = IntStream.rangeClosed(1, 3)
                    .filter(n -> value(n, "walnut_is_leader") == 1)
                    .findFirst()
                    .orElse(0);
            return leader[0] != 0;
        });
        return leader[0];
    }

    @Override
    public void close() {
        members.close();
    }
}
