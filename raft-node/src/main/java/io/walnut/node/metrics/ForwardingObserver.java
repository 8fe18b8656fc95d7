package io.walnut.node.metrics;

import io.walnut.wal.LsnRange;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalObserver;

/** Passes all events of a WAL on to another observer. */
public abstract class ForwardingObserver implements WalObserver {
    private final WalObserver next;

    protected ForwardingObserver(WalObserver next) {
        this.next = next;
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
    public void wrote(int batches, long bytes, long queueNanos, long nanos, boolean durable) {
        next.wrote(batches, bytes, queueNanos, nanos, durable);
    }

    @Override
    public void synced(long nanos) {
        next.synced(nanos);
    }

    @Override
    public void rolled(long nanos) {
        next.rolled(nanos);
    }

    @Override
    public void heldBack(long nanos) {
        next.heldBack(nanos);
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
