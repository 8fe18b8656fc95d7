package io.walnut.node.pack;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.archive.BatchSummary;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A batch as the WAL stored it.
 *
 * @param location with the stored time of the append; packs do not keep the slot
 * @param crc32c the checksum of the writer
 * @param bytes null if the batch is lost, and an operator has accepted that. If it was lost in the archive, its LSN is 0
 */
public record ArchivedBatch(
        BatchLocation location, int crc32c, @Nullable ByteBuffer bytes) {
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
