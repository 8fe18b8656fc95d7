package io.walnut.node.raft.repair;

import static io.walnut.node.raft.repair.JobClock.SECOND;

import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.clean.Cleaner;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.ProgressFile;
import io.walnut.wal.SealedFiles.Part;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the deadline of {@code storage.erase-within}. Four times within that time, a <em>pass</em> removes from this member's files every
 * record that was dead when the pass began. A pass should end before the next one is due, so a record goes within half of the time. The other
 * half is for the time during which a deleted log still counts as live.
 */
final class ErasureJob implements Job {
    private static final Logger LOG = LoggerFactory.getLogger(ErasureJob.class);
    private static final int PASSES = 4;
    private static final long RETRY_EVERY = 30 * SECOND;

    /**
     * The free space that erasing needs, in segments. Appends stop below one free segment, and a backup or a snapshot transfer can keep the
     * replaced files for a long time.
     */
    private static final int LEAST_FREE_SEGMENTS = 3;

    private enum State {
        WAITING,
        /** Gives the other members a while to get the entries of the pass, which saves them a snapshot. */
        AWAITING_MEMBERS,
        REWRITING,
        /** Waits until no other file keeps a segment that was replaced. */
        RELEASING
    }

    private final MemberStore store;
    private final JobClock clock;
    private final Cleaner cleaner;
    private final long period;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(ErasureJob.class);

    private State state = State.WAITING;
    private long stepAt;
    private long beganAt;
    private long shrinks;

    // The entries that the pass has yet to look at.
    private long fromLsn;
    private long toLsn;

    private long bytesPerSecond;
    private boolean skippedDamage;
    private long undecodable;
    private String obstacle = "";

    /** When the last complete pass began. */
    private volatile long erasedUpTo;

    /** Persists {@code erasedUpTo}, so that restarts do not postpone the alarm. */
    private final ProgressFile file;

    ErasureJob(MemberStore store, JobClock clock, Cleaner cleaner) {
        this.store = store;
        this.clock = clock;
        this.cleaner = cleaner;
        this.period = store.eraseWithin().toNanos() / PASSES;
        this.stepAt = Math.min(RETRY_EVERY, period / 2);
        this.file = new ProgressFile(store.directory().resolve("erased"));
        if (period > 0) {
            long[] saved = file.read();
            if (saved.length == 0) {
                file.write(clock.epochMs(0));
            } else {
                erasedUpTo =
                        Math.clamp(TimeUnit.MILLISECONDS.toNanos(saved[0] - clock.epochMs(0)), -PASSES * period, 0);
            }
        }
    }

    @Override
    public void step(long now) throws IOException {
        if (period == 0 || now < stepAt) {
            return;
        }
        State before = state;
        try {
            advance(now);
        } finally {
            if (isOverdue() && !obstacle.isEmpty() && (state == before || state == State.WAITING)) {
                warnings.warn("node=" + store.raft().id() + " may miss the deadline of storage.erase-within, because "
                        + obstacle);
            }
        }
    }

    private void advance(long now) throws IOException {
        stepAt = now + Math.min(RETRY_EVERY, period / 16);
        if (store.applied() < Math.max(0, store.snapshotIndex())
                || store.damage().uncheckedLogs() > 0) {
            obstacle = "it has not caught up with its cluster";
            return;
        }
        State before = state;
        state = switch (state) {
            case WAITING -> begin(now);
            case AWAITING_MEMBERS -> awaitMembers(now);
            case REWRITING -> rewrite(now);
            case RELEASING -> release(now);
        };
        if (state != before) {
            stepAt = state == State.WAITING ? beganAt + period : now;
        }
    }

    private State begin(long now) throws IOException {
        if (!cleaner.mayReduce()) {
            obstacle = "the state has an old version; run 'walnut upgrade finalize'";
            return State.WAITING;
        }
        obstacle = "it cannot seal its active segment";
        long applied = store.applied();
        store.wal().roll();
        if (store.state() instanceof LogsState logs) {
            logs.state().renewLayers();
        }
        beganAt = now;
        shrinks = store.log().shrinks();
        skippedDamage = false;
        undecodable = cleaner.undecodable();
        fromLsn = 0;
        toLsn = applied + 1;
        toLsn = remaining().stream().mapToLong(part -> part.lsns().to()).max().orElse(0);
        bytesPerSecond = (long) (2.0 * store.wal().bytesBelow(toLsn) * SECOND / period);
        return State.AWAITING_MEMBERS;
    }

    private State awaitMembers(long now) {
        return store.raft().committedEverywhere() + 1 >= toLsn || now - beganAt >= period / 4
                ? State.REWRITING
                : State.AWAITING_MEMBERS;
    }

    private State rewrite(long now) throws IOException {
        if (shrinks != store.log().shrinks()) { // an installed snapshot has other files
            return begin(now);
        }
        List<Part> parts = remaining();
        if (parts.isEmpty()) {
            return State.RELEASING;
        }
        if (store.pressure().freeBytes().getAsLong() < LEAST_FREE_SEGMENTS * store.segmentBytes()) {
            obstacle = "its disk has less free space than " + LEAST_FREE_SEGMENTS + " segments";
            return State.REWRITING;
        }
        if (store.log().catchingUp().isAnyCatchingUp()) {
            obstacle = "another member is catching up from a snapshot, and would have to begin again";
            return State.REWRITING;
        }
        long end = Math.min(
                store.applied() + 1,
                store.damage().firstFrom(parts.getFirst().lsns().from()));
        List<Part> ready = parts.stream()
                .takeWhile(part -> part.lsns().to() <= end && !part.isHole())
                .toList();
        long before = fromLsn;
        obstacle = "it is still rewriting its segments from entry "
                + parts.getFirst().lsns().from() + " on";
        if (!ready.isEmpty()) {
            fromLsn = cleaner.erase(ready);
        } else if (parts.getFirst().lsns().to() <= store.applied() + 1) {
            skippedDamage = true;
            fromLsn = parts.getFirst().lsns().to();
        }
        stepAt = fromLsn > before ? now : stepAt;
        return State.REWRITING;
    }

    /** Leaves out a hole among the trimmed entries. No repair fills it, and it stays until the next trim. */
    private List<Part> remaining() {
        return store.wal().sealedFiles().parts().stream()
                .filter(part -> !part.isHole() || part.lsns().to() > store.wal().startLsn())
                .filter(part -> part.lsns().to() > fromLsn && part.lsns().from() < toLsn)
                .toList();
    }

    private State release(long now) throws IOException {
        if (shrinks != store.log().shrinks()) {
            return begin(now);
        }
        if (skippedDamage || store.damage().places() > 0) {
            obstacle = "its log is damaged; see 'walnut cluster damage'";
            return State.WAITING;
        }
        if (cleaner.undecodable() != undecodable) {
            obstacle = "a batch cannot be decoded; an earlier warning names it";
            return State.WAITING;
        }
        var files = new ReplacedSegments(store.directory());
        files.deleteQuarantined();
        Optional<Path> left = files.findAny();
        if (left.isPresent()) {
            obstacle = left.get() + " still exists; see the runbook for WalnutAlarmErasure";
            return now - beganAt < period ? State.RELEASING : State.WAITING;
        }
        LOG.info(
                "node={} has erased the records that were removed before entry {}",
                store.raft().id(),
                toLsn);
        obstacle = "";
        erasedUpTo = beganAt;
        file.write(clock.epochMs(beganAt));
        return State.WAITING;
    }

    /** Returns the rate at which a pass would end in time even if it had to write every segment, or 0 between passes. */
    long bytesPerSecond() {
        return state == State.REWRITING ? bytesPerSecond : 0;
    }

    boolean isProgressing(long now) {
        return state != State.WAITING && now >= stepAt;
    }

    /** Whether the passes are late. For any thread. */
    boolean isOverdue() {
        return period > 0 && clock.now() - erasedUpTo > 2 * period;
    }
}
