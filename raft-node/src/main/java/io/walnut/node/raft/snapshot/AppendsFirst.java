package io.walnut.node.raft.snapshot;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Holds back the next step of a transfer until the entries in flight are committed. An append then waits for the parts that have
 * begun, but not for new ones at each of its writes and syncs. Thread-safe.
 */
public final class AppendsFirst {
    /** Lets a transfer go on if nothing can be committed without its receiver. */
    private static final Duration LONGEST = Duration.ofMillis(10);

    private static final Duration LOOK_EVERY = Duration.ofNanos(200_000);

    private final LongSupplier lastIndex;
    private final LongSupplier commitIndex;
    private final LongSupplier nanoClock;

    public AppendsFirst(LongSupplier lastIndex, LongSupplier commitIndex, LongSupplier nanoClock) {
        this.lastIndex = lastIndex;
        this.commitIndex = commitIndex;
        this.nanoClock = nanoClock;
    }

    /** Does not wait for entries that are appended meanwhile, so constant appends cannot stop a transfer. */
    void await() throws InterruptedException {
        long last = lastIndex.getAsLong();
        long begin = nanoClock.getAsLong();
        synchronized (this) { // one thread polls for all
            while (commitIndex.getAsLong() < last && nanoClock.getAsLong() - begin < LONGEST.toNanos()) {
                Thread.sleep(LOOK_EVERY);
            }
        }
    }
}
