package io.walnut.node.service;

import io.walnut.wal.logs.Command;
import java.nio.ByteBuffer;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A batch that a client wants to append.
 *
 * @param records the encoded {@code RecordBatch}. The service keeps the buffer and does not copy it, so it must not change afterwards.
 *     Pass a buffer with an accessible array, because any other is copied while it is checked
 * @param count the number of records, according to the client
 * @param crc32c the checksum of {@code records}, according to the client
 * @param producer null if retries of the batch need not be recognised
 * @param expectedOffset the offset that the first record must get
 * @param writerEpoch {@link Command#NO_EPOCH} for none
 * @param traceparent the W3C trace context of the client, or empty
 */
public record NewBatch(
        String log,
        ByteBuffer records,
        int count,
        int crc32c,
        @Nullable Stamp producer,
        OptionalLong expectedOffset,
        long writerEpoch,
        String traceparent) {
    /**
     * Identifies a batch among those of its producer.
     *
     * @param beganAt the end of the log before the producer's first append, if the client knows it
     */
    public record Stamp(long producerId, int epoch, long sequence, OptionalLong beganAt) {}

    int sizeBytes() {
        return records.remaining();
    }
}
