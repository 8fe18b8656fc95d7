package io.walnut.node.raft.state;

import io.walnut.node.task.PeriodicTask;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.LeaderSeam;

/**
 * Makes a leader record the commit index in its log, shortly after a commit. A restarted member applies up to the last
 * mark without waiting for a leader, and the mark proves to recovery that the entries before it were durable. Ratis would write
 * one for each commit, which doubles the syncs and messages of a single append. Thread-safe.
 *
 * <p>The first marks of a Raft group and of a term are not delayed. A restarted member that finds none assumes that its group is new or has just been promoted, and counts the votes of members with an empty disk.
 */
final class CommitMarks {
    private static final Duration DELAY = Duration.ofMillis(100);
    /** A mark would delay the entries in flight by a sync, so it is postponed up to this many times while there are any. */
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
        boolean first = committed == 0 && index > 0; // Ratis writes no mark for entry 0
        committed = index;
        if (!division.getInfo().isLeader()) {
            return;
        }
        if (!division.getInfo().isLeaderReady()) {
            // This is the first entry of the term, which the applier's own thread applies. Its mark precedes all
            // commands of the term.
            if (index == division.getRaftConf().getLogEntryIndex()) {
                LeaderSeam.markCommitted(division, index);
            }
        } else if (first) {
            markLater(Duration.ZERO, ATTEMPTS);
        } else if (due.compareAndSet(false, true)) {
            markLater(DELAY, 1);
        }
    }

    private void markLater(Duration delay, int attempt) {
        try {
            var _ = timer.schedule(
                    new PeriodicTask("record the commit index", () -> mark(attempt)),
                    delay.toMillis(),
                    TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            // The member is stopping. The next leader writes a mark.
        }
    }

    private void mark(int attempt) {
        if (attempt < ATTEMPTS
                && division.getRaftLog().getNextIndex() > division.getRaftLog().getLastCommittedIndex() + 1) {
            markLater(DELAY, attempt + 1);
            return;
        }
        due.set(false);
        LeaderSeam.markCommitted(division, committed);
    }
}
