package io.walnut.wal;

/**
 * Is notified of what a log does and how long it takes, for metrics and traces. Called by many threads, some of which hold the log's
 * lock: be quick, only count, and never call the log. It must not throw. An exception poisons the log, or is thrown by a call
 * that has succeeded, such as an append whose records are durable.
 *
 * <p>All times are in nanoseconds.
 */
public interface WalObserver {
    /** Does nothing. */
    WalObserver NONE = new WalObserver() {};

    /** The log was opened. {@link Wal#recoveryReport} has the details. */
    default void opened(Wal wal) {}

    /**
     * A thread has appended a batch and waited for it.
     *
     * @param bytes size in the log, without frame and padding
     * @param encodeNanos from the call until the batch was in memory and had its LSNs, including back-pressure
     * @param nanos from the call to its return
     */
    default void appended(int records, long bytes, long encodeNanos, long nanos) {}

    /**
     * A group of batches was written.
     *
     * @param bytes on disk, including padding
     * @param queueNanos from the first batch of the group to the start of the write
     * @param nanos of the write, including the sync if it is durable
     */
    default void wrote(int batches, long bytes, long queueNanos, long nanos, boolean durable) {}

    /** Data that had been written without a sync was synced. */
    default void synced(long nanos) {}

    /** A segment was begun. {@code nanos} is the time that appends waited for its file. */
    default void rolled(long nanos) {}

    /** An append waited for memory. */
    default void heldBack(long nanos) {}

    /** A read, a scrub or an open has found damaged bytes. */
    default void corrupt(LsnRange lsns) {}

    /** The log accepts no more writes. */
    default void poisoned(WalException cause) {}
}
