package io.walnut.node.raft.clean;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.UnsyncedWal;
import io.walnut.wal.LsnRange;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Ten segments, each with one small entry of the log "quiet" and then a hundred of the log "busy". */
class SegmentUsageTest {
    private static final int SEGMENTS = 10;
    private static final int BUSY = 100;

    @TempDir
    Path directory;

    private UnsyncedWal log;
    private SegmentUsage usage;

    @BeforeEach
    void fill() throws IOException {
        log = new UnsyncedWal(directory, 1 << 20);
        log.create("quiet", "busy");
        for (int segment = 0; segment < SEGMENTS; segment++) {
            log.append(1, 10);
            for (int i = 0; i < BUSY; i++) {
                log.append(2, 2_000);
            }
            log.wal.roll();
        }
        usage = SegmentUsage.of(log.wal, log.state, log.damage, new CleanedSegments(log.wal, directory));
    }

    @AfterEach
    void close() throws IOException {
        log.close();
    }

    /** Returns the number of entries that were looked at. */
    private long measure() throws IOException {
        long before = usage.measuredBatches();
        assertThat(usage.measure(log.wal.endLsn())).isFalse();
        return usage.measuredBatches() - before;
    }

    private List<LsnRange> mostlyDead() {
        return usage.before(log.wal.endLsn()).stream()
                .filter(SegmentUsage.Measured::isWorthCleaning)
                .map(segment -> segment.part().lsns())
                .toList();
    }

    @Test
    void onlySegmentsInWhichMuchHasDiedAreMeasuredAgain() throws IOException {
        assertThat(measure()).isEqualTo(SEGMENTS * (BUSY + 1));
        assertThat(measure()).isZero();

        log.apply(new Command.Trim("busy", 2, 3));
        assertThat(measure()).isZero();
        assertThat(mostlyDead()).isEmpty();

        log.apply(new Command.Trim("busy", 2, BUSY + 80));
        assertThat(measure()).isEqualTo(1 + 1 + 20);
        assertThat(mostlyDead())
                .containsExactly(log.parts().get(0).lsns(), log.parts().get(1).lsns());
        assertThat(measure()).isZero();
    }

    @Test
    void whatDiedBeforeARestartIsFound() throws IOException {
        log.apply(new Command.Delete("busy", 2));
        usage = SegmentUsage.of(log.wal, log.state, log.damage, new CleanedSegments(log.wal, directory));
        assertThat(measure()).isEqualTo(SEGMENTS);
        assertThat(mostlyDead()).hasSize(SEGMENTS);
    }

    @Test
    void aSegmentOfEntriesThatNeverHadABatchIsFound() throws IOException {
        long _ = measure();
        for (int i = 0; i < 250; i++) {
            log.apply(new Command.CommitCursor("busy", 2, "reader".repeat(20), i));
        }
        log.wal.roll();
        assertThat(measure()).isZero();
        assertThat(mostlyDead()).containsExactly(log.parts().getLast().lsns());
    }

    @Test
    void aSurveyMeasuresEverythingAgain() throws IOException {
        long all = measure();
        usage.outdate();
        assertThat(measure()).isEqualTo(all);
    }
}
