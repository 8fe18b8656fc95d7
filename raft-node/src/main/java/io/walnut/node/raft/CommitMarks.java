package io.walnut.node.raft;

import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;

/**
 * Has a leader write into its log how far that is committed, shortly after a commit. A restarted member applies up to the last
 * mark without waiting for a leader, and the mark proves to recovery that the entries before it were durable. Ratis would write
 * one for each commit, which doubles the syncs and messages of a single append. Thread-safe.
 */
final class CommitMarks {
    private static final Duration DELAY = Duration.ofMillis(100);
    /** A mark would delay the entries in flight by a sync, so it is put off this often while there are any. */
    private static final int ATTEMPTS = 10;

    private final RaftServer.Division division;
    private final ScheduledExecutorService timer;
    private final AtomicBoolean due = new AtomicBoolean();
    private volatile long committed;

    CommitMarks(RaftServer.Division division, ScheduledExecutorService timer) {
        this.division = division;
        this.timer = timer;
    }

    /** To be called in order for each applied entry that is not a mark. */
    void applied(long index) {
        committed = index;
        if (division.getInfo().isLeader() && due.compareAndSet(false, true)) {
            markLater(1);
        }
    }

    private void markLater(int attempt) {
        try {
            var _ = timer.schedule(() -> mark(attempt), DELAY.toMillis(), TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            // The member is stopping. The next leader writes a mark.
        }
    }

    private void mark(int attempt) {
        if (attempt < ATTEMPTS
                && division.getRaftLog().getNextIndex() > division.getRaftLog().getLastCommittedIndex() + 1) {
            markLater(attempt + 1);
            return;
        }
        due.set(false);
        LeaderSeam.markCommitted(division, committed);
    }
}
