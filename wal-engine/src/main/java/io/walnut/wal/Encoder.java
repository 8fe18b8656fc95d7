package io.walnut.wal;

import io.walnut.wal.internal.format.BatchRecords;
import java.nio.ByteBuffer;

/** Writes a payload straight into the log's buffer. */
@FunctionalInterface
public interface Encoder extends BatchRecords.PayloadWriter {

    /**
     * Puts exactly the announced number of bytes at the buffer's position. It runs once, on the appending thread, and under the
     * log's lock unless the batch is compressed. Prepare everything before, and only copy here. Do not keep the buffer, write
     * below its position, or call the log. The buffer is little endian; you may change its byte order.
     */
    @Override
    void encode(ByteBuffer target);
}
