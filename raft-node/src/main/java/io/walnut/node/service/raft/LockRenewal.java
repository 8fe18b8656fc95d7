package io.walnut.node.service.raft;

import com.google.common.collect.Lists;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.machine.Queues;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongPredicate;

/**
 * Renews the locks of jobs after an outage, during which no consumer could extend them. An outage is a change of leader, a pause of
 * this one, or a time in which full disks made it refuse commands. Until the locks are renewed, no job may be taken or become a dead letter. Thread-safe.
 */
public final class LockRenewal {
    /** A leader whose time advances by more than this between two steps has been paused, as a suspended machine is. */
    private static final long PAUSE_MS = 600;

    /**
     * A pause longer than this renews all queues. A busy leader can have shorter pauses all the time, so those renew only the queues in
     * which a lock may have expired because of the pause. Otherwise the jobs of a dead consumer would never be delivered again.
     */
    private static final long LONG_PAUSE_MS = 5_000;

    private static final long NO_STEP = Long.MAX_VALUE;
    private static final int REQUESTS_AT_ONCE = 1_000;

    private final RaftMember raft;
    private final LogLeader leader;
    private final LogReplica replica;
    private final FreeSpaceGuard freeSpace;
    private final Duration timeout;

    // Guarded by this.
    private CompletableFuture<Boolean> renewal = CompletableFuture.completedFuture(false);
    private long renewalTerm = -1;
    private long lastStepMs = NO_STEP;
    private long refusedAtRenewal;

    LockRenewal(RaftMember raft, LogLeader leader, LogReplica replica, FreeSpaceGuard freeSpace, Duration timeout) {
        this.freeSpace = freeSpace;
        this.raft = raft;
        this.leader = leader;
        this.replica = replica;
        this.timeout = timeout;
    }

    /** Begins a renewal if one is due. To be called several times a second while this member leads. Does not block. */
    public synchronized void step(long nowMs) {
        var _ = current(nowMs);
        lastStepMs = nowMs;
    }

    /** Returns when the locks have been renewed since the last outage. */
    void awaitRenewal() throws ServiceException {
        leader.requireLeader();
        CompletableFuture<Boolean> renewed = current(leader.nowMs());
        if (!(renewed.isDone()
                ? renewed.join()
                : raft.environment()
                        .orTimeout(renewed.copy(), timeout)
                        .exceptionally(_ -> false)
                        .join())) {
            throw ServiceException.unavailable("the leader has not renewed the locks of jobs yet; try again");
        }
    }

    /** The future says whether the renewal has succeeded. */
    private synchronized CompletableFuture<Boolean> current(long nowMs) {
        long gapMs = lastStepMs == NO_STEP ? 0 : nowMs - lastStepMs;
        long refused = freeSpace.refusals();
        boolean wasFull = refused != refusedAtRenewal && !freeSpace.isFull();
        refusedAtRenewal = wasFull ? refused : refusedAtRenewal;
        if (wasFull || gapMs > PAUSE_MS || raft.term() != renewalTerm || !renewal.getNow(true)) {
            boolean all = wasFull || gapMs > LONG_PAUSE_MS || raft.term() != renewalTerm || !renewal.getNow(false);
            LongPredicate endangered = expiryMs -> all || (expiryMs >= nowMs - gapMs && expiryMs <= nowMs + gapMs);
            renewalTerm = raft.term();
            lastStepMs = NO_STEP;
            boolean needed = replica.supports(StateVersion.LOCK_RENEWAL)
                    && replica.queues().hasJobs();
            renewal = needed
                    ? CompletableFuture.supplyAsync(() -> renewAll(endangered), raft.environment()::startVirtual)
                    : CompletableFuture.completedFuture(true);
        }
        return renewal;
    }

    private boolean renewAll(LongPredicate expiryMs) {
        try {
            for (List<Queues.Id> some : Lists.partition(replica.queues().withLocks(expiryMs), REQUESTS_AT_ONCE)) {
                List<CompletableFuture<?>> applied = new ArrayList<>();
                for (Queues.Id each : some) {
                    applied.add(leader.useQueue(new QueueRequest.RenewLocks(each.logId(), each.queue())));
                }
                raft.environment()
                        .orTimeout(CompletableFuture.allOf(applied.toArray(CompletableFuture<?>[]::new)), timeout)
                        .join();
            }
            return true;
        } catch (ServiceException | RuntimeException e) {
            return false; // leadership has ended, or a queue was removed. The next step begins again
        }
    }
}
