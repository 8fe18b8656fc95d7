package io.walnut.node.pack;

import io.walnut.node.batch.SparseBatch;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.archive.BatchSummary;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A batch as the WAL stored it.
 *
 * @param location with the stored time of the append; before state 6, the slot is 0 unless the log indexed its keys when the batch was archived
 * @param crc32c the checksum of the writer
 * @param bytes null if the batch is lost, and an operator has accepted that. If it was lost in the archive, its LSN is 0
 */
public record ArchivedBatch(
        BatchLocation location, int crc32c, @Nullable ByteBuffer bytes) {

    /** Returns the batch without its dead records. Fails if this node cannot decode it. */
    ArchivedBatch withOnly(LiveOffsets live) throws IOException {
        if (bytes == null || live.count(location) == location.count()) {
            return this;
        }
        SparseBatch sparse = SparseBatch.of(bytes, crc32c, location.baseOffset(), live);
        return new ArchivedBatch(location, sparse.crc32c(), sparse.stored());
    }

    int length() {
        return bytes == null ? 0 : bytes.remaining();
    }

    /** @param fromOffset where the previous batch ends */
    BatchSummary summary(long fromOffset) {
        long timeMs = location.timestampMs();
        RecordTimes times = location.recordTimes();
        return new BatchSummary(
                fromOffset,
                location.endOffset(),
                length(),
                timeMs,
                timeMs,
                times.highestMs(),
                times.usesAppendTime() ? timeMs : Long.MIN_VALUE);
    }
}
