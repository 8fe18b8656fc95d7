package io.walnut.node.raft.clean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.Rot;
import io.walnut.node.raft.UnsyncedWal;
import io.walnut.wal.Batch;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SegmentJoinerTest {
    private static final int SNAPSHOTS_A_DAY = 144;
    private static final long SEGMENT_BYTES = 64 << 20;
    private static final int ENTRY_BYTES = 200;

    @TempDir
    Path directory;

    private UnsyncedWal log;
    private SegmentJoiner joiner;
    private long copiedEntries;

    @BeforeEach
    void open() throws IOException {
        log = new UnsyncedWal(directory, 64 << 10); // a new file is prepared at this size, so it is kept small
        joiner = new SegmentJoiner(log.wal, log.damage, SEGMENT_BYTES, _ -> copiedEntries++);
    }

    @AfterEach
    void close() throws IOException {
        log.close();
    }

    private static ByteBuffer entry(long lsn) {
        return ByteBuffer.allocate(ENTRY_BYTES).put(0, ("<" + lsn + ">").getBytes(StandardCharsets.UTF_8));
    }

    private void seal(int segments, int entriesEach) throws IOException {
        for (int i = 0; i < segments; i++) {
            for (int j = 0; j < entriesEach; j++) {
                long lsn = log.wal.endLsn();
                log.wal.append(Batch.of(lsn + 1, entry(lsn)));
            }
            log.wal.roll();
        }
    }

    private void joinAll() throws IOException {
        long end = log.wal.endLsn();
        for (List<LsnRange> plan = joiner.plan(end, end); !plan.isEmpty(); plan = joiner.plan(end, end)) {
            for (LsnRange run : plan) {
                assertThat(join(run)).isTrue();
            }
        }
    }

    private void assertHas(long from, long to) throws IOException {
        for (long lsn = from; lsn < to; lsn++) {
            assertThat(log.wal.read(lsn)).isEqualTo(new WalRecord(lsn, lsn + 1, entry(lsn)));
        }
    }

    /** Between two snapshots, the cluster writes one to four entries. Each snapshot seals a segment. */
    private void simulate(int days, int mostFiles, int mostCopies) throws IOException {
        Random random = new Random(1);
        int peak = 0;
        for (int snapshot = 0; snapshot < days * SNAPSHOTS_A_DAY; snapshot++) {
            seal(1, random.nextInt(1, 5));
            peak = Math.max(peak, log.parts().size());
            joinAll();
        }
        long entries = log.wal.endLsn();
        log.reopen();
        System.out.printf(
                "%d days, %d snapshots, %d entries: %d segment files at the end and at most %d, at most %d open files,"
                        + " %.1f copies of an entry on average%n",
                days,
                days * SNAPSHOTS_A_DAY,
                entries,
                Rot.files(directory.resolve("wal"), ".seg").size(),
                peak,
                log.mostOpenFiles.get(),
                (double) copiedEntries / entries);
        assertThat(peak).isLessThan(mostFiles);
        assertThat(log.mostOpenFiles.get()).isLessThan(mostFiles);
        assertThat(copiedEntries).isLessThan(mostCopies * entries);
        assertThat(log.parts()).noneMatch(Part::hasGaps);
        assertHas(0, entries);
    }

    @Test
    void threeDaysOfAQuietClusterLeaveFewFiles() throws IOException {
        simulate(3, 60, 2);
    }

    @Test
    @Tag("slow")
    void threeYearsOfAQuietClusterLeaveFewFiles() throws IOException {
        simulate(3 * 365, 150, 4);
    }

    @Test
    void aBacklogIsJoinedInRunsOfBoundedLengthAndOnlyUpToTheCommittedEntries() throws IOException {
        seal(300, 1);
        assertThat(joiner.plan(290, 0)).containsExactly(new LsnRange(0, 256), new LsnRange(256, 290));
    }

    @Test
    void smallSegmentsInFrontOfALargeOneAreJoinedWithoutIt() throws IOException {
        seal(8, 1);
        SegmentJoiner small = new SegmentJoiner(log.wal, log.damage, 224 << 10, _ -> {});
        assertThat(small.plan(8, 0)).isEmpty();
        for (int i = 0; i < 7; i++) {
            log.wal.append(Batch.of(1, ByteBuffer.allocate(7_500)));
        }
        log.wal.roll();
        assertThat(small.plan(15, 0)).containsExactly(new LsnRange(0, 8));
    }

    @Test
    void gapsStayGapsAndApartFromEntriesThatFollowersMayNeed() throws IOException {
        seal(20, 2);
        log.rewrite(new LsnRange(2, 4), lsn -> lsn == 3);
        assertThat(joiner.plan(40, 4)).containsExactly(new LsnRange(4, 40));
        assertThat(joiner.plan(40, 37)).containsExactly(new LsnRange(0, 36));

        assertThat(join(new LsnRange(0, 36))).isTrue();
        assertThatThrownBy(() -> log.wal.read(2)).isInstanceOf(WalGapException.class);
        assertHas(0, 2);
        assertHas(3, 40);
    }

    @Test
    void aDamagedSegmentIsReportedAndLeftForTheRepair() throws IOException {
        seal(20, 1);
        Rot.find(directory, "<2>").flip();
        assertThatThrownBy(this::joinAll).isInstanceOf(WalCorruptException.class);
        assertThat(log.damage.firstFrom(0)).isEqualTo(2);

        joinAll();
        assertThat(log.parts()).hasSize(4);
        assertHas(3, 20);
    }

    private boolean join(LsnRange run) throws IOException {
        return log.wal
                .sealedFiles()
                .pack(run, from -> joiner.firstEntry(from, run.to()))
                .isPresent();
    }
}
