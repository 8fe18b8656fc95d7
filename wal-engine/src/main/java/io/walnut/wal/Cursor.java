package io.walnut.wal;

/**
 * Reads the log in order, across segments, up to what is durable (with {@link Durability.Sync}) or written (otherwise) at each
 * call. Skips LSNs whose records were compacted away. For one thread; appends and other cursors continue meanwhile.
 *
 * <p>Each batch is verified once, when the cursor reaches it. A cursor keeps the file of a sealed segment until it moves on or is
 * closed, even if the segment is trimmed: close it.
 */
public interface Cursor extends RecordView, AutoCloseable {

    /**
     * Moves to the next record.
     *
     * @return false if there is none yet; a later call may find one
     * @throws WalTrimmedException if the log was trimmed beyond the cursor
     * @throws WalCorruptException if the bytes there are damaged; the cursor stays before them
     */
    boolean next() throws WalException;

    /** The LSN that the next successful {@link #next()} will return, or the first after it that a compaction has kept. */
    long nextLsn();

    @Override
    void close();
}
