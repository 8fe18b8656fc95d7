package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.Successors.Voter;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The leader is n1. At first, all members have stored and applied the entries up to 10. */
class StallDetectorTest {
    private static final Duration POLL = HealthMonitor.POLL_INTERVAL;
    private static final Duration JUST_BEFORE = StallDetector.LIMIT.minusMillis(100);
    private static final Duration JUST_AFTER = StallDetector.LIMIT.plusMillis(200);
    private static final Duration LONG = Duration.ofMinutes(1);

    private StallDetector detector = new StallDetector("n1", Duration.ofMillis(500), 0);
    private long now;

    private RaftStatus.Role role = RaftStatus.Role.LEADER;
    private boolean leads = true;
    private boolean ready = true;
    private boolean submitting;
    private boolean slowDiskCall;
    private long last = 10;
    private long durable = 10;
    private long committed = 10;
    private long applied = 10;

    private int followers = 2;
    private int answering = 2;
    private long followersStored = 10;
    private long followersApplied = 10;
    private Duration followersSync = Duration.ofMillis(1);

    @Test
    void anIdleLeaderIsNotStalled() {
        pollFor(LONG);
        assertNoProblem();
    }

    @Test
    void aCommandThatCannotEnterTheLogStalls() {
        submitting = true;
        assertStallsAtTheLimit("to enter the log");

        submitting = false;
        poll(POLL);
        assertNoProblem();
    }

    @Test
    void anEntryThatTheOthersHaveStoredStallsIfItIsNotCommitted() {
        last = 11;
        followersStored = 11;
        assertStallsAtTheLimit("to be committed");
    }

    @Test
    void aNewLeaderThatDoesNotApplyWhatItsFollowersHaveAppliedStalls() {
        ready = false;
        applied = 9;
        assertStallsAtTheLimit("to be applied");
    }

    @Test
    void aLogThatGrowsIsNoProgress() {
        applied = 9;
        pollFor(JUST_AFTER, () -> committed = durable = ++last);
        assertThat(detector.isStalled()).isTrue();
    }

    @Test
    void aLeaderThatCannotReadWhatItsFollowersLackStalls() {
        last = 11;
        slowDiskCall = true;
        assertStallsAtTheLimit("a read of the log");
    }

    @Test
    void aStallOutlastsTheRoleUntilThereIsProgress() {
        applied = 9;
        pollFor(JUST_AFTER);
        role = RaftStatus.Role.FOLLOWER;
        leads = false;
        followers = 0;
        pollFor(LONG);
        assertThat(detector.isStalled()).isTrue();

        applied = 10;
        poll(POLL);
        assertNoProblem();
    }

    /** Otherwise the member with the longest log could refuse to stand for ever. */
    @Test
    void aFormerLeaderIsNotStalledByEntriesThatNoLeaderHasCommitted() {
        last = 11;
        followersStored = 11;
        pollFor(JUST_AFTER);
        role = RaftStatus.Role.FOLLOWER;
        leads = false;
        poll(POLL);
        assertNoProblem();
    }

    @Test
    void aDeposedLeaderThatCannotStepDownStalls() {
        role = RaftStatus.Role.FOLLOWER;
        answering = 0;
        last = 11;
        assertStallsAtTheLimit("to be committed");
    }

    @Test
    void slowFollowersAreNotTheLeadersFault() {
        last = 11;
        submitting = true;
        pollFor(LONG);
        assertNoProblem();
    }

    @Test
    void aNewLeaderThatAppliesALongBacklogIsNotStalled() {
        ready = false;
        last = 1_000;
        committed = 1_000;
        followersApplied = 1_000;
        for (int i = 0; i < 100; i++) {
            applied++;
            pollFor(JUST_BEFORE);
            assertNoProblem();
        }
    }

    @Test
    void aFullLogThatIsBeingWrittenIsNotStalled() {
        submitting = true;
        for (durable = 0; durable < 10; durable++) {
            pollFor(JUST_BEFORE);
            assertNoProblem();
        }
    }

    @Test
    void aCommandThatTakesLongOnAllMembersIsNoStall() {
        applied = 9;
        followersApplied = 9;
        pollFor(LONG);
        followersApplied = 10;
        pollFor(JUST_BEFORE);
        assertThat(detector.isStalled()).isFalse();
    }

    @Test
    void aPauseOfTheProcessDoesNotCount() {
        submitting = true;
        pollFor(Duration.ofSeconds(1));
        poll(LONG);
        assertNoProblem();
    }

    @Test
    void theLimitGrowsIfAllDisksAreSlow() {
        followersSync = Duration.ofMillis(300);
        submitting = true;
        pollFor(Duration.ofSeconds(7));
        assertNoProblem();

        pollFor(Duration.ofSeconds(2));
        assertThat(detector.isStalled()).isTrue();
    }

    @Test
    void theLimitGrowsWithALongElectionTimeout() {
        detector = new StallDetector("n1", Duration.ofSeconds(3), 0);
        submitting = true;
        pollFor(Duration.ofSeconds(5));
        assertNoProblem();

        pollFor(Duration.ofSeconds(2));
        assertThat(detector.isStalled()).isTrue();
    }

    @Test
    void aLeaderThatTheMajorityNeedsOnlyReportsItsWait() {
        submitting = true;
        for (int[] counts : new int[][] {{0, 0}, {1, 1}, {2, 1}, {3, 2}, {4, 2}}) {
            followers = counts[0];
            answering = counts[1];
            last = ++applied;
            pollFor(SlowDiskDetector.STUCK_AFTER.minusSeconds(1));
            assertNoProblem();

            pollFor(LONG);
            assertThat(detector.isStalled()).isFalse();
            assertThat(detector.problem()).isPresent();
        }
    }

    @Test
    void aFollowerReportsAVoteThatHangsButNotEntriesThatItPostpones() {
        role = RaftStatus.Role.FOLLOWER;
        leads = false;
        followers = 0;
        applied = 5;
        pollFor(LONG);
        assertNoProblem();

        slowDiskCall = true;
        pollFor(LONG);
        assertThat(detector.problem()).hasValueSatisfying(why -> assertThat(why).contains("a vote"));
    }

    private void assertStallsAtTheLimit(String step) {
        pollFor(JUST_BEFORE);
        assertNoProblem();
        pollFor(JUST_AFTER.minus(JUST_BEFORE));
        assertThat(detector.isStalled()).isTrue();
        assertThat(detector.problem()).hasValueSatisfying(why -> assertThat(why).contains("node n1", step, "for 2 s"));
    }

    private void assertNoProblem() {
        assertThat(detector.isStalled()).isFalse();
        assertThat(detector.problem()).isEmpty();
    }

    private void pollFor(Duration time) {
        pollFor(time, () -> {});
    }

    private void pollFor(Duration time, Runnable beforeEach) {
        for (long end = now + time.toNanos(); now < end; ) {
            beforeEach.run();
            poll(POLL);
        }
    }

    private void poll(Duration since) {
        now += since.toNanos();
        Map<String, Long> matches = new HashMap<>();
        IntStream.range(0, followers).forEach(i -> matches.put("n" + (i + 2), followersStored));
        List<Voter> voters = IntStream.range(0, followers)
                .mapToObj(i -> new Voter(i < answering, followersApplied, followersSync.toNanos() / 1_000))
                .toList();
        var status = new RaftStatus(
                "n1", role, 1, "n1", 0, last, durable, committed, applied, -1, matches, Map.of(), List.of(), true);
        detector.poll(now, new StallDetector.Observation(status, leads, ready, submitting, slowDiskCall, voters));
    }
}
