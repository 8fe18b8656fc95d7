package io.walnut.node.metrics;

import io.walnut.wal.WalObserver;

/** Counts the durations of the WAL in histograms, and passes all events on. Thread-safe. */
final class WalDurations extends ForwardingObserver {
    private final DurationHistogram queue;
    private final DurationHistogram write;
    private final DurationHistogram sync;
    private final DurationHistogram rollWait;
    private final DurationHistogram heldBack;

    WalDurations(WalObserver next, NodeMetrics metrics) {
        super(next);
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
        super.wrote(batches, bytes, queueNanos, nanos, durable);
    }

    @Override
    public void synced(long nanos) {
        recordSync(nanos);
        super.synced(nanos);
    }

    private void recordSync(long nanos) {
        sync.record(nanos);
        NodeEvents.synced(nanos);
    }

    @Override
    public void rolled(long nanos) {
        rollWait.record(nanos);
        super.rolled(nanos);
    }

    @Override
    public void heldBack(long nanos) {
        heldBack.record(nanos);
        super.heldBack(nanos);
    }
}
