package io.walnut.wal.logs.gaps;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** When a log is due to be compacted by key. */
class CompactionScheduleTest {
    /** Returns how long after a compaction the next one is due, checking every five seconds as the leader does. */
    private static Duration pause(long kept, long added, long expiresMs) {
        Compaction last = new Compaction(OffsetRanges.NONE, kept, 0, expiresMs);
        long nowMs = 0;
        while (!last.isDue(0, kept + added, nowMs) && nowMs < Duration.ofDays(7).toMillis()) {
            nowMs += 5_000;
        }
        return Duration.ofMillis(nowMs);
    }

    @Test
    void oneNewRecordWaitsLongerTheLargerTheLogIsButAtMostADay() {
        assertThat(pause(10_000, 1, Compaction.NEVER)).hasMinutes(1);
        assertThat(pause(1_000_000, 1, Compaction.NEVER)).hasMinutes(100);
        assertThat(pause(1_000_000_000, 1, Compaction.NEVER)).hasDays(1);
    }

    @Test
    void aLogThatHasDoubledDoesNotWaitAndAnUnchangedOneIsLeftAlone() {
        assertThat(pause(1_000_000, 1_000_000, Compaction.NEVER)).isZero();
        assertThat(pause(1_000_000, 0, Compaction.NEVER)).hasDays(7);
    }

    @Test
    void anExpiredRecordWaitsOnlyInALargeLog() {
        assertThat(pause(10_000, 0, 5_000)).hasSeconds(5);
        assertThat(pause(1_000_000, 0, 5_000)).hasMinutes(100);
        assertThat(pause(1_000_000_000, 0, 5_000)).hasDays(1);
    }
}
