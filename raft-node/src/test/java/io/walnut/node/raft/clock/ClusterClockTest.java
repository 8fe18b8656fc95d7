package io.walnut.node.raft.clock;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.clock.ClusterClock.Report;
import io.walnut.node.raft.clock.ClusterClock.Survey;
import io.walnut.node.raft.clock.ClusterClock.Time;
import io.walnut.node.raft.clock.ClusterClock.Voter;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ClusterClockTest {
    private static final long YEAR = 365 * 86_400_000L;

    private long now = 1_800_000_000_000L;
    private long nanos;
    private long ownErrorMs;
    private long stateTimeMs = now - 60_000;
    private int asked;
    private @Nullable Survey survey;
    private final ClusterClock clock = new ClusterClock(
            new ClusterClock.Source() {
                @Override
                public @Nullable Survey survey() {
                    return survey;
                }

                @Override
                public long stateTimeMs() {
                    return stateTimeMs;
                }
            },
            () -> Instant.ofEpochMilli(now + ownErrorMs),
            () -> nanos,
            LockSupport::parkNanos);

    @Test
    void onlyALeaderHasATimeAndASingleVoterUsesItsOwn() {
        assertThat(clock.await()).isEmpty();
        voters();
        assertThat(clock.await()).hasValue(agreed(now));
    }

    @Test
    void theOwnClockCountsAsSoonAsAMajorityIsCloseToIt() {
        voters(reports(4_000), silent());
        assertThat(clock.now()).hasValue(agreed(now));
    }

    @Test
    void aNewLeaderHasNoTimeUntilItHasHeardWhoIsRight() {
        ownErrorMs = YEAR;
        voters(silent(), silent());
        assertThat(clock.now()).isEmpty();
        assertThat(asked).isEqualTo(2);

        voters(reports(0), silent());
        assertThat(clock.now()).isEmpty();

        voters(reports(0), reports(0));
        assertThat(clock.now()).hasValue(agreed(now));
        pass(50);
        assertThat(clock.now()).hasValue(agreed(now));
        pass(5_000);
        assertThat(clock.now()).hasValue(agreed(now));
    }

    @Test
    void aWrongFollowerIsOutvoted() {
        voters(reports(YEAR), reports(0));
        assertThat(clock.now()).hasValue(agreed(now));
    }

    @Test
    void aJumpBetweenTwoReportsDoesNotGetThrough() {
        voters(reports(0), reports(0));
        assertThat(clock.now()).hasValue(agreed(now));

        pass(1);
        ownErrorMs = YEAR;
        assertThat(clock.now()).isEmpty();

        voters(reports(0), reports(0));
        assertThat(clock.now()).hasValue(agreed(now));
    }

    @Test
    void reportsFromBeforeASuspensionDoNotCount() {
        voters(reports(0), reports(0));
        assertThat(clock.now()).hasValue(agreed(now));

        pass(1);
        now += 8 * 3_600_000;
        assertThat(clock.now()).isEmpty();

        voters(reports(0), silent());
        assertThat(clock.now()).hasValue(agreed(now));
    }

    @Test
    void aSlowAnswerIsNoDisagreement() {
        Report slow = new Report(now, nanos, nanos + 20_000_000_000L);
        pass(20_000);
        voters(new Voter(slow, false, () -> {}), down());
        assertThat(clock.now()).hasValue(agreed(now));
    }

    @Test
    void ofTwoClocksTheOneThatContinuesTheStateStampsRecords() {
        ownErrorMs = YEAR;
        voters(reports(0), down());
        assertThat(clock.now()).hasValue(new Time(now, now, false));
    }

    @Test
    void ofTwoClocksTheEarlierOneDecidesWhatExpires() {
        voters(reports(-YEAR), silent());
        assertThat(clock.now()).isEmpty();
        pass(1_000);
        assertThat(clock.now()).hasValue(new Time(now, now - YEAR, false));
    }

    @Test
    void losingAVoterDoesNotChangeTheTimeOfAnIdleCluster() {
        stateTimeMs = now - YEAR;
        voters(reports(-YEAR), reports(0));
        assertThat(clock.now()).hasValue(agreed(now));

        pass(1_000);
        voters(reports(-YEAR), down());
        assertThat(clock.now()).hasValue(new Time(now, now - YEAR, false));
    }

    private static Time agreed(long millis) {
        return new Time(millis, millis, true);
    }

    private void pass(long millis) {
        now += millis;
        nanos += millis * 1_000_000;
    }

    private void voters(Voter... others) {
        survey = new Survey(1, List.of(others));
    }

    private Voter reports(long errorMs) {
        return new Voter(new Report(now + errorMs, nanos, nanos), false, () -> asked++);
    }

    private Voter silent() {
        return new Voter(null, false, () -> asked++);
    }

    private Voter down() {
        return new Voter(null, true, () -> asked++);
    }
}
