package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.LogSettings;
import io.walnut.node.StorageCluster.Hash;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A cluster whose index of batches is in files. */
@Tag("full")
class ClusterIndexTest {
    private static final int HEAP_BATCHES = 10;

    @TempDir
    Path directory;

    private StorageCluster started() throws Exception {
        StorageCluster cluster = new StorageCluster(directory, new Members(3));
        cluster.heapBatches = HEAP_BATCHES;
        cluster.start(1, 2, 3);
        cluster.awaitReady();
        cluster.walnut.createLog("a");
        cluster.walnut.createLog("b");
        return cluster;
    }

    private static void fill(StorageCluster cluster, int from, int to) {
        for (int i = from; i < to; i++) {
            cluster.append(i % 3 == 0 ? "b" : "a", i, 4_000);
        }
    }

    private static LogStateMachine state(StorageCluster cluster, int n) {
        return cluster.member(n).logs().pages().state();
    }

    private static void awaitFiles(StorageCluster cluster) throws InterruptedException {
        cluster.settle();
        await(
                "the batches are in files",
                () -> cluster.running().stream()
                        .allMatch(n -> state(cluster, n).batches().inHeap() < HEAP_BATCHES));
    }

    private static List<Path> indexFiles(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            return files.filter(file ->
                            IndexMaintenance.isFileName(file.getFileName().toString()))
                    .toList();
        }
    }

    @Test
    void filesSurviveRestartsAndTransfers() throws Exception {
        try (StorageCluster cluster = started()) {
            fill(cluster, 0, 150);
            awaitFiles(cluster);
            cluster.snapshot();
            fill(cluster, 150, 170);
            Hash hash = cluster.hash();
            assertThat(indexFiles(cluster.group(1).resolve("snapshots"))).isNotEmpty();

            cluster.stop(1, 2, 3);
            DurableFiles.deleteTree(cluster.group(2).resolve(LogsState.DIRECTORY)); // its snapshot has links
            cluster.start(1, 2, 3);
            cluster.awaitReady();
            assertThat(cluster.hash()).isEqualTo(hash);

            cluster.walnut.trim("a", 50);
            cluster.walnut.trim("b", 25);
            cluster.settle();
            for (int n : cluster.running()) {
                RaftGroupNode member = cluster.member(n);
                ((WalRaftLog) member.division().getRaftLog()).purgeAllBefore(member.takeSnapshot());
            }
            hash = cluster.hash();
            cluster.restartEmpty(3);
            cluster.awaitReady();
            assertThat(cluster.hash()).isEqualTo(hash);
            assertThat(indexFiles(cluster.group(3).resolve("snapshots")))
                    .as("it has taken no snapshot of its own")
                    .isNotEmpty();
        }
    }

    @Test
    void retentionBySizeTrimsBatchesThatAreInFilesAndDeletesTheFiles() throws Exception {
        try (StorageCluster cluster = started()) {
            fill(cluster, 0, 90);
            awaitFiles(cluster);
            cluster.snapshot();
            assertThat(cluster.member(2).status().snapshotIndex()).isGreaterThan(4 * HEAP_BATCHES);
            long bytes = cluster.walnut.details("a").bytes();

            cluster.walnut.alter("a", LogSettings.UNCHANGED.withMaxBytes(bytes / 2 + 2_000));

            await("the log is trimmed", () -> cluster.walnut.describe("a").startOffset() > 0);
            assertThat(cluster.walnut.describe("a").startOffset()).isEqualTo(30);
            assertThat(cluster.walnut.details("a").bytes()).isBetween(bytes / 2 - 2_000, bytes / 2 + 2_000);

            cluster.walnut.delete("a");
            cluster.walnut.delete("b");
            cluster.walnut.listDeleted("").forEach(cluster.walnut::purge);
            for (int n : cluster.running()) {
                Path index = cluster.group(n).resolve(LogsState.DIRECTORY);
                await("the files are deleted", () -> index.toFile().list().length == 0);
            }
        }
    }
}
