package io.walnut.node.raft.transport;

import io.walnut.node.raft.storage.WalRaftLog;
import io.walnut.node.task.Environment;
import io.walnut.node.task.SharedSync;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;
import org.jspecify.annotations.Nullable;

/**
 * Syncs the entries that a follower has received. On a quick disk, the receiving thread does so itself, which saves two switches of thread.
 * On a slow one, other threads do, so that the next entries need not wait in the socket. Thread-safe.
 */
final class FollowerSyncs implements AutoCloseable {
    /** The number of consecutive syncs that must contradict the current choice (quick or slow disk) to change it. */
    private static final int SYNCS_TO_SWITCH = 16;

    /**
     * A sync that takes longer than this is slow. The threshold is higher with few processors, where extra threads cost more time than they
     * save unless a sync takes milliseconds.
     */
    private static final long SLOW_NANOS =
            SharedSync.GAP.toNanos() * (Runtime.getRuntime().availableProcessors() > 2 ? 2 : 8);

    private final ExecutorService threads = Executors.newFixedThreadPool(
            SharedSync.THREADS, Environment.system().threads("peer-sync"));
    private final SharedSync shared = new SharedSync(this::sync);
    private final AtomicBoolean asked = new AtomicBoolean();

    /** The member to sync. One field is enough, because a transport serves only one Raft group. */
    private volatile RaftServer.@Nullable Division division;

    private volatile boolean slow;
    private int contradictions; // guarded by this

    /** Makes the entries of a member durable, in this thread or soon. */
    void request(RaftServer.Division member) {
        division = member;
        if (!slow) {
            sync();
        } else if (asked.compareAndSet(false, true)) {
            try {
                threads.execute(() -> {
                    asked.set(false);
                    shared.run();
                });
            } catch (RejectedExecutionException e) {
                // The member is stopping, and its log syncs as it closes.
            }
        }
    }

    private void sync() {
        RaftServer.Division member = Objects.requireNonNull(division);
        WalRaftLog log = (WalRaftLog) member.getRaftLog();
        if (log.wal().durableLsn() < log.wal().endLsn()) {
            long beganNanos = System.nanoTime();
            log.sync();
            record(System.nanoTime() - beganNanos > SLOW_NANOS);
        }
        LeaderSeam.synced(member); // the member may have become leader meanwhile
    }

    private synchronized void record(boolean wasSlow) {
        contradictions = wasSlow == slow ? 0 : contradictions + 1;
        if (contradictions == SYNCS_TO_SWITCH) {
            contradictions = 0;
            slow = wasSlow;
        }
    }

    @Override
    public void close() {
        threads.shutdown();
    }
}
