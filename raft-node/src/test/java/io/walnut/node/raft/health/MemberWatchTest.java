package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.MemberReading;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MemberWatchTest {
    private final List<String> asked = new ArrayList<>();
    private final SlowDiskDetector disk = new SlowDiskDetector("n1", System.nanoTime());
    private final MemberWatch watch = new MemberWatch(
            "n1", Duration.ofMillis(500), disk, new StallDetector("n1", Duration.ofMillis(500), System.nanoTime()));
    private final LeadershipPolicy policy = new LeadershipPolicy(new LeadershipPolicy.Handover() {
        @Override
        public void askToStand(String follower) {
            asked.add(follower);
        }

        @Override
        public boolean startTransfer(List<String> followers) {
            throw new AssertionError("a transfer needs the locks that a hanging disk holds");
        }
    });
    private long now = System.nanoTime();

    private static RaftStatus leader(long durable, Map<String, Long> others) {
        return new RaftStatus(
                "n1",
                RaftStatus.Role.LEADER,
                1,
                "n1",
                0,
                10,
                durable,
                durable,
                durable,
                -1,
                others,
                Map.of("n1", durable),
                List.of(),
                true);
    }

    private void pollFor(Duration time, RaftStatus status) {
        for (long end = now + time.toNanos(); now < end; ) {
            now += HealthMonitor.POLL_INTERVAL.toNanos();
            watch.poll(now, new StallDetector.Observation(status, true, true, false, false, List.of()));
            MemberReading own = new MemberReading("n1", true, true, status.commitIndex(), null);
            VoterDisks disks = new VoterDisks(status.matchIndexes().size() + 1, List.of(), List.of());
            policy.poll(now, new LeadershipPolicy.Situation(status, disk.isBehind(), disks, own, List.of(own)));
        }
    }

    @Test
    void aLeaderWhoseDiskHangsAsksTheOthersInTurnUntilOneTakesOver() {
        pollFor(Duration.ofMillis(4_800), leader(9, Map.of("n2", 10L, "n3", 11L, "n4", 10L, "n5", 3L)));

        assertThat(asked).hasSize(4).startsWith("n3").endsWith("n3").contains("n2", "n4");
        assertThat(watch.stale()).hasValue("has a disk that does not answer");
    }

    @Test
    void noFollowerIsAskedIfAMajorityNeedsThisMember() {
        pollFor(Duration.ofMinutes(1), leader(9, Map.of()));
        pollFor(Duration.ofMinutes(1), leader(9, Map.of("n2", 10L, "n3", 3L)));

        assertThat(asked).isEmpty();
        assertThat(watch.stale()).isEmpty();
        assertThat(disk.problem()).isPresent();
    }

    @Test
    void aLeaderThatTakesALongSnapshotIsNotStale() {
        pollFor(
                Duration.ofMinutes(1),
                new RaftStatus(
                        "n1",
                        RaftStatus.Role.LEADER,
                        1,
                        "n1",
                        0,
                        10,
                        10,
                        10,
                        3,
                        -1,
                        Map.of(),
                        Map.of("n1", 10L),
                        List.of(),
                        true));

        assertThat(watch.stale()).isEmpty();
    }
}
