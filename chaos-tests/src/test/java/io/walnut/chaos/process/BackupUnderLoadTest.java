package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.cluster.ClusterHash;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.Walnut;
import io.walnut.node.net.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Backs up three node processes while they are in use, and restores into two others. */
@Tag("slow")
@ExtendWith(QuickStart.class)
class BackupUnderLoadTest {
    @Test
    void theRestoredClustersEqualTheOriginal(@TempDir Path directory) throws Exception {
        Path backups = directory.resolve("backups");
        long before;
        long index;
        String hash;
        try (LocalCluster cluster = LocalCluster.create(
                        directory.resolve("original"),
                        LocalCluster.Settings.ofNodes(3).with("index.heap-batches", "20"));
                Walnut walnut = started(cluster)) {
            NumberedLoad.fill(walnut, 100);
            try (NumberedLoad load = new NumberedLoad(walnut)) {
                load.awaitMore(100);
                before = load.acknowledged();
                run("backup", "create", backups, "--endpoints", cluster.endpoints());
                load.awaitMore(100);
            }
            hash = ClusterHash.of(walnut).hash();
            index = walnut.status().appliedIndex();
            try (NumberedLoad load = new NumberedLoad(walnut)) {
                load.awaitMore(100);
                run(
                        "backup",
                        "create",
                        backups,
                        "--endpoints",
                        cluster.endpoints(),
                        "--node",
                        walnut.status().leaderId());
            }
            assertThat(ClusterHash.of(walnut).hash()).isNotEqualTo(hash);
        }
        run("backup", "verify", backups);
        String last =
                Collections.max(List.of(backups.resolve("backups").toFile().list()));
        assertThat(backups.resolve("backups", last)).content().contains(".batches");

        String first =
                Collections.min(List.of(backups.resolve("backups").toFile().list()));
        try (LocalCluster cluster = restored(backups, "--backup=" + first, 1);
                Walnut walnut = started(cluster)) {
            assertThat(NumberedLoad.countIn(walnut)).isGreaterThanOrEqualTo(before);
        }
        try (LocalCluster cluster = restored(backups, "--to-index=" + index, 2);
                Walnut walnut = started(cluster)) {
            assertThat(ClusterHash.of(walnut).hash()).isEqualTo(hash);
        }
    }

    static void run(Object... arguments) throws Exception {
        Program.start(Stream.of(arguments).map(String::valueOf).toList())
                .await(Duration.ofMinutes(20))
                .expect(0);
    }

    /** In this process, so that no JVM has to start first. */
    static void snapshot(NodeLayout node) {
        assertThat(WalnutCli.commandLine()
                        .execute("cluster", "snapshot", "--endpoints", node.endpoint(), "--node", node.id()))
                .isZero();
    }

    static Path groupIn(Path data) throws IOException {
        try (Stream<Path> groups = Files.list(data.resolve("raft"))) {
            return groups.findFirst().orElseThrow();
        }
    }

    static Walnut started(LocalCluster cluster) throws Exception {
        cluster.start();
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
        return cluster.client().deadline(LocalCluster.START_TIMEOUT).build();
    }

    static NodeLayout layout(Path cluster, String id) throws IOException {
        List<Integer> ports = FreePorts.onLoopback(3);
        return new NodeLayout(
                id,
                cluster.resolve(id),
                cluster.resolve(id, "data"),
                "127.0.0.1",
                ports.get(0),
                ports.get(1),
                ports.get(2),
                List.of());
    }

    static String peer(NodeLayout node) {
        return node.id() + "=" + node.host() + ":" + node.peerPort() + ":" + node.clientPort();
    }

    private static LocalCluster restored(Path backups, String point, int size) throws Exception {
        Path directory = backups.resolveSibling("restored-" + size);
        List<NodeLayout> nodes = new ArrayList<>();
        for (int n = 1; n <= size; n++) {
            nodes.add(layout(directory, "r" + n));
        }
        Path data = nodes.getFirst().dataDirectory();
        run(
                "restore",
                backups,
                point,
                "--dir",
                data,
                "--peers",
                nodes.stream().map(BackupUnderLoadTest::peer).collect(Collectors.joining(",")));
        String id = groupIn(data).getFileName().toString();
        LocalCluster.create(
                        directory, nodes, LocalCluster.Settings.ofNodes(size).with("cluster.id", id))
                .close();
        return LocalCluster.open(directory, "384m");
    }
}
