package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CommitTimesTest {
    private static final long SECOND = 1_000_000_000L;
    private final CommitTimes times = new CommitTimes();

    @Test
    void theLagIsTheAgeOfTheFirstMissingEntryAndIdleTimeDoesNotCount() {
        times.record(0, 10);
        times.record(500 * SECOND, 10);
        assertThat(times.lag(500 * SECOND, 10)).isZero();

        times.record(501 * SECOND, 12);
        times.record(502 * SECOND, 20);
        assertThat(times.lag(505 * SECOND, 10)).hasSeconds(4);
        assertThat(times.lag(505 * SECOND, 12)).hasSeconds(3);
        assertThat(times.lag(505 * SECOND, -1)).hasSeconds(505);
    }

    @Test
    void daysOfCommitsTakeFewSamplesAndStayWithinOnePercent() {
        long end = 500_000;
        for (long second = 0; second <= end; second++) {
            times.record(second * SECOND, second);
        }

        assertThat(times.size()).isLessThan(2_000);
        for (long age = 1; age < end; age *= 3) {
            assertThat(times.lag(end * SECOND, end - age - 1).toSeconds()).isBetween(age, age + age / 100);
        }
    }
}
