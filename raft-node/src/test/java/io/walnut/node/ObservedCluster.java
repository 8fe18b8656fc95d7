package io.walnut.node;

import io.walnut.client.Walnut;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;

/** Three nodes in this process whose metrics a test reads. */
final class ObservedCluster implements AutoCloseable {
    private final Members members = new Members(3).with("raft.election-timeout", "1500ms");
    private final List<NodeConfig> configs = new ArrayList<>();

    /** @param settings further keys for each of the nodes 1 to 3 */
    ObservedCluster(Path directory, IntFunction<Map<String, String>> settings) throws IOException, ConfigException {
        for (int n = 1; n <= 3; n++) {
            configs.add(members.config(n, directory, settings.apply(n)));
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
        return members.scrape(n);
    }

    /** Returns the value of a series, which is named as in a scrape, or NaN if there is none. */
    double value(int n, String series) {
        return members.metric(n, series).orElse(Double.NaN);
    }

    int leader() {
        return members.leader();
    }

    @Override
    public void close() {
        members.close();
    }
}
