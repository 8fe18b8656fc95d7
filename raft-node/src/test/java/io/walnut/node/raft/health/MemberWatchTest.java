package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MemberWatchTest {
    private final List<String> asked = new ArrayList<>();
    private final MemberWatch watch = new MemberWatch(
            "n1",
            Duration.ofMillis(500),
            () -> {
                throw new IllegalStateException("the test tells the status");
            },
            (follower, matchIndex) -> asked.add(follower));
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

    private void lookFor(Duration time, RaftStatus status) {
        for (long end = now + time.toNanos(); now < end; ) {
            now += MemberWatch.LOOK_EVERY.toNanos();
            watch.look(now, status);
        }
    }

    @Test
    void aLeaderWhoseDiskHangsAsksTheOthersInTurnUntilOneTakesOver() {
        lookFor(Duration.ofMillis(4_800), leader(9, Map.of("n2", 10L, "n3", 11L, "n4", 10L, "n5", 3L)));

        assertThat(asked).hasSize(4).startsWith("n3").endsWith("n3").contains("n2", "n4");
        assertThat(watch.stale()).hasValue("has a disk that does not answer");
    }

    @Test
    void nobodyIsAskedWhereTheOthersNeedThisMember() {
        lookFor(Duration.ofMinutes(1), leader(9, Map.of()));
        lookFor(Duration.ofMinutes(1), leader(9, Map.of("n2", 10L, "n3", 3L)));

        assertThat(asked).isEmpty();
        assertThat(watch.stale()).isEmpty();
        assertThat(watch.slowDisk()).isPresent();
    }

    @Test
    void aLeaderThatTakesALongSnapshotIsNotStale() {
        lookFor(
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
