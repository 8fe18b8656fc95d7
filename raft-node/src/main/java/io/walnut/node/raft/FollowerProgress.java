package io.walnut.node.raft;

import io.walnut.node.raft.health.CommitTimes;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.health.WalSize;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.storage.StandbyRetention;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.raft.transport.MemberReading;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** How far each follower is behind this member, while this member leads. Thread-safe. */
public final class FollowerProgress {
    private final RaftGroupNode raft;
    private final CommitTimes commits = new CommitTimes();

    /**
     * The lag of one follower.
     *
     * @param index the last entry that the follower is known to have
     * @param entries the number of committed entries after that one
     * @param time the age of the first of them
     */
    public record FollowerLag(String id, boolean standby, boolean answers, long index, long entries, Duration time) {}

    FollowerProgress(RaftGroupNode raft) {
        this.raft = raft;
    }

    /** Call this every second, also on a follower, which needs the times when it is elected. */
    void recordCommit() {
        commits.record(System.nanoTime(), raft.division().getRaftLog().getLastCommittedIndex());
    }

    /** Includes learners. Empty unless this member leads. */
    public List<FollowerLag> lags() {
        List<String> standbys = raft.members().stream()
                .filter(Member::isStandby)
                .map(Member::id)
                .toList();
        RaftStatus status = raft.status();
        List<FollowerLag> lags = new ArrayList<>();
        for (MemberReading follower : FollowerFields.readings(raft.division())) {
            // A new leader has no match index of a silent member, but has heard its commit index from the previous
            // leader.
            long index = follower.answers()
                    ? follower.matchIndex()
                    : Math.max(follower.matchIndex(), status.commitIndexes().getOrDefault(follower.node(), -1L));
            lags.add(new FollowerLag(
                    follower.node(),
                    standbys.contains(follower.node()),
                    follower.answers(),
                    index,
                    Math.max(0, status.commitIndex() - index),
                    commits.lag(System.nanoTime(), index)));
        }
        return lags;
    }

    /** Call this every second, from one thread. */
    void updateRetention(StandbyRetention retention) {
        RaftStatus status = raft.status();
        retention.poll(
                lags().stream()
                        .filter(FollowerLag::standby)
                        .map(lag -> new StandbyRetention.Standby(lag.id, lag.index, lag.time))
                        .toList(),
                new StandbyRetention.LeaderLog(
                        status.firstIndex(),
                        status.snapshotIndex(),
                        raft.health().freeDiskBytes(),
                        raft.walSize().map(WalSize::unneededBytes).orElse(0L)));
    }
}
