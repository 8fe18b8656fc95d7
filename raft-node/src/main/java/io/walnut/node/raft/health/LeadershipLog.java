package io.walnut.node.raft.health;

import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs each new leader, and warns if there has been none for longer than an election takes. Not thread-safe. */
public final class LeadershipLog {
    private static final Logger LOG = LoggerFactory.getLogger(LeadershipLog.class);

    private final String nodeId;
    private final long warnAfterNanos;

    private long term = -1;
    private @Nullable String leader;
    private boolean reported;
    private long knownNanos;

    public LeadershipLog(String nodeId, Duration electionTimeout, long nowNanos) {
        this.nodeId = nodeId;
        this.warnAfterNanos = 4 * electionTimeout.toNanos();
        this.knownNanos = nowNanos;
    }

    /**
     * Logs what has changed since the last call.
     *
     * @param currentLeader the id of the leader that this member knows, or null if it knows none
     */
    public void poll(long nowNanos, long currentTerm, @Nullable String currentLeader) {
        if (currentLeader == null) {
            if (!reported && nowNanos - knownNanos > warnAfterNanos) {
                LOG.warn(
                        "node={} term={} leader=none{}",
                        nodeId,
                        currentTerm,
                        leader == null ? ": no leader found since the start" : " (was " + leader + ")");
                leader = null;
                reported = true;
            }
            return;
        }
        knownNanos = nowNanos;
        reported = false;
        if (currentTerm != term || !currentLeader.equals(leader)) {
            LOG.info(
                    "node={} term={} leader={}{}",
                    nodeId,
                    currentTerm,
                    currentLeader,
                    currentLeader.equals(nodeId) ? ": this node leads" : "");
            term = currentTerm;
            leader = currentLeader;
        }
    }
}
