package io.walnut.node;

import io.walnut.client.Walnut;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/** A node on a directory that an earlier release wrote, so that its upgrade is not finalized. */
public final class GoldenNode {
    private final Path directory;
    private final List<Integer> ports = FreePorts.onLoopback(3);

    public GoldenNode(Path directory) throws IOException {
        this(directory, "0.1.0");
    }

    /** @param release 0.1.0, or 0.5.0, whose directory has no logs */
    public GoldenNode(Path directory, String release) throws IOException {
        this.directory = directory;
        try (var zip = new ZipInputStream(
                Objects.requireNonNull(GoldenNode.class.getResourceAsStream("/golden/node-" + release + ".zip")))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                if (entry.isDirectory()) {
                    Files.createDirectories(directory.resolve(entry.getName()));
                } else {
                    Files.copy(zip, directory.resolve(entry.getName()));
                }
            }
        }
    }

    public Node start(Map<String, String> environment) throws Exception {
        Map<String, String> settings = Map.of(
                "node.id",
                "n1",
                "node.data-dir",
                directory.toString(),
                "node.bind-host",
                "127.0.0.1",
                "cluster.id",
                "test",
                "cluster.peers",
                "n1=127.0.0.1:%d:%d".formatted(ports.get(0), ports.get(1)),
                "client.port",
                ports.get(1).toString(),
                "http.port",
                ports.get(2).toString(),
                "wal.segment-size",
                "16MiB",
                "snapshot.every",
                "1s");
        return Node.start(NodeConfig.load(null, environment, settings), failure -> {
            throw new AssertionError(failure);
        });
    }

    public Walnut.Builder client() {
        return Walnut.builder().endpoints("127.0.0.1:" + ports.get(1));
    }
}
