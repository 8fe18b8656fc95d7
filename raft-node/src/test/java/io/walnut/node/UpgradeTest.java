package io.walnut.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.Walnut;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens a directory that the first release wrote. Its log "prices" has the values v1 to v19 at their offsets, the first half in a
 * snapshot. Their keys are k0, k1 and k2 in turn, except that v5 has a key of its own.
 */
class UpgradeTest {
    @TempDir
    Path directory = Path.of(".");

    private final List<Integer> ports = FreePorts.onLoopback(3);

    UpgradeTest() throws IOException {}

    @Test
    void recordsOfTheFirstReleaseCanBeCompactedAndLeasedAndSurviveASnapshotInTheNewFormat() throws Exception {
        try (var zip =
                new ZipInputStream(Objects.requireNonNull(getClass().getResourceAsStream("/golden/node-0.1.0.zip")))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                if (entry.isDirectory()) {
                    Files.createDirectories(directory.resolve(entry.getName()));
                } else {
                    Files.copy(zip, directory.resolve(entry.getName()));
                }
            }
        }
        try (Node _ = start();
                Walnut walnut = Walnut.connect("127.0.0.1:" + ports.get(1))) {
            assertThat(values(walnut))
                    .isEqualTo(IntStream.range(1, 20).mapToObj(i -> "v" + i).toList());
            walnut.alter("prices", LogSettings.UNCHANGED.withCompactByKey(true));
            assertThat(walnut.compact("prices").compactedRecords()).isEqualTo(15);
            long index = walnut.leaseCursor("prices", "cache", "worker", Duration.ofHours(1))
                    .epoch();
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            while (walnut.status().snapshotIndex() < index) {
                assertThat(System.nanoTime()).as("deadline for a snapshot").isLessThan(deadline);
                TimeUnit.MILLISECONDS.sleep(50);
            }
        }
        try (Node _ = start();
                Walnut walnut = Walnut.connect("127.0.0.1:" + ports.get(1))) {
            assertThat(values(walnut)).containsExactly("v5", "v17", "v18", "v19");
            assertThatThrownBy(() -> walnut.commitCursor("prices", "cache", 1))
                    .hasMessageContaining("leased by 'worker'");
        }
    }

    private Node start() throws Exception {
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
        return Node.start(NodeConfig.load(null, Map.of(), settings), failure -> {
            throw new AssertionError(failure);
        });
    }

    private static List<String> values(Walnut walnut) {
        List<String> values = new ArrayList<>();
        try (LogReader reader = walnut.read("prices", 1)) {
            reader.forEach(record -> values.add(new String(record.value(), UTF_8)));
        }
        return values;
    }
}
