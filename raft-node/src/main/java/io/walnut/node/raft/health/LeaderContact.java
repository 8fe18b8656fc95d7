package io.walnut.node.raft.health;

import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Detects that this member no longer keeps up with its Raft group. It keeps up while it knows a leader and applies the entries that
 * the leader reports as committed. If it has not done so for longer than elections take, its applied state may be stale: it
 * receives nothing, or it receives heartbeats but cannot store the entries.
 *
 * <p>One thread calls {@link #poll}; any thread may call {@link #lost}.
 */
public final class LeaderContact {
    /** An election takes up to two election timeouts, and sometimes a second one must follow. */
    private static final int ELECTION_TIMEOUTS = 5;

    private final long limitNanos;

    // Owned by the thread that calls poll().
    private long keptUpNanos;
    private long awaited; // the commit index when this member last kept up

    private volatile @Nullable String lost;

    public LeaderContact(Duration electionTimeout, long nowNanos) {
        this.limitNanos = ELECTION_TIMEOUTS * electionTimeout.toNanos();
        this.keptUpNanos = nowNanos;
    }

    /**
     * Checks the current state of this member.
     *
     * @param committed the highest commit index that this member has heard of
     */
    public void poll(long nowNanos, boolean hasLeader, long applied, long committed) {
        if (hasLeader && applied >= awaited) {
            keptUpNanos = nowNanos;
            awaited = committed;
            lost = null;
        } else if (nowNanos - keptUpNanos > limitNanos) {
            lost = hasLeader
                    ? "has not applied what was committed "
                            + Duration.ofNanos(nowNanos - keptUpNanos).toSeconds() + " s ago, and lacks "
                            + Math.max(1, committed - applied) + " entries"
                    : "has lost its leader";
        }
    }

    /** Says why the applied state may be stale, as the predicate of a sentence about this node. Empty while it keeps up. */
    public Optional<String> lost() {
        return Optional.ofNullable(lost);
    }
}
