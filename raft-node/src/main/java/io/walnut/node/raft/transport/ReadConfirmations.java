package io.walnut.node.raft.transport;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.leader.LeaderState;
import org.jspecify.annotations.Nullable;

/**
 * Confirms for each linearizable read that this member was still the leader after the read began. For this, a majority must
 * answer heartbeats that were created after that moment (ReadIndex: Ongaro, "Consensus: Bridging Theory and Practice", section
 * 6.4). Ratis's own confirmation is not used, because it lets a deposed leader return stale data (ADR 21). Thread-safe.
 */
final class ReadConfirmations {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    // Guarded by this.
    private final Deque<Round> pending = new ArrayDeque<>();
    private long nextHeartbeat = 1;

    /** Reads that share one index. Heartbeats with the number {@code first} or higher confirm them. */
    private record Round(
            RaftServer.Division division,
            LeaderState leader,
            long index,
            long first,
            CompletableFuture<Long> confirmed) {
        /** Whether a read that begins now can join, because no heartbeat that counts has been created yet. */
        boolean isAsGoodAsNew(long nextHeartbeat) {
            return first == nextHeartbeat;
        }

        boolean isConfirmedBy(Heartbeats follower) {
            return follower.confirmed() >= first;
        }

        boolean hasMajority() {
            List<RaftPeerId> answered = followers(leader)
                    .filter(follower -> isConfirmedBy(follower.heartbeats))
                    .map(FollowerAppender::getFollowerId)
                    .toList();
            return LeaderSeam.hasMajority(division, answered::contains);
        }
    }

    /** Completes with an index that covers every entry that was acknowledged before this call. */
    CompletableFuture<Long> confirm(RaftServer.Division division) {
        // Before a leader has applied the first entry of its term, it does not know what is committed.
        LeaderState leader = LeaderSeam.ready(division);
        if (leader == null) {
            return CompletableFuture.failedFuture(notLeader(division));
        }
        Round round = join(division, leader, division.getRaftLog().getLastCommittedIndex());
        followers(leader).forEach(FollowerAppender::triggerHeartbeat);
        check();
        return round.confirmed;
    }

    private synchronized Round join(RaftServer.Division division, LeaderState leader, long index) {
        Round last = pending.peekLast();
        if (last == null || !last.leader.equals(leader) || last.index != index || !last.isAsGoodAsNew(nextHeartbeat)) {
            last = new Round(
                    division,
                    leader,
                    index,
                    nextHeartbeat,
                    new CompletableFuture<Long>().orTimeout(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
            pending.add(last);
        }
        return last;
    }

    /** Returns the number of a heartbeat that has not been created yet. */
    synchronized long numberHeartbeat() {
        return nextHeartbeat++;
    }

    /** Ends the rounds that are confirmed or never will be. */
    void check() {
        for (Round round = oldest(); round != null; round = oldest()) {
            if (round.hasMajority()) {
                round.confirmed.complete(round.index);
            } else if (!round.leader.equals(LeaderSeam.ready(round.division))) {
                round.confirmed.completeExceptionally(notLeader(round.division));
            } else {
                return;
            }
        }
    }

    private synchronized @Nullable Round oldest() {
        while (!pending.isEmpty() && pending.element().confirmed.isDone()) {
            pending.remove();
        }
        return pending.peek();
    }

    private static Stream<FollowerAppender> followers(LeaderState leader) {
        return LeaderSeam.appenders(leader).stream().map(FollowerAppender.class::cast);
    }

    private static IOException notLeader(RaftServer.Division division) {
        return new IOException("node " + division.getId() + " is not the leader, or not yet ready to lead");
    }
}
