package io.walnut.node.raft.health;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The state of a member at one moment. Indexes are inclusive, and -1 means none.
 *
 * @param leaderId the leader that this member knows, or null during an election
 * @param firstIndex the first entry in this member's log that Ratis can see; a follower that needs an earlier one is sent a
 *     snapshot
 * @param lastIndex the last entry in this member's log, durable or not
 * @param durableIndex the last entry that is durable on this member
 * @param snapshotIndex the last entry that the latest durable snapshot covers
 * @param matchIndexes on the leader, the last entry known to be durable on each other voter; otherwise empty
 * @param commitIndexes the highest known commit index of each member, including this one
 * @param troubles the problems that keep this member from working normally, each as a sentence without a full stop
 * @param healthy whether the Raft group is running and the log is open; once false, it never becomes true again
 */
public record RaftStatus(
        String nodeId,
        Role role,
        long term,
        @Nullable String leaderId,
        long firstIndex,
        long lastIndex,
        long durableIndex,
        long commitIndex,
        long appliedIndex,
        long snapshotIndex,
        Map<String, Long> matchIndexes,
        Map<String, Long> commitIndexes,
        List<String> troubles,
        boolean healthy) {
    /** A member that lags by more entries than this is not ready. */
    private static final long READY_LAG_ENTRIES = 1_000;

    /** A member's role. */
    public enum Role {
        LEADER,
        FOLLOWER,
        CANDIDATE,
        /** Receives entries, but has no vote. */
        LEARNER,
        STARTING,
        CLOSED
    }

    public RaftStatus {
        matchIndexes = Map.copyOf(matchIndexes);
        commitIndexes = Map.copyOf(commitIndexes);
        troubles = List.copyOf(troubles);
    }

    /** Returns the leader that this member knows, if any. */
    public Optional<String> leader() {
        return Optional.ofNullable(leaderId);
    }

    /**
     * Says why this member should not receive requests at the moment. Empty if it is ready.
     *
     * @param readyLeader whether this member leads and accepts commands
     */
    public Optional<String> whyNotReady(boolean readyLeader) {
        if (!healthy) {
            return Optional.of("the Raft group has failed or is closed");
        }
        if (!troubles.isEmpty()) {
            return Optional.of(String.join("; ", troubles));
        }
        if (leaderId == null) {
            return Optional.of("no leader is known");
        }
        if (role == Role.LEADER && !readyLeader) {
            return Optional.of("this node is the new leader, but not ready yet");
        }
        if (!commitIndexes.containsKey(leaderId)) {
            return Optional.of("the leader has not reported its commit index yet");
        }
        // The leader's commit index counts. This member's own never exceeds what it has received.
        long behind = Collections.max(commitIndexes.values()) - appliedIndex;
        return behind > READY_LAG_ENTRIES
                ? Optional.of("this node has not applied " + behind + " committed entries yet")
                : Optional.empty();
    }

    /** Returns the status that this member would have after applying all its committed entries. */
    public RaftStatus withAllApplied() {
        return new RaftStatus(
                nodeId,
                role,
                term,
                leaderId,
                firstIndex,
                lastIndex,
                durableIndex,
                commitIndex,
                commitIndex,
                snapshotIndex,
                matchIndexes,
                commitIndexes,
                troubles,
                healthy);
    }
}
