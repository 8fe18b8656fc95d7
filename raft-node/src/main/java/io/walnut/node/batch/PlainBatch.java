package io.walnut.node.batch;

import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;

/**
 * An encoded {@code RecordBatch} without compression, and the CRC32C that it must have.
 *
 * @param erased the positions, in the writer's batch, of the records that are left out; see {@link SparseBatch}
 */
public record PlainBatch(ByteBuffer records, int crc32c, OffsetRanges erased) {
    public PlainBatch(ByteBuffer records, int crc32c) {
        this(records, crc32c, OffsetRanges.NONE);
    }
}
