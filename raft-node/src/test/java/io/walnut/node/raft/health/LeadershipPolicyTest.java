package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.HealthReport;
import io.walnut.node.raft.transport.MemberReading;
import io.walnut.node.raft.transport.Placement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The leader is n1. Its followers are n2 and n3, of which n3 has more entries. */
class LeadershipPolicyTest {
    private static final Duration ONE_POLL = HealthMonitor.POLL_INTERVAL;
    private static final long FAST_MICROS = 1_000;
    private static final long SLOW_MICROS = 50_000;

    private final List<String> attempts = new ArrayList<>();
    private boolean transferRunning;
    private final LeadershipPolicy policy = new LeadershipPolicy(new LeadershipPolicy.Handover() {
        @Override
        public void askToStand(String follower) {
            attempts.add("ask " + follower);
        }

        @Override
        public boolean startTransfer(List<String> followers) {
            return !transferRunning && attempts.add("transfer to " + followers);
        }
    });

    private long now;
    private RaftStatus.Role role = RaftStatus.Role.LEADER;
    private boolean diskBehind;
    private long lastIndex = 11;
    private VoterDisks disks = new VoterDisks(3, List.of(), List.of("n2", "n3"));
    private long leaderSyncMicros = FAST_MICROS;
    private long followerSyncMicros = FAST_MICROS;

    @Test
    void aHealthyLeaderStays() {
        pollFor(Duration.ofMinutes(1));

        assertThat(attempts).isEmpty();
    }

    @Test
    void aLeaderWhoseDiskIsBehindAsksOneFollowerEachSecond() {
        diskBehind = true;
        pollFor(Duration.ofSeconds(3));

        assertThat(attempts).containsExactly("ask n3", "ask n2", "ask n3");
    }

    @Test
    void theMostAdvancedFollowerIsAskedFirstWhenTheDiskIsBehindAgain() {
        diskBehind = true;
        pollFor(ONE_POLL);
        diskBehind = false;
        pollFor(Duration.ofSeconds(1));
        diskBehind = true;
        pollFor(ONE_POLL);

        assertThat(attempts).containsExactly("ask n3", "ask n3");
    }

    @Test
    void aLeaderWithAFullDiskTransfersToFollowersWithSpaceEachSecond() {
        disks = new VoterDisks(3, List.of("n1"), List.of("n2"));
        pollFor(Duration.ofSeconds(2));

        assertThat(attempts).containsExactly("transfer to [n2]", "transfer to [n2]");
    }

    @Test
    void aLeaderWhoseLogStillGrowsTransfersBeforeItAsks() {
        pollFor(ONE_POLL);
        diskBehind = true;
        lastIndex++;
        pollFor(Duration.ofMillis(1_500));
        assertThat(attempts).containsExactly("transfer to [n3, n2]", "ask n3");
    }

    @Test
    void aLeaderWithAFullDiskStaysIfNoMajorityHasSpace() {
        disks = new VoterDisks(3, List.of("n1", "n3"), List.of("n2"));
        pollFor(Duration.ofMinutes(1));

        assertThat(attempts).isEmpty();
    }

    @Test
    void theFullDiskOfAFollowerDoesNotMoveLeadership() {
        disks = new VoterDisks(3, List.of("n3"), List.of("n2"));
        pollFor(Duration.ofMinutes(1));

        assertThat(attempts).isEmpty();
    }

    @Test
    void aLeaderWithMuchSlowerSyncsTransfersEveryTenSeconds() {
        leaderSyncMicros = SLOW_MICROS;
        pollFor(Duration.ofSeconds(20));

        assertThat(attempts).containsExactly("transfer to [n2, n3]", "transfer to [n2, n3]");
    }

    @Test
    void aLeaderStaysIfAllSyncsAreSlow() {
        leaderSyncMicros = SLOW_MICROS;
        followerSyncMicros = SLOW_MICROS;
        pollFor(Duration.ofMinutes(1));

        assertThat(attempts).isEmpty();
    }

    @Test
    void aDiskThatBeginsToHangDoesNotWaitForTheBackOffOrTheTransferOfSlowSyncs() {
        leaderSyncMicros = SLOW_MICROS;
        pollFor(ONE_POLL);
        transferRunning = true;
        diskBehind = true;
        pollFor(Duration.ofSeconds(1));

        assertThat(attempts).containsExactly("transfer to [n2, n3]", "ask n3");
    }

    @Test
    void aTransferThatCouldNotStartIsRepeatedWithoutABackOff() {
        leaderSyncMicros = SLOW_MICROS;
        transferRunning = true;
        pollFor(ONE_POLL);
        transferRunning = false;
        pollFor(ONE_POLL);

        assertThat(attempts).containsExactly("transfer to [n2, n3]");
    }

    @Test
    void aFollowerDoesNothing() {
        role = RaftStatus.Role.FOLLOWER;
        diskBehind = true;
        disks = new VoterDisks(3, List.of("n1"), List.of("n2"));
        leaderSyncMicros = SLOW_MICROS;
        pollFor(Duration.ofMinutes(1));

        assertThat(attempts).isEmpty();
    }

    private void pollFor(Duration time) {
        RaftStatus status = new RaftStatus(
                "n1",
                role,
                1,
                "n1",
                0,
                lastIndex,
                9,
                9,
                9,
                -1,
                Map.of("n2", 10L, "n3", 11L),
                Map.of("n1", 9L),
                List.of(),
                true);
        MemberReading own = reading("n1", leaderSyncMicros);
        List<MemberReading> members =
                List.of(reading("n2", followerSyncMicros), reading("n3", followerSyncMicros), own);
        for (long end = now + time.toNanos(); now < end; now += ONE_POLL.toNanos()) {
            policy.poll(now, new LeadershipPolicy.Situation(status, diskBehind, disks, own, members));
        }
    }

    private static MemberReading reading(String node, long syncMicros) {
        return new MemberReading(
                node,
                true,
                true,
                9,
                new HealthReport(0, syncMicros, syncMicros == SLOW_MICROS, 0, 0, Placement.UNKNOWN));
    }
}
