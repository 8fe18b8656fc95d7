package io.walnut.node.metrics;

import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalObserver;

/** Counts the durations of the WAL in histograms, and passes all events on. Thread-safe. */
final class WalDurations implements WalObserver {
    private final WalObserver next;
    private final DurationHistogram queue;
    private final DurationHistogram write;
    private final DurationHistogram sync;
    private final DurationHistogram rollWait;
    private final DurationHistogram heldBack;

    WalDurations(WalObserver next, NodeMetrics metrics) {
        this.next = next;
        this.queue = metrics.histogram(Metric.WALNUT_WAL_APPEND_QUEUE_DURATION_SECONDS);
        this.write = metrics.histogram(Metric.WALNUT_WAL_WRITE_DURATION_SECONDS);
        this.sync = metrics.histogram(Metric.WALNUT_WAL_SYNC_DURATION_SECONDS);
        this.rollWait = metrics.histogram(Metric.WALNUT_WAL_ROLL_WAIT_DURATION_SECONDS);
        this.heldBack = metrics.histogram(Metric.WALNUT_WAL_APPEND_HELD_BACK_DURATION_SECONDS);
    }

    @Override
    public void wrote(int batches, long bytes, long queueNanos, long nanos, boolean durable) {
        queue.record(queueNanos);
        if (durable) {
            recordSync(nanos);
        } else {
            write.record(nanos);
        }
        next.wrote(batches, bytes, queueNanos, nanos, durable);
    }

    @Override
    public void synced(long nanos) {
        recordSync(nanos);
        next.synced(nanos);
    }

    private void recordSync(long nanos) {
        sync.record(nanos);
        NodeEvents.synced(nanos);
    }

    @Override
    public void rolled(long nanos) {
        rollWait.record(nanos);
        next.rolled(nanos);
    }

    @Override
    public void heldBack(long nanos) {
        heldBack.record(nanos);
        next.heldBack(nanos);
    }

    @Override
    public void opened(Wal wal) {
        next.opened(wal);
    }

    @Override
    public void appended(int records, long bytes, long encodeNanos, long nanos) {
        next.appended(records, bytes, encodeNanos, nanos);
    }

    @Override
    public void corrupt(LsnRange lsns) {
        next.corrupt(lsns);
    }

    @Override
    public void poisoned(WalException cause) {
        next.poisoned(cause);
    }
}
