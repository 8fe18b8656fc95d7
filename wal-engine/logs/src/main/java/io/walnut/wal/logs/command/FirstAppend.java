package io.walnut.wal.logs.command;

import io.walnut.wal.logs.Bytes;
import java.nio.ByteBuffer;

/**
 * The result of the first append with an idempotency key. Its times are stored ones; see {@code Rewinds}.
 *
 * @param id the hash of the log's id and the idempotency key
 * @param contentHash the hash of the records
 * @param expiresMs {@code timestampMs} plus the log's window
 */
public record FirstAppend(KeyHash id, long contentHash, long firstOffset, long timestampMs, long expiresMs) {
    public static final int BYTES = KeyHash.BYTES + 4 * Long.BYTES;

    /** Returns the key of the record that holds an id in {@code Keys.idempotencyLog}. */
    public static ByteBuffer recordKey(KeyHash id) {
        return id.writeTo(ByteBuffer.allocate(KeyHash.BYTES)).flip();
    }

    /** Decodes the value of such a record. */
    public static FirstAppend read(KeyHash id, ByteBuffer value) {
        ByteBuffer fields = value.slice();
        return new FirstAppend(id, fields.getLong(), fields.getLong(), fields.getLong(), fields.getLong());
    }

    /** Returns the value of such a record. */
    public ByteBuffer recordValue() {
        return writeFields(ByteBuffer.allocate(BYTES - KeyHash.BYTES)).flip();
    }

    /** Decodes what {@link #writeFields} has written to a little-endian buffer. */
    public static FirstAppend readFields(KeyHash id, Bytes source) {
        return new FirstAppend(id, source.i64(), source.i64(), source.i64(), source.i64());
    }

    public ByteBuffer writeFields(ByteBuffer target) {
        return target.putLong(contentHash)
                .putLong(firstOffset)
                .putLong(timestampMs)
                .putLong(expiresMs);
    }
}
