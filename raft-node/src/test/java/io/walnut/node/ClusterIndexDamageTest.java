package io.walnut.node;

import static io.walnut.node.StorageCluster.assertWhole;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.ReadOptions;
import io.walnut.client.Walnut;
import io.walnut.node.StorageCluster.Hash;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.protocol.admin.v1.HashRequest;
import io.walnut.protocol.admin.v1.StorageReport;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Damage in the index files of a cluster. */
@Tag("full")
class ClusterIndexDamageTest {
    private static final int HEAP_BATCHES = 10;
    private static final List<String> BOTH = List.of("", ".copy");
    private static final List<List<String>> INSTANCES = List.of(List.of(""), List.of(".copy"), BOTH);

    private enum Harm {
        FLIP,
        TRUNCATE,
        DELETE
    }

    @TempDir
    Path directory;

    @SuppressWarnings("NullAway.Init") // by start
    private StorageCluster cluster;

    private Hash hash = new Hash(0, 0, 0);
    private int records;

    /** Returns when every member has at least three files, and a snapshot of them. */
    private void start(int... nodes) throws Exception {
        cluster = new StorageCluster(directory, new Members(nodes.length));
        cluster.heapBatches = HEAP_BATCHES;
        cluster.start(nodes);
        cluster.awaitReady();
        cluster.walnut.createLog("a");
        append(4 * HEAP_BATCHES);
        awaitFlush();
        while (cluster.running().stream().anyMatch(n -> files(n).files().size() < 3)) {
            append(HEAP_BATCHES);
            awaitFlush();
        }
        cluster.snapshot();
        hash = cluster.hash();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private void append(int count) {
        for (int i = 0; i < count; i++) {
            cluster.append("a", records++, 100);
        }
    }

    private void awaitFlush() throws InterruptedException {
        cluster.settle();
        await(
                "the batches are in files",
                () -> cluster.running().stream()
                        .allMatch(n -> cluster.member(n)
                                        .logs()
                                        .pages()
                                        .state()
                                        .batches()
                                        .inHeap()
                                < HEAP_BATCHES));
    }

    private IndexMaintenance files(int n) {
        return cluster.member(n).logs().indexFiles().orElseThrow();
    }

    private int member(boolean leader) {
        return cluster.running().stream()
                .filter(n -> cluster.member(n).isReadyLeader() == leader)
                .findFirst()
                .orElseThrow();
    }

    /** Changes the files in place, which also damages the links in the snapshots. */
    private void harm(int n, String name, List<String> suffixes, Harm harm) throws IOException {
        for (String suffix : suffixes) {
            Path path = cluster.group(n).resolve(LogsState.DIRECTORY).resolve(name + suffix);
            assertThat(path).exists();
            if (harm == Harm.DELETE) {
                Files.delete(path);
                continue;
            }
            try (var file = new RandomAccessFile(path.toFile(), "rw")) {
                if (harm == Harm.TRUNCATE) {
                    file.setLength(file.length() - 1);
                } else {
                    int first = file.read();
                    file.seek(0);
                    file.write(first ^ 1);
                }
            }
        }
    }

    private void scrubAndExpectWhole() throws Exception {
        assertWhole(cluster.scrub());
        for (int n : cluster.running()) {
            for (String name : files(n).files()) {
                Path file = cluster.group(n).resolve(LogsState.DIRECTORY).resolve(name);
                verify(file);
                assertThat(file.resolveSibling(name + ".copy")).hasSameBinaryContentAs(file);
            }
            try (Stream<Path> links = Files.walk(cluster.group(n).resolve("snapshots"))) {
                List<Path> all = links.filter(link -> IndexMaintenance.isFileName(String.valueOf(link.getFileName())))
                        .toList();
                assertThat(all).isNotEmpty();
                for (Path link : all) {
                    verify(link);
                }
            }
        }
        assertThat(cluster.hash()).isEqualTo(hash);
    }

    private static void verify(Path file) throws IOException {
        var _ = SnapshotFile.of(file).verify(file);
    }

    @Test
    @Tag("slow")
    void aLayerOfTheImageIsReplacedByAScrubOrAtAStart() throws Exception {
        start(1, 2, 3);
        for (int i = 0; i < 10; i++) {
            cluster.walnut.createLog("idle-" + i);
        }
        cluster.snapshot();
        int follower = member(false);
        for (List<String> instances : INSTANCES) {
            harm(follower, layer(follower), instances, Harm.FLIP);
            scrubAndExpectWhole();
        }

        for (List<String> instances : INSTANCES) {
            String layer = layer(follower);
            cluster.stop(follower);
            harm(follower, layer, instances, Harm.FLIP);
            cluster.start(follower);
            cluster.settle();
            assertThat(cluster.member(follower).logs().pages().state().logs().size())
                    .isEqualTo(11);
            if (instances.size() == 2) {
                // The member has replayed its whole log, and may have taken a snapshot before it had index files again.
                awaitFlush();
                cluster.walnut.createLog("for-a-new-snapshot");
                cluster.settle();
            }
            cluster.snapshot();
            scrubAndExpectWhole();
        }
    }

    private String layer(int n) throws InterruptedException {
        await("a layer", () -> files(n).files().getLast().endsWith(".logs"));
        return files(n).files().getLast();
    }

    @Test
    void aScrubRepairsEveryKindOfDamageOnRunningMembers() throws Exception {
        start(1, 2, 3);
        for (Harm harm : Harm.values()) {
            for (int n : List.of(member(true), member(false))) {
                for (int i = 0; i < INSTANCES.size(); i++) {
                    harm(n, files(n).files().get(i), INSTANCES.get(i), harm);
                }
            }
            scrubAndExpectWhole();
        }
    }

    @Test
    @Tag("slow")
    void membersStartWithEveryKindOfDamageAndRepairIt() throws Exception {
        start(1, 2, 3);
        for (Harm harm : Harm.values()) {
            for (boolean leader : List.of(false, true)) {
                int n = member(leader);
                List<String> names = files(n).files();
                cluster.stop(n);
                for (int i = 0; i < INSTANCES.size(); i++) {
                    harm(n, names.get(i), INSTANCES.get(i), harm);
                }
                if (harm == Harm.DELETE) { // otherwise the start takes the file from its snapshot
                    try (Stream<Path> links = Files.walk(cluster.group(n).resolve("snapshots"))) {
                        for (Path link : links.filter(path -> path.endsWith(names.get(2)))
                                .toList()) {
                            Files.delete(link);
                        }
                    }
                }
                cluster.start(n);
                cluster.awaitReady();
                scrubAndExpectWhole();
            }
        }
    }

    @Test
    void twoMembersWithDifferentLostFilesHealEachOtherWithoutAScrub() throws Exception {
        start(1, 2, 3);
        String first = files(1).files().getFirst();
        String last = files(2).files().getLast();
        cluster.stop(1, 2, 3);
        harm(1, first, BOTH, Harm.TRUNCATE);
        harm(2, last, BOTH, Harm.TRUNCATE);

        cluster.start(1, 2);
        cluster.awaitReady();

        await(
                "both are rebuilt",
                () -> !files(1).files().contains(first) && !files(2).files().contains(last));
        cluster.start(3);
        cluster.awaitReady();
        assertThat(cluster.hash()).isEqualTo(hash);
    }

    @Test
    void aLeaderWithADamagedFileSendsAGoodSnapshot() throws Exception {
        start(1, 2, 3);
        for (List<String> instances : List.of(List.of(""), BOTH)) {
            RaftGroupNode leader = cluster.member(member(true));
            int follower = member(false);
            cluster.walnut.trim("a", instances.size());
            cluster.settle();
            hash = cluster.hash();
            ((WalRaftLog) leader.division().getRaftLog()).purgeAllBefore(leader.takeSnapshot());
            cluster.stop(follower);
            for (String name : List.of("wal", "snapshots", "spare", LogsState.DIRECTORY)) {
                DurableFiles.deleteTree(cluster.group(follower).resolve(name));
            }
            harm(member(true), files(member(true)).files().get(1), instances, Harm.FLIP);

            cluster.start(follower);

            cluster.awaitReady();
            assertThat(cluster.hash()).isEqualTo(hash);
            assertThat(cluster.member(follower).latestSnapshot()).isPositive();
        }
    }

    @Test
    @Tag("slow")
    void clientsContinueAtOtherMembersWhileAFileIsLost() throws Exception {
        start(1, 2, 3);
        List<String> names = files(1).files();
        cluster.stop(1);
        harm(1, names.getFirst(), BOTH, Harm.FLIP);
        cluster.start(1);
        cluster.awaitReady();
        // A directory in the place of a temporary file keeps the member from repairing anything.
        Path index = cluster.group(1).resolve(LogsState.DIRECTORY);
        Files.createDirectories(index.resolve(names.getFirst() + ".tmp").resolve("obstacle"));
        assertThatThrownBy(() -> cluster.member(1).logs().offsetAt(1, 0)).isInstanceOf(UncheckedIOException.class);
        cluster.walnut.trim("a", 1);
        cluster.settle();

        assertThatThrownBy(() -> cluster.hashAt(1, HashRequest.newBuilder()))
                .hasMessageContaining("cannot read the index file")
                .hasMessageNotContaining("internal error");
        for (boolean leads : List.of(false, true)) {
            await("the leader is in place", () -> {
                for (int n : cluster.running()) {
                    if (cluster.member(n).isReadyLeader() && (n == 1) != leads) {
                        cluster.member(n).transferLeadership(Duration.ofSeconds(5), id -> id.equals("n1") == leads);
                    }
                }
                return cluster.running().stream()
                        .anyMatch(n -> cluster.member(n).isReadyLeader() && (n == 1) == leads);
            });
            try (Walnut client = Walnut.builder()
                    .endpoints(cluster.members.endpoints())
                    .deadline(Duration.ofSeconds(30))
                    .build()) {
                assertThat(client.log("a").offsetAt(Instant.EPOCH)).isEqualTo(1);
                assertThat(client.details("a").bytes()).isPositive();
                assertThat(LogContractTest.values(client.log("a").read(ReadOptions.from(1))))
                        .hasSize(records - 1);
            }
        }
    }

    @Test
    void aSingleNodeReportsALostFileAndCanRebuildItsIndexFromTheLog() throws Exception {
        start(1);
        String name = files(1).files().getFirst();
        cluster.stop(1);
        harm(1, name, BOTH, Harm.FLIP);
        cluster.start(1);
        cluster.awaitReady();

        StorageReport report = cluster.scrub().getFirst();
        assertThat(report.getDamagedPlaces()).isOne();
        assertThat(report.getPlacesList()).anyMatch(place -> !place.getLost());
        assertThat(cluster.member(1).storage().damagedPlaces()).isEqualTo(1);
        assertThatThrownBy(() -> cluster.member(1).snapshots().hold(1))
                .isInstanceOf(WalCorruptException.class)
                .hasMessageContaining("lost an index file");

        cluster.stop(1);
        for (String part : List.of("snapshots", "spare", LogsState.DIRECTORY)) {
            DurableFiles.deleteTree(cluster.group(1).resolve(part));
        }
        cluster.start(1);
        cluster.awaitReady();
        assertThat(cluster.hash()).isEqualTo(hash);
        assertWhole(cluster.scrub());
    }
}
