package io.walnut.wal;

/**
 * Is notified when records become durable, one call at a time and in order.
 *
 * <p>The listener runs in the thread that synced, and delays that thread's return to its caller. Changes of the segments by
 * other threads ({@link Wal#truncateAfter} and similar calls) wait until the listener returns, so it should be quick and must
 * not wait for such a thread. Records that become durable while a change waits are reported after the change, by the thread
 * that made it.
 *
 * <p>The listener may read, append and wait for durability. It may also wait for other threads that append and wait, with two
 * exceptions: while it is itself changing the segments, and if batches are also enqueued, because the listener may be running
 * in the thread that writes those. If the listener throws, the exception is logged and the log continues.
 */
public interface DurableListener {

    /**
     * Every LSN below is durable now. Steps may be skipped. The number falls only after {@link Wal#truncateAfter}, {@link
     * Wal#reset} or {@link Wal#adopt}, which do not call this for the LSNs that they set.
     */
    void onDurable(long durableLsn);

    /** The log accepts no more writes. Called once. */
    void onPoisoned(WalException cause);
}
