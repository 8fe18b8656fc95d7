package io.walnut.node;

import static io.walnut.node.StorageCluster.assertWhole;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.ClusterStatus;
import io.walnut.client.LogAppend;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.StorageCluster.Hash;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.Rot;
import io.walnut.node.raft.repair.StorageMaintenance;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class CleanerTest {
    private static final int BUSY_BYTES = 100_000;

    @TempDir
    Path directory;

    private static void fill(StorageCluster cluster, int from, int to) {
        for (int i = from; i < to; i++) {
            if (i % 10 == 0) {
                cluster.append("quiet", i, 100);
            }
            cluster.append("busy", i, BUSY_BYTES);
        }
    }

    private StorageCluster filled() throws Exception {
        StorageCluster cluster = new StorageCluster(directory);
        cluster.walnut.createLog("quiet");
        cluster.walnut.createLog("busy");
        fill(cluster, 0, 60);
        cluster.snapshot();
        return cluster;
    }

    @Test
    void aQuietLogKeepsItsRecordsAndNotTheSegmentsAroundThem() throws Exception {
        try (StorageCluster cluster = filled()) {
            assertThat(cluster.clean())
                    .allSatisfy(report -> assertThat(report.getFreedBytes()).isLessThan(BUSY_BYTES));
            cluster.walnut.trim("busy", 59);
            Hash hash = cluster.hash();
            cluster.settle();

            assertWhole(cluster.clean());
            for (int n = 1; n <= 3; n++) {
                assertThat(bytes(cluster.group(n)))
                        .as("with the active and the prepared segment")
                        .isLessThan(22L * BUSY_BYTES);
            }
            assertThat(cluster.hash()).isEqualTo(hash);

            cluster.stop(1, 2, 3);
            cluster.record(1, "quiet", 20).flip();
            cluster.record(2, "quiet", 30).flip();
            cluster.start(1, 2, 3);
            cluster.restartEmpty(3); // the snapshot that it needs is cleaned, and damaged at first
            cluster.assertHeals(hash);
        }
    }

    @Test
    void singleAppendsLoseTheirPaddingAndAFollowerStillGetsThem() throws Exception {
        try (StorageCluster cluster = new StorageCluster(directory)) {
            cluster.walnut.createLog("quiet");
            cluster.settle();
            cluster.stop(3);
            cluster.awaitReady();
            for (int i = 0; i < 500; i++) {
                cluster.walnut.append("quiet", Record.of(new byte[100]));
            }
            cluster.snapshot();
            Hash hash = cluster.hash();

            assertWhole(cluster.clean());
            ClusterStatus.Contents contents =
                    cluster.walnut.status().disk().orElseThrow().contents();
            assertThat(contents.paddingBytes() + contents.deadBytes())
                    .as("of a small last segment")
                    .isLessThan(20_000);
            assertThat(contents.liveBytes()).isBetween(500 * 100L, 500 * 250L + 2 * 8_192);
            assertThat(contents.largestLogs()).containsExactly(new ClusterStatus.LogSize("quiet", 500 * 104));

            cluster.stop(1, 2);
            cluster.start(1, 2, 3);
            cluster.awaitReady();
            assertThat(cluster.hash()).isEqualTo(hash);
            assertThat(Rot.files(cluster.group(3).resolve("snapshots"), ""))
                    .as("it needed no snapshot")
                    .isEmpty();
        }
    }

    @Test
    void aLiveRecordDoesNotKeepItsEntryAndMembersThatCleanedDifferentlyRepairEachOther() throws Exception {
        try (StorageCluster cluster = new StorageCluster(directory)) {
            cluster.walnut.createLog("quiet");
            cluster.walnut.createLog("busy");
            for (int i = 0; i < 20; i++) {
                cluster.walnut.appendAll(List.of(
                        LogAppend.to("busy", Record.of(new byte[BUSY_BYTES])),
                        LogAppend.to("quiet", Record.of(("<quiet:" + i + ">").getBytes(StandardCharsets.UTF_8)))));
            }
            cluster.snapshot();
            cluster.walnut.trim("busy", 20);
            Hash hash = cluster.hash();
            cluster.settle();

            StorageMaintenance first = cluster.member(1).storage();
            first.clean();
            await("n1 has cleaned", () -> !first.progress().busy());
            assertThat(first.progress().freedBytes()).isGreaterThan(20L * BUSY_BYTES);

            cluster.stop(1, 2, 3);
            cluster.record(2, "quiet", 7).flip();
            cluster.record(3, "quiet", 7).flip();
            cluster.start(1, 2, 3);
            cluster.assertHeals(hash);

            cluster.record(1, "quiet", 12).flip();
            cluster.assertHeals(hash);
        }
    }

    @Test
    void smallSegmentsAreJoinedAndAFollowerStillGetsTheirEntries() throws Exception {
        try (StorageCluster cluster = new StorageCluster(directory)) {
            cluster.walnut.createLog("quiet");
            cluster.settle();
            cluster.stop(3);
            cluster.awaitReady();
            for (int i = 0; i < 42; i++) {
                cluster.append("quiet", i, 100);
                cluster.snapshot();
            }
            Hash hash = cluster.hash();

            cluster.clean();
            for (int n = 1; n <= 2; n++) {
                assertThat(Rot.files(cluster.group(n).resolve("wal"), ".seg")).hasSizeLessThan(30);
            }
            cluster.stop(1, 2);
            cluster.start(1, 2, 3);
            cluster.awaitReady();
            assertThat(cluster.hash()).isEqualTo(hash);
            assertThat(Rot.files(cluster.group(3).resolve("snapshots"), ""))
                    .as("it needed no snapshot")
                    .isEmpty();
        }
    }

    @Test
    @Tag("slow")
    void entriesThatAFollowerLacksAreSparedAndASnapshotReplacesThoseThatItLoses() throws Exception {
        try (StorageCluster cluster = filled()) {
            fill(cluster, 60, 80);
            cluster.settle();
            cluster.stop(3);
            fill(cluster, 80, 100);
            cluster.walnut.trim("busy", 100);
            cluster.settle();
            cluster.clean();
            assertThat(cluster.record(1, "busy", 80).file()).exists();
            assertThatThrownBy(() -> cluster.record(1, "busy", 62)).hasMessageContaining("does not have");
            Hash hash = cluster.hash();

            cluster.record(3, "busy", 62).flip();
            cluster.start(3);
            cluster.assertHeals(hash);
        }
    }

    @Test
    @Tag("slow")
    void theCleanerRunsByItself() throws Exception {
        try (StorageCluster cluster = filled()) {
            cluster.walnut.delete("busy");
            cluster.walnut.listDeleted("busy").forEach(cluster.walnut::purge);
            long begin = System.nanoTime();
            await("half of the cleaner's minute", () -> System.nanoTime() - begin > TimeUnit.SECONDS.toNanos(30));
            await("space is freed", () -> cluster.member(1).storage().progress().freedBytes() > 50L * BUSY_BYTES);
        }
    }

    @Test
    @Tag("slow")
    void anEmbeddedNodeJoinsItsSmallSegmentsByItself() throws Exception {
        AtomicInteger records = new AtomicInteger();
        try (Walnut walnut = EmbeddedWalnut.open(directory, Map.of("snapshot.every", "1s"), Walnut.builder())) {
            walnut.createLog("quiet");
            Path raft = directory.resolve("raft");
            Path wal =
                    raft.resolve(RaftDirectories.in(raft).getFirst().toString()).resolve("wal");
            int most = 0;
            for (int files = segments(wal); files > most - 10; files = segments(wal)) {
                assertThat(files).as("segments without a join").isLessThan(200);
                most = Math.max(most, files);
                int before = files;
                await("a snapshot has begun another segment", () -> {
                    walnut.append("quiet", Record.of(new byte[100]));
                    records.incrementAndGet();
                    return segments(wal) != before;
                });
            }
        }
        try (Walnut walnut = EmbeddedWalnut.open(directory)) {
            assertThat(LogContractTest.values(walnut.read("quiet", 0))).hasSize(records.get());
        }
    }

    private static int segments(Path wal) {
        try {
            return Rot.files(wal, ".seg").size();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Counts each file once, whether the WAL or a snapshot links to it. */
    private static long bytes(Path group) throws IOException {
        List<Path> directories = new ArrayList<>(Rot.files(group.resolve("snapshots"), ""));
        directories.add(group.resolve("wal"));
        Map<Object, Long> sizes = new HashMap<>();
        for (Path directory : directories) {
            for (Path file : Rot.files(directory, ".seg")) {
                sizes.put(Files.getAttribute(file, "fileKey"), Files.size(file));
            }
        }
        return sizes.values().stream().mapToLong(size -> size).sum();
    }
}
