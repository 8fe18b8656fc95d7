package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.node.read.ArchiveReader;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives each of the leader's tasks its turn. A task that fails pauses for longer each time, and does not stop the others. For one thread at a time. */
final class TierLeader {
    private static final Logger LOG = LoggerFactory.getLogger(TierLeader.class);
    private static final String READ_LOCAL = "read local records";
    private static final int LONGEST_PAUSE_INTERVALS = 8;

    /** While the archiver has a backlog, the other tasks get only one round in this many. */
    private static final int BUSY_ROUNDS = 4;

    /** Held during each use of this object, so that an operator's request can run between two rounds. */
    final Lock turn = new ReentrantLock(true);

    final PackSweeper sweeper;
    final PackRewriter rewriter;

    private final TierProblems problems;
    private final Duration interval;
    private final Archiver archiver;
    private final Task archiving;
    private final List<Task> others;
    private long rounds;

    private interface Step {
        boolean run(TierMember.Round round) throws IOException;
    }

    TierLeader(
            TierMember member,
            PackStore store,
            ArchiveReader reader,
            TierProblems problems,
            TierConfig config,
            int entryBytes) {
        var lineages = new LineageWriter(member, store, problems, config);
        var publisher = new PackPublisher(member, store, lineages, entryBytes, config.uploads());
        var pager = new ExtentPager(member, config, entryBytes);
        this.sweeper = new PackSweeper(member, store, lineages, problems, config);
        this.rewriter = new PackRewriter(member, store, publisher, pager, problems, config);
        this.problems = problems;
        this.interval = config.interval();
        this.archiver = new Archiver(member, store, publisher, config);
        this.archiving = new Task("archive records", archiver::step);
        this.others = List.of(
                new Task("write the lineage", lineages::step),
                new Task("keep the pages of extents", pager::step),
                new Task("delete unused packs", sweeper::step),
                new Task("rewrite packs", rewriter::step),
                new Task("apply retention", new ArchiveRetention(member, reader, config)::step));
    }

    /** Returns whether there may be more to do at once. */
    boolean run(TierMember.Round round) {
        boolean more = archiving.run(round);
        problems.report(READ_LOCAL, archiver.stall());
        if (!more || ++rounds % BUSY_ROUNDS == 0) {
            for (Task task : others) {
                more |= task.run(round);
            }
        }
        return more;
    }

    /** Withdraws the problems that only a leader has. */
    void resign() {
        archiver.resign();
        sweeper.resign();
        problems.ended(PackRewriter.ERASE);
        problems.ended(READ_LOCAL);
        problems.ended(archiving.action);
        others.forEach(task -> problems.ended(task.action));
    }

    /** See {@link Archiver#backlogBytes}. */
    long backlogBytes() {
        return archiver.backlogBytes();
    }

    private final class Task {
        final String action;
        private final Step step;
        private int pauseIntervals;
        private long failedMs;

        Task(String action, Step step) {
            this.action = action;
            this.step = step;
        }

        boolean run(TierMember.Round round) {
            if (!round.isAfter(failedMs, interval.multipliedBy(pauseIntervals))
                    || Thread.currentThread().isInterrupted()) {
                return false;
            }
            try {
                boolean more = step.run(round);
                pauseIntervals = 0;
                problems.ended(action);
                return more;
            } catch (CompletionException e) { // the leader has changed, or no majority answers
                LOG.debug("archive: cannot {} now: {}", action, String.valueOf(e.getCause()));
            } catch (IOException | RuntimeException e) {
                if (!Thread.currentThread().isInterrupted()) {
                    problems.failed(action, e);
                }
            }
            failedMs = round.nowMs();
            pauseIntervals = Math.clamp(2L * pauseIntervals, 1, LONGEST_PAUSE_INTERVALS);
            return false;
        }
    }
}
