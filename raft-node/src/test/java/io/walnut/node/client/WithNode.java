package io.walnut.node.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.Node;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Gives the tests of a class a node and a client. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class WithNode {
    private Node node;
    String endpoint;
    Walnut walnut;

    @BeforeAll
    void startNode(@TempDir Path directory) throws Exception {
        List<Integer> ports = FreePorts.onLoopback(3);
        Map<String, String> settings = Map.of(
                "node.id", "n1",
                "node.data-dir", directory.toString(),
                "node.bind-host", "127.0.0.1",
                "cluster.id", "test",
                "cluster.peers", "n1=127.0.0.1:%d:%d".formatted(ports.get(0), ports.get(1)),
                "peer.port", ports.get(0).toString(),
                "client.port", ports.get(1).toString(),
                "http.port", ports.get(2).toString(),
                "wal.segment-size", "16MiB");
        node = Node.start(NodeConfig.load(null, Map.of(), settings), failure -> {
            throw new AssertionError(failure);
        });
        endpoint = "127.0.0.1:" + ports.get(1);
        walnut = Walnut.connect(endpoint);
    }

    @AfterAll
    void stopNode() {
        walnut.close();
        node.close();
    }

    static Record record(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    List<String> values(String log) {
        List<String> values = new ArrayList<>();
        try (LogReader reader = walnut.read(log, 0)) {
            reader.forEach(record -> values.add(new String(record.value(), UTF_8)));
        }
        return values;
    }
}
