package io.walnut.node.raft.repair;

import static io.walnut.node.raft.repair.JobClock.SECOND;

import io.walnut.node.raft.clean.Cleaner;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.clean.SpacePressure;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/** Decides when the {@link Cleaner} measures, cleans and joins segments. */
final class CleaningJob implements Job {
    private static final long CLEAN_EVERY = 60 * SECOND;
    private static final long REMEASURE_EVERY = TimeUnit.HOURS.toNanos(24);
    private static final long BYTES_PER_SECOND = 32 << 20;

    /** After each step of measuring segments, the job pauses this many times as long as the step took. */
    private static final int PAUSE_FACTOR = 9;

    private enum State {
        /** Waits for the next cleaning. */
        IDLE,
        /** Measures the remaining segments until the next cleaning. */
        MEASURING,
        /** Measures everything, and then cleans however little that frees, without pauses. */
        CLEANING_ALL
    }

    private final MemberStore store;
    private final JobClock clock;
    private final BooleanSupplier allowed;
    private final Runnable onRewritten;
    private final Cleaner cleaner;
    private final AtomicBoolean requested = new AtomicBoolean();
    private State state = State.IDLE;
    private long cleanAt = CLEAN_EVERY;
    private long cleanedAt;
    private long measureAt;
    private long remeasureAt = REMEASURE_EVERY;

    /** @param allowed asked before segments are rewritten */
    CleaningJob(MemberStore store, JobClock clock, BooleanSupplier allowed, Runnable onRewritten) {
        this.store = store;
        this.clock = clock;
        this.allowed = allowed;
        this.onRewritten = onRewritten;
        this.cleaner = new Cleaner(store, bytes -> clock.pace(bytes, BYTES_PER_SECOND));
    }

    @Override
    public void step(long now) throws IOException {
        boolean newRequest = requested.getAndSet(false);
        if (newRequest || now >= remeasureAt) {
            remeasureAt = now + REMEASURE_EVERY;
            cleaner.remeasureAll();
        }
        boolean all = newRequest || isCleaningAll();
        if (all
                || now >= cleanAt
                || (now - cleanedAt >= SpacePressure.INTERVAL.toNanos()
                        && store.pressure().isHigh())) {
            clean(all, now);
        } else if (state == State.MEASURING && now >= measureAt) {
            measure(now);
        }
    }

    private void clean(boolean all, long now) throws IOException {
        boolean more = false;
        long rewrites = cleaner.rewrites();
        try {
            measure(now);
            if (all && state == State.MEASURING) {
                more = true;
            } else {
                more = cleaner.clean(all ? 1 : store.segmentBytes(), allowed);
                more |= cleaner.join(allowed);
            }
        } finally {
            if (all && more) {
                state = State.CLEANING_ALL;
            }
            cleanedAt = clock.now();
            cleanAt = more ? cleanedAt : cleanedAt + CLEAN_EVERY;
            if (cleaner.rewrites() != rewrites) {
                onRewritten.run();
            }
        }
    }

    private void measure(long now) throws IOException {
        state = State.IDLE; // after a failure, the next attempt waits for the next cleaning
        if (cleaner.measure()) {
            state = State.MEASURING;
        }
        long end = clock.now();
        measureAt = end + PAUSE_FACTOR * (end - now);
    }

    boolean isCleaningAll() {
        return state == State.CLEANING_ALL;
    }

    // ---- for any thread

    void request() {
        requested.set(true);
    }

    long freedBytes() {
        return cleaner.freedBytes();
    }
}
