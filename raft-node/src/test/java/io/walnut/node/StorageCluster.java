package io.walnut.node;

import static io.walnut.testing.Await.await;
import static io.walnut.testing.Await.awaitPresent;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.MethodDescriptor;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.Rot;
import io.walnut.protocol.admin.v1.HashRequest;
import io.walnut.protocol.admin.v1.HashResponse;
import io.walnut.protocol.admin.v1.HashServiceGrpc;
import io.walnut.protocol.admin.v1.StorageReport;
import io.walnut.protocol.admin.v1.StorageRequest;
import io.walnut.protocol.admin.v1.StorageServiceGrpc;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.ratis.server.impl.ElectionPause;

/** Three nodes in this process with small segments, whose files a test can damage. */
final class StorageCluster implements AutoCloseable {
    final Members members;
    final Walnut walnut;
    private final Path directory;

    /** For the nodes that are started from now on. */
    long heapBatches = IndexMaintenance.HEAP_BATCHES;

    Map<String, String> settings = Map.of();

    record Hash(long records, long high, long low) {
        static Hash of(HashResponse answer) {
            return new Hash(answer.getRecords(), answer.getHigh(), answer.getLow());
        }
    }

    StorageCluster(Path directory) throws Exception {
        this(directory, new Members(3));
        start(1, 2, 3);
        awaitReady();
    }

    /** Starts no node yet. */
    StorageCluster(Path directory, Members members) {
        this.directory = directory;
        this.members = members.withRaftOptions(options -> options.withMaxEntryBytes(128 << 10)
                .withSegmentBytes(256 << 10)
                .withSnapshots(new RaftOptions.Snapshots(
                        options.snapshots().everyBytes(), options.snapshots().every(), heapBatches, 0))
                .withElectionTimeout(Duration.ofSeconds(3)));
        this.walnut = members.client().build();
    }

    List<Integer> running() {
        return members.running();
    }

    void start(int... nodes) throws Exception {
        for (int n : nodes) {
            members.start(n, members.config(n, directory, settings));
        }
    }

    void stop(int... nodes) {
        members.stop(nodes);
    }

    /** The long election timeout keeps the leader on a busy machine. Members without one need not wait for it. */
    void awaitReady() {
        await("all are ready", () -> {
            running().stream()
                    .map(this::member)
                    .filter(member -> member.health().missingEntries().isEmpty())
                    .max(Comparator.comparingLong(member -> member.status().lastIndex()))
                    .ifPresent(member -> ElectionPause.standNow(member.division(), Duration.ofMillis(200)));
            return members.areReady();
        });
    }

    /** Returns the hash that all running members must have. They cannot answer during an election or with a damaged record. */
    Hash hash() {
        List<Hash> hashes = awaitPresent("all members have a hash", () -> {
            try {
                HashResponse first = hashAt(running().getFirst(), HashRequest.newBuilder());
                assertThat(first.getNext().getLog())
                        .as("the log at which the answer stops")
                        .isEmpty();
                HashRequest.Builder same = HashRequest.newBuilder().setIndex(first.getIndex());
                // The first member is asked again at the end, in case records were removed meanwhile.
                List<Hash> all = running().reversed().stream()
                        .map(n -> Hash.of(hashAt(n, same)))
                        .toList();
                return all.getLast().equals(Hash.of(first)) ? Optional.of(all) : Optional.empty();
            } catch (WalnutException e) {
                return Optional.empty();
            }
        });
        assertThat(hashes).containsOnly(hashes.getFirst());
        return hashes.getFirst();
    }

    HashResponse hashAt(int n, HashRequest.Builder request) {
        return walnut.admin().callAt(members.endpoint(n), HashServiceGrpc.getHashMethod(), request.build());
    }

    RaftGroupNode member(int n) {
        try {
            Field group = Node.class.getDeclaredField("raft");
            group.setAccessible(true);
            return (RaftGroupNode) group.get(members.node(n));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("a node has no group", e);
        }
    }

    List<StorageReport> scrub() {
        return workAtEach(StorageServiceGrpc.getScrubMethod(), running());
    }

    List<StorageReport> clean() {
        return clean(running());
    }

    List<StorageReport> clean(List<Integer> nodes) {
        return workAtEach(StorageServiceGrpc.getCleanMethod(), nodes);
    }

    /** Starts work at these members, and returns their reports when it is done. The freed bytes are those of this work. */
    private List<StorageReport> workAtEach(MethodDescriptor<StorageRequest, StorageReport> work, List<Integer> nodes) {
        Map<Integer, Long> freedBefore = new TreeMap<>();
        nodes.forEach(n -> freedBefore.put(n, ask(n, work).getFreedBytes()));
        List<StorageReport> reports = new ArrayList<>();
        freedBefore.forEach((n, before) -> {
            StorageReport done = awaitPresent(
                    "the work of n" + n,
                    () -> Optional.of(ask(n, StorageServiceGrpc.getGetStorageMethod()))
                            .filter(report -> !report.getBusy()));
            reports.add(done.toBuilder()
                    .setFreedBytes(done.getFreedBytes() - before)
                    .build());
        });
        return reports;
    }

    private StorageReport ask(int n, MethodDescriptor<StorageRequest, StorageReport> method) {
        return walnut.admin().callAt(members.endpoint(n), method, StorageRequest.getDefaultInstance());
    }

    static void assertWhole(List<StorageReport> reports) {
        assertThat(reports).isNotEmpty().allSatisfy(report -> {
            assertThat(report.getFailure()).isEmpty();
            assertThat(report.getDamagedPlaces()).isZero();
        });
    }

    /** Waits until all members have applied everything, and know that of each other. */
    void settle() {
        await("all have applied everything", () -> {
            List<RaftGroupNode> all = running().stream().map(this::member).toList();
            long last = all.stream()
                    .mapToLong(member -> member.status().lastIndex())
                    .max()
                    .orElseThrow();
            return all.stream()
                    .allMatch(member -> member.reads().appliedIndex() == last
                            && member.division().getCommitInfos().stream()
                                            .filter(info -> info.getCommitIndex() == last)
                                            .count()
                                    >= all.size());
        });
    }

    void snapshot() throws Exception {
        settle();
        for (int n : running()) {
            long _ = member(n).takeSnapshot();
        }
    }

    /** Scrubs, and expects that all members are then whole and have this hash. */
    void assertHeals(Hash hash) throws Exception {
        awaitReady();
        scrub();
        await(
                "no damage",
                () -> running().stream().allMatch(n -> member(n).storage().damagedPlaces() == 0));
        assertThat(hash()).isEqualTo(hash);
    }

    Rot.Spot record(int n, String log, int number) throws IOException {
        return Rot.find(group(n), "<" + log + ":" + number + ">");
    }

    /** Has a member start with nothing but its vote, so that it needs the leader's snapshot or whole log. */
    void restartEmpty(int n) throws Exception {
        stop(n);
        for (String name : List.of("wal", "snapshots", "spare")) {
            DurableFiles.deleteTree(group(n).resolve(name));
        }
        start(n);
    }

    Path group(int n) throws IOException {
        Path raft = directory.resolve("n" + n).resolve("raft");
        return raft.resolve(RaftDirectories.in(raft).getFirst().toString());
    }

    /** Appends a record that begins with {@code <log:number>}. */
    void append(String log, int number, int bytes) {
        walnut.append(
                log, Record.of(("<" + log + ":" + number + ">" + "x".repeat(bytes)).getBytes(StandardCharsets.UTF_8)));
    }

    @Override
    public void close() {
        walnut.close();
        members.close();
    }
}
