package io.walnut.node.raft.health;

import io.walnut.node.metrics.ForwardingObserver;
import io.walnut.wal.WalObserver;
import java.time.Duration;
import java.util.function.LongSupplier;

/** Watches how long the syncs of the WAL take, and passes all events on. {@link SlowDiskDetector} covers syncs that do not end. Thread-safe. */
public final class SyncTimes extends ForwardingObserver {
    private static final long SLOW_NANOS = Duration.ofMillis(40).toNanos();
    private static final long SLOW_FOR_NANOS = Duration.ofSeconds(3).toNanos();
    private static final int SLOW_IN_A_ROW = 5;
    /** The time of a larger write is scaled to this size, so that a member that writes more at once does not seem slower. */
    private static final long UNIT_BYTES = 256 << 10;

    private final LongSupplier nanoClock;

    private long averageNanos;
    private long inARow;
    private long firstSlowNanos;
    private long healthyAtNanos;

    public SyncTimes(WalObserver next, LongSupplier nanoClock) {
        super(next);
        this.nanoClock = nanoClock;
        this.healthyAtNanos = nanoClock.getAsLong();
    }

    private synchronized void add(long bytes, long nanos) {
        averageNanos += (nanos / Math.max(1, bytes / UNIT_BYTES) - averageNanos) / 8;
        if (nanos < SLOW_NANOS) {
            inARow = 0;
            return;
        }
        long now = nanoClock.getAsLong();
        if (inARow++ == 0) {
            firstSlowNanos = now - nanos;
        }
        if (inARow >= SLOW_IN_A_ROW && now - firstSlowNanos >= SLOW_FOR_NANOS) {
            healthyAtNanos = now + SlowDiskDetector.HEALTHY_AFTER.toNanos();
        }
    }

    /** A moving average of the recent syncs. */
    public synchronized long micros() {
        return averageNanos / 1_000;
    }

    /** Whether, within the last ten seconds, all syncs took 40 ms or more for three seconds in a row. */
    public synchronized boolean areSlow() {
        return healthyAtNanos - nanoClock.getAsLong() > 0;
    }

    @Override
    public void wrote(int batches, long bytes, long queueNanos, long nanos, boolean durable) {
        if (durable) {
            add(bytes, nanos);
        }
        super.wrote(batches, bytes, queueNanos, nanos, durable);
    }
}
