package io.walnut.node.raft;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.UpgradeSchedule;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.task.Environment;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * What the service layer and the leader's jobs need of a member of a Raft group. The simulation implements it with a scripted log.
 * Thread-safe.
 */
public interface RaftMember {
    Environment environment();

    /** Returns the named logs as this member has applied them. */
    LogView logs();

    // ---- writing; see RaftWrites

    CompletableFuture<Applied> submit(ByteBuffer command);

    CompletableFuture<Applied> stage(List<ByteBuffer> parts, @Nullable AppendTrace trace);

    void sync();

    ClusterClock clock();

    // ---- reading; see RaftReads

    CompletableFuture<Long> readBarrier();

    Optional<String> stale();

    long appliedIndex();

    /** See {@link ExpiryClock#nowMs}. */
    Optional<Long> expiryTimeMs();

    // ---- the group; see RaftGroupNode, Membership and MembershipChanges

    boolean isReadyLeader();

    /** Whether this member has stopped making progress as a leader, so that nothing should wait for it. */
    default boolean isStalled() {
        return false;
    }

    /** Whether the group has skipped entries that could not be applied. */
    default boolean hasSkippedEntries() {
        return false;
    }

    Optional<String> leader();

    long term();

    long previousTerm();

    List<Member> members();

    Map<String, FollowerFields> followers();

    String history();

    String historyInLog();

    UpgradeSchedule upgradeSchedule();

    void replaceUpgradeSchedule(UpgradeSchedule expected, UpgradeSchedule next)
            throws SubmitException, InterruptedException;

    // ---- health; see MemberHealth

    Optional<String> storageFull();

    long freeDiskBytes();

    /** Returns whether this member's disk is too full to keep the data that is retained only for recovery. */
    default boolean isShortOfSpace() {
        return storageFull().isPresent();
    }

    void reportHeap(long limitBytes, boolean nearlyFull);

    void reportArchive(boolean unavailable, boolean damaged, boolean shared);
}
