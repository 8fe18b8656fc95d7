package io.walnut.wal.store;

import io.walnut.wal.record.BatchView;
import java.nio.ByteBuffer;

/**
 * A batch read from a log.
 *
 * @param baseOffset offset of the first record
 * @param readMs time at which the batch was read, by the clock of the store
 * @param bytes the batch as it was written, including expired records; read-only
 */
public record StoredBatch(long baseOffset, int count, long timestampMs, long readMs, ByteBuffer bytes) {

    /**
     * Points {@code view} at the records of this batch and returns it. The view skips records that had expired when the batch
     * was read, so their offsets are missing.
     */
    public BatchView records(BatchView view) {
        return view.over(bytes, timestampMs, readMs);
    }

    /** Returns the offset after the last record. */
    public long endOffset() {
        return baseOffset + count;
    }
}
