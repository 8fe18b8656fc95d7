package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class SlowDiskDetectorTest {
    private static final Duration LOOK = MemberWatch.LOOK_EVERY;

    private long now;
    private long last;
    private long durable;
    private long others;
    private final SlowDiskDetector pace = new SlowDiskDetector("n1", 0);

    private void look(Duration since) {
        now += since.toNanos();
        pace.look(now, last, durable, others);
    }

    private void lookFor(Duration time) {
        for (long end = now + time.toNanos(); now < end; ) {
            look(LOOK);
        }
    }

    /** An entry that the others store at once and this member after some time. */
    private void write(Duration here) {
        last++;
        others = last;
        lookFor(here);
        durable = last;
        look(LOOK);
    }

    @Test
    void aWriteThatDoesNotReturnIsNoticedWhileItIsUnderWay() {
        last = 1;
        others = 1;
        lookFor(Duration.ofSeconds(1));
        assertThat(pace.problem()).isEmpty();
        assertThat(pace.hangs()).isFalse();

        lookFor(Duration.ofSeconds(1));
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
            write(LOOK);
            assertThat(pace.problem()).isEmpty();
        }
    }

    @Test
    void disksThatAreAllSlowAreNoReasonToComplain() {
        for (int i = 0; i < 100; i++) {
            last++;
            lookFor(Duration.ofMillis(500));
            others = last;
            durable = last;
            look(LOOK);
        }

        assertThat(pace.problem()).isEmpty();
    }

    @Test
    void aWriteThatHangsWhereNoOtherMemberCouldDoBetterIsOnlyReported() {
        last = 1;
        others = -1; // the only member, or one that the others need for a majority
        lookFor(SlowDiskDetector.STUCK_AFTER.minusSeconds(1));
        assertThat(pace.problem()).isEmpty();

        lookFor(Duration.ofSeconds(2));
        assertThat(pace.problem()).hasValueSatisfying(why -> assertThat(why).endsWith("waiting for 10 s"));
        assertThat(pace.isBehind()).isFalse();
        assertThat(pace.hangs()).isFalse();

        durable = 1;
        look(LOOK);
        assertThat(pace.problem()).isEmpty();
    }

    @Test
    void timeInWhichNobodyLookedDoesNotCount() {
        last = 1;
        others = 1;
        look(LOOK);
        look(LOOK);
        look(Duration.ofMinutes(5)); // suspended
        assertThat(pace.problem()).isEmpty();

        durable = 1;
        look(LOOK);
        assertThat(pace.problem()).isEmpty();
    }

    @Test
    void aDiskThatAnswersAgainIsHealthyAfterAWhileWithoutAnythingSlow() {
        write(Duration.ofSeconds(30));
        assertThat(pace.problem()).isPresent();
        assertThat(pace.hangs()).isFalse();

        lookFor(SlowDiskDetector.HEALTHY_AFTER.minusSeconds(1));
        assertThat(pace.problem()).isPresent();
        write(Duration.ofMillis(500));
        lookFor(SlowDiskDetector.HEALTHY_AFTER.minusSeconds(1));
        assertThat(pace.problem()).isPresent();

        lookFor(Duration.ofSeconds(2));
        assertThat(pace.problem()).isEmpty();
        write(Duration.ofMillis(500));
        assertThat(pace.problem()).as("begins anew").isEmpty();
    }

    @Test
    void aDeposedLeaderThatHangsStaysSickWhenItNoLongerKnowsWhatTheOthersHave() {
        last = 5;
        others = 5;
        lookFor(Duration.ofSeconds(2));
        others = -1;
        lookFor(Duration.ofMinutes(5));
        assertThat(pace.hangs()).isTrue();

        last = 4; // the new leader has cut it off
        durable = 4;
        look(LOOK);
        assertThat(pace.hangs()).isFalse();
    }
}
