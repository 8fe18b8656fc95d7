package io.walnut.node.raft.transport;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Limits the rate at which a node sends snapshots, to all followers together. Idle time earns no burst. Thread-safe. */
final class SnapshotThrottle {
    private final long bytesPerSecond;
    private final LongSupplier nanoClock;

    /** The earliest time at which the next part may be sent. Guarded by this. */
    private long nextNanos;

    /** @param bytesPerSecond 0 for no limit */
    SnapshotThrottle(long bytesPerSecond, LongSupplier nanoClock) {
        this.bytesPerSecond = bytesPerSecond;
        this.nanoClock = nanoClock;
        this.nextNanos = nanoClock.getAsLong();
    }

    /** Blocks until a part of this size may be sent. */
    void acquire(int bytes) throws InterruptedException {
        TimeUnit.NANOSECONDS.sleep(reserve(bytes));
    }

    /** Reserves the next free time slot for a part, and returns the nanoseconds until that slot begins. */
    synchronized long reserve(int bytes) {
        if (bytesPerSecond == 0) {
            return 0;
        }
        long now = nanoClock.getAsLong();
        long waitNanos = Math.max(0, nextNanos - now);
        nextNanos = now + waitNanos + TimeUnit.SECONDS.toNanos(bytes) / bytesPerSecond;
        return waitNanos;
    }
}
