package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class SlowDiskDetectorTest {
    private static final Duration POLL = HealthMonitor.POLL_INTERVAL;

    private long now;
    private long last;
    private long durable;
    private long others;
    private final SlowDiskDetector pace = new SlowDiskDetector("n1", 0);

    private void poll(Duration since) {
        now += since.toNanos();
        pace.poll(now, last, durable, others);
    }

    private void pollFor(Duration time) {
        for (long end = now + time.toNanos(); now < end; ) {
            poll(POLL);
        }
    }

    /** An entry that the others store at once and this member after some time. */
    private void write(Duration here) {
        last++;
        others = last;
        pollFor(here);
        durable = last;
        poll(POLL);
    }

    @Test
    void aWriteThatDoesNotReturnIsNoticedWhileItIsUnderWay() {
        last = 1;
        others = 1;
        pollFor(Duration.ofSeconds(1));
        assertThat(pace.problem()).isEmpty();
        assertThat(pace.hangs()).isFalse();

        pollFor(Duration.ofSeconds(1));
        assertThat(pace.problem()).hasValueSatisfying(why -> assertThat(why).contains("node n1 does not answer"));
        assertThat(pace.hangs()).isTrue();
    }

    @Test
    void slowWritesInARowAddUp() {
        for (int i = 0; i < 3; i++) {
            assertThat(pace.problem()).isEmpty();
            write(Duration.ofMillis(500));
        }
        write(Duration.ofMillis(500));

        assertThat(pace.problem()).hasValueSatisfying(why -> assertThat(why).contains("node n1 is slow", " ms longer"));
        assertThat(pace.hangs()).isFalse();
    }

    @Test
    void aPromptWriteInBetweenShowsThatTheDiskWorks() {
        for (int i = 0; i < 100; i++) {
            write(Duration.ofMillis(500));
            write(Duration.ofMillis(500));
            write(POLL);
            assertThat(pace.problem()).isEmpty();
        }
    }

    @Test
    void noProblemIsReportedIfAllDisksAreSlow() {
        for (int i = 0; i < 100; i++) {
            last++;
            pollFor(Duration.ofMillis(500));
            others = last;
            durable = last;
            poll(POLL);
        }

        assertThat(pace.problem()).isEmpty();
    }

    @Test
    void aWriteThatHangsWhereNoOtherMemberCouldDoBetterIsOnlyReported() {
        last = 1;
        others = -1; // the only member, or one that the others need for a majority
        pollFor(SlowDiskDetector.STUCK_AFTER.minusSeconds(1));
        assertThat(pace.problem()).isEmpty();

        pollFor(Duration.ofSeconds(2));
        assertThat(pace.problem()).hasValueSatisfying(why -> assertThat(why).endsWith("waiting for 10 s"));
        assertThat(pace.isBehind()).isFalse();
        assertThat(pace.hangs()).isFalse();

        durable = 1;
        poll(POLL);
        assertThat(pace.problem()).isEmpty();
    }

    @Test
    void timeWithoutAPollDoesNotCount() {
        last = 1;
        others = 1;
        poll(POLL);
        poll(POLL);
        poll(Duration.ofMinutes(5)); // suspended
        assertThat(pace.problem()).isEmpty();

        durable = 1;
        poll(POLL);
        assertThat(pace.problem()).isEmpty();
    }

    @Test
    void aDiskThatAnswersAgainIsHealthyAfterAWhileWithoutAnythingSlow() {
        write(Duration.ofSeconds(30));
        assertThat(pace.problem()).isPresent();
        assertThat(pace.hangs()).isFalse();

        pollFor(SlowDiskDetector.HEALTHY_AFTER.minusSeconds(1));
        assertThat(pace.problem()).isPresent();
        write(Duration.ofMillis(500));
        pollFor(SlowDiskDetector.HEALTHY_AFTER.minusSeconds(1));
        assertThat(pace.problem()).isPresent();

        pollFor(Duration.ofSeconds(2));
        assertThat(pace.problem()).isEmpty();
        write(Duration.ofMillis(500));
        assertThat(pace.problem()).as("begins anew").isEmpty();
    }

    @Test
    void aDeposedLeadersDiskStillHangsWhenItNoLongerKnowsWhatTheOthersHave() {
        last = 5;
        others = 5;
        pollFor(Duration.ofSeconds(2));
        others = -1;
        pollFor(Duration.ofMinutes(5));
        assertThat(pace.hangs()).isTrue();

        last = 4; // the new leader has cut it off
        durable = 4;
        poll(POLL);
        assertThat(pace.hangs()).isFalse();
    }
}
