package io.walnut.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.apache.ratis.protocol.RaftPeerId;
import org.junit.jupiter.api.Test;

class StandbyRetentionTest {
    private static final long NONE = Long.MAX_VALUE;
    private static final RaftPeerId STANDBY = RaftPeerId.valueOf("s1");
    private final FollowerRetention retention = new FollowerRetention(() -> 0);
    private final StandbyRetention standbys = new StandbyRetention(retention, 10);

    /** The log begins at 100, and its snapshot ends at 500. */
    private long firstKept(long index, Duration lag, long freeBytes, long unneededBytes) {
        standbys.poll(
                List.of(new StandbyRetention.Standby("s1", index, lag)),
                new StandbyRetention.LeaderLog(100, 500, freeBytes, unneededBytes));
        return retention.firstKept();
    }

    @Test
    void entriesAreKeptWithinTheLimitsOfTimeAndSpace() {
        assertThat(firstKept(99, StandbyRetention.MAX_LAG, 40, 40)).isEqualTo(100);
        assertThat(firstKept(99, StandbyRetention.MAX_LAG.plusSeconds(1), 40, 0))
                .isEqualTo(NONE);
        assertThat(firstKept(99, Duration.ZERO, 39, 0)).isEqualTo(NONE);
        assertThat(firstKept(99, Duration.ZERO, 1000, 1001)).isEqualTo(NONE);
    }

    @Test
    void nothingIsKeptForAStandbyThatNeedsASnapshotAnyway() {
        assertThat(firstKept(98, Duration.ZERO, 1000, 0)).isEqualTo(NONE);
        retention.cannotSend(200);
        assertThat(firstKept(200, Duration.ZERO, 1000, 0)).isEqualTo(NONE);
        assertThat(firstKept(201, Duration.ZERO, 1000, 0)).isEqualTo(202);
    }

    @Test
    void lackOfSpaceEndsOnlyTheTransferOfAnOldSnapshotToAStandby() {
        retention.began(STANDBY, 300);
        retention.began(RaftPeerId.valueOf("n2"), 400);
        assertThat(firstKept(-1, Duration.ofDays(1), 1000, 0)).isEqualTo(301);

        assertThat(firstKept(-1, Duration.ZERO, 39, 0)).isEqualTo(401);
        assertThat(retention.isCancelled(STANDBY)).isTrue();

        retention.began(STANDBY, 500);
        assertThat(firstKept(-1, Duration.ZERO, 39, 0)).isEqualTo(401);
        assertThat(retention.isCancelled(STANDBY)).isFalse();
    }
}
