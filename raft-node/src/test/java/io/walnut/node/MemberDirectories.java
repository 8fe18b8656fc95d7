package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;

/**
 * Data directories of three members, as they would be after a crash at different points of one history. The history turns on record
 * {@value #RECORD} of the log {@value #LOG}: it is acknowledged, and its leader ends before it has told anyone that it is committed.
 */
final class MemberDirectories {
    static final String LOG = "a";
    /** The record before {@link #RECORD}, in the same file. */
    static final int NEIGHBOUR = 2;

    static final int RECORD = 3;
    /** How many records the log has after the later term. */
    static final int ALL_RECORDS = 8;

    static final int RECORD_BYTES = 100;
    private static final int STALE_NUMBER = 9;

    /** How far a member got. */
    enum Stage {
        /** It has a new disk. Only n3. */
        EMPTY,
        /** It has a record that was never committed at the record's index, from an earlier leader. Only n3. */
        STALE,
        /** Its log ends before the record. */
        MISSING,
        /** Its log ends with the record, and it does not know that the record is committed. */
        STORED,
        /** It also has the leader's mark, which says that the record is committed. */
        COMMITTED,
        /** It took part in the next term, which begins right after the record. Only n1 and n2. */
        AHEAD,
        /** It also has a snapshot of that term. Only n1 and n2. */
        SNAPSHOT;

        boolean hasRecord() {
            return compareTo(STORED) >= 0;
        }
    }

    final Members members = new Members(3);
    private final Path root;

    MemberDirectories(Path root) throws Exception {
        this.root = root;
        try (StorageCluster cluster = new StorageCluster(root.resolve("live"), members)) {
            writeStaleRecords(cluster);
        }
        // With a new client, because the log has lost the last batch of the first one.
        try (StorageCluster cluster = new StorageCluster(root.resolve("live"), members)) {
            writeRecord(cluster);
            writeLaterTerm(cluster);
        }
    }

    /** Copies a member's directory into that of a cluster. */
    void copyTo(Path cluster, int n, Stage stage) throws IOException {
        if (stage != Stage.EMPTY) {
            copy(saved(n, stage), cluster.resolve("n" + n));
        }
    }

    private void writeStaleRecords(StorageCluster cluster) throws Exception {
        cluster.start(1, 2, 3);
        cluster.awaitReady();
        cluster.walnut.createLog(LOG);
        for (int i = 0; i < NEIGHBOUR; i++) {
            cluster.append(LOG, i, RECORD_BYTES);
        }
        cluster.append(LOG, STALE_NUMBER, RECORD_BYTES);
        stopInOneTerm(cluster);
        long first = indexOf(live(3), STALE_NUMBER);
        save(3, Stage.STALE);
        cut(saved(3, Stage.STALE), first);
        repeatLast(saved(3, Stage.STALE), 6);
        for (int n = 1; n <= 3; n++) {
            cut(live(n), first - 1);
        }
    }

    private void writeRecord(StorageCluster cluster) throws Exception {
        cluster.start(1, 2, 3);
        cluster.awaitReady();
        cluster.append(LOG, NEIGHBOUR, RECORD_BYTES);
        cluster.append(LOG, RECORD, RECORD_BYTES);
        long index = cluster.running().stream()
                .mapToLong(n -> cluster.member(n).reads().appliedIndex())
                .max()
                .orElseThrow();
        await("a mark after the record", () -> endsWithMark(cluster, index));
        stopInOneTerm(cluster);
        long record = indexOf(live(1), RECORD);
        for (int n = 1; n <= 3; n++) {
            save(n, Stage.COMMITTED);
            cut(saved(n, Stage.COMMITTED), record + 1);
            save(n, Stage.MISSING);
            cut(saved(n, Stage.MISSING), record - 1);
            cut(live(n), record);
            save(n, Stage.STORED);
        }
        try (Wal stale = open(saved(3, Stage.STALE))) {
            assertThat(text(stale, record)).contains(tag(STALE_NUMBER));
        }
    }

    private void writeLaterTerm(StorageCluster cluster) throws Exception {
        cluster.start(1, 2);
        cluster.awaitReady();
        for (int i = RECORD + 1; i < ALL_RECORDS; i++) {
            cluster.append(LOG, i, RECORD_BYTES);
        }
        await("a mark at the end", () -> endsWithMark(cluster, 0));
        cluster.snapshot();
        stopInOneTerm(cluster);
        for (int n = 1; n <= 2; n++) {
            save(n, Stage.SNAPSHOT);
            DurableFiles.deleteTree(group(live(n)).resolve("snapshots"));
            DurableFiles.deleteTree(group(live(n)).resolve("spare"));
            save(n, Stage.AHEAD);
        }
    }

    private static boolean endsWithMark(StorageCluster cluster, long leastIndex) {
        return cluster.running().stream().allMatch(n -> {
            var log = cluster.member(n).division().getRaftLog();
            long last = log.getNextIndex() - 1;
            return last >= leastIndex
                    && log.getEntries(last, last + 1)[0].getLogEntryBodyCase() == LogEntryBodyCase.METADATAENTRY;
        });
    }

    /** Stops the leader last, so that it does not hand over. */
    private static void stopInOneTerm(StorageCluster cluster) throws InterruptedException {
        cluster.settle();
        cluster.stop(cluster.running().stream()
                .filter(n -> !cluster.member(n).division().getInfo().isLeader())
                .mapToInt(n -> n)
                .toArray());
        cluster.stop(cluster.running().stream().mapToInt(n -> n).toArray());
    }

    /** Has the log end with an entry, and the member know of no commit except from the marks in it. */
    private static void cut(Path node, long lastIndex) throws IOException {
        try (Wal wal = open(node)) {
            wal.truncateAfter(lastIndex);
        }
        Files.deleteIfExists(group(node).resolve("promised"));
    }

    /** Appends the last entry again, without the marks that a leader would write in between. */
    private static void repeatLast(Path node, int times) throws IOException {
        try (Wal wal = open(node)) {
            var entry = EntryBytes.decode(wal.read(wal.endLsn() - 1).payload());
            for (int i = 0; i < times; i++) {
                byte[] bytes = entry.toBuilder().setIndex(wal.endLsn()).build().toByteArray();
                wal.append(Batch.of(EntryTag.of(entry), ByteBuffer.wrap(bytes)));
            }
        }
    }

    private static long indexOf(Path node, int number) throws IOException {
        try (Wal wal = open(node)) {
            long index = wal.startLsn();
            while (!text(wal, index).contains(tag(number))) {
                index++;
            }
            return index;
        }
    }

    private static String text(Wal wal, long index) throws IOException {
        return StandardCharsets.ISO_8859_1.decode(wal.read(index).payload()).toString();
    }

    static String tag(int number) {
        return "<" + LOG + ":" + number + ">";
    }

    private static Wal open(Path node) throws IOException {
        return Wal.open(
                group(node).resolve("wal"),
                WalOptions.defaults().withMaxBatchBytes(128 << 10).withSegmentBytes(256 << 10));
    }

    private static Path group(Path node) throws IOException {
        Path raft = node.resolve("raft");
        return raft.resolve(RaftDirectories.in(raft).getFirst().toString());
    }

    private Path live(int n) {
        return root.resolve("live").resolve("n" + n);
    }

    private Path saved(int n, Stage stage) {
        return root.resolve(stage + "-n" + n);
    }

    private void save(int n, Stage stage) throws IOException {
        copy(live(n), saved(n, stage));
    }

    /** Keeps hard links, so that damage in a segment is also in the snapshots that have it. */
    private static void copy(Path from, Path to) throws IOException {
        Map<Object, Path> copies = new HashMap<>();
        List<Path> paths;
        try (Stream<Path> tree = Files.walk(from)) {
            paths = tree.toList();
        }
        for (Path path : paths) {
            Path target = to.resolve(from.relativize(path));
            Path earlierCopy = copies.putIfAbsent(
                    Files.readAttributes(path, BasicFileAttributes.class).fileKey(), target);
            if (earlierCopy == null) {
                Files.copy(path, target);
            } else {
                Files.createLink(target, earlierCopy);
            }
        }
    }
}
