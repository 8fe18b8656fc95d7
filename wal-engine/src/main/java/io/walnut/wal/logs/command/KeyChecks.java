package io.walnut.wal.logs.command;

import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.MalformedException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * What the creator of a command has looked up about the keys of a batch. Applying a command reads no file, so the index only checks
 * that these results still hold. Needs version 3 of the state.
 *
 * @param fingerprints the {@link #fingerprint} of each key in the batch, as little-endian i32. Null if the batch may have any key
 */
public record KeyChecks(
        @Nullable ByteBuffer fingerprints,
        @Nullable Condition condition,
        @Nullable Idempotency idempotency) {
    public static final KeyChecks NONE = new KeyChecks(null, null, null);

    /** Used in place of the offset of a key: it has no record, or its newest record deletes it. */
    public static final long ABSENT = -1;

    private static final int CONDITION_BYTES = 4 + 3 * 8;
    private static final int IDEMPOTENCY_BYTES = KeyHash.BYTES + 2 * 8;
    private static final int EARLIER_BYTES = FirstAppend.BYTES - KeyHash.BYTES;

    /** The largest encoded size without fingerprints. */
    public static final int MAX_BYTES = 1 + CONDITION_BYTES + IDEMPOTENCY_BYTES + EARLIER_BYTES;

    private static final int FINGERPRINTS = 1;
    private static final int CONDITION = 2;
    private static final int IDEMPOTENCY = 4;
    private static final int EARLIER = 8;

    /**
     * The newest record of a key must have a certain offset.
     *
     * @param writeCount the value of {@code LogStateMachine.keyWriteCount} before {@code foundOffset} was looked up
     */
    public record Condition(int fingerprint, long expectedOffset, long foundOffset, long writeCount) {}

    /**
     * The batch must not be appended if its idempotency key is in use. {@link FirstAppend} describes the hashes.
     *
     * @param storedEnd the end of {@code LogStateMachine.idempotencyLog} before the id was looked up there, or 0 without that log
     * @param earlier what was found there
     */
    public record Idempotency(
            KeyHash id,
            long contentHash,
            long storedEnd,
            @Nullable FirstAppend earlier) {}

    /** Returns a short hash of a key. If two keys have the same one, a lookup may be repeated needlessly. */
    public static int fingerprint(ByteBuffer key) {
        CRC32C crc = new CRC32C();
        crc.update(key.duplicate());
        return (int) crc.getValue();
    }

    public KeyChecks withoutFingerprints() {
        return new KeyChecks(null, condition, idempotency);
    }

    public boolean isEmpty() {
        return fingerprints == null && condition == null && idempotency == null;
    }

    /** Returns the encoded size. */
    public int sizeBytes() {
        return isEmpty()
                ? 0
                : 1
                        + (fingerprints == null ? 0 : 4 + fingerprints.remaining())
                        + (condition == null ? 0 : CONDITION_BYTES)
                        + (idempotency == null
                                ? 0
                                : IDEMPOTENCY_BYTES + (idempotency.earlier == null ? 0 : EARLIER_BYTES));
    }

    void writeTo(ByteBuffer target) {
        FirstAppend earlier = idempotency == null ? null : idempotency.earlier;
        target.put((byte) ((fingerprints == null ? 0 : FINGERPRINTS)
                | (condition == null ? 0 : CONDITION)
                | (idempotency == null ? 0 : IDEMPOTENCY)
                | (earlier == null ? 0 : EARLIER)));
        if (fingerprints != null) {
            target.putInt(fingerprints.remaining()).put(fingerprints.duplicate());
        }
        if (condition != null) {
            target.putInt(condition.fingerprint)
                    .putLong(condition.expectedOffset)
                    .putLong(condition.foundOffset)
                    .putLong(condition.writeCount);
        }
        if (idempotency != null) {
            idempotency.id.writeTo(target).putLong(idempotency.contentHash).putLong(idempotency.storedEnd);
        }
        if (earlier != null) {
            earlier.writeFields(target);
        }
    }

    static KeyChecks read(Bytes source) throws MalformedException {
        int parts = source.u8();
        if (parts == 0 || parts >= 2 * EARLIER || (parts & (IDEMPOTENCY | EARLIER)) == EARLIER) {
            throw new MalformedException("append item: the checks of its keys have the flags " + parts);
        }
        ByteBuffer fingerprints = (parts & FINGERPRINTS) == 0 ? null : source.view();
        if (fingerprints != null && fingerprints.remaining() % Integer.BYTES != 0) {
            throw new MalformedException("append item: " + fingerprints.remaining() + " bytes of fingerprints");
        }
        Condition condition =
                (parts & CONDITION) == 0 ? null : new Condition(source.i32(), source.i64(), source.i64(), source.i64());
        if ((parts & IDEMPOTENCY) == 0) {
            return new KeyChecks(fingerprints, condition, null);
        }
        var id = new KeyHash(source.i64(), source.i64());
        return new KeyChecks(
                fingerprints,
                condition,
                new Idempotency(
                        id,
                        source.i64(),
                        source.i64(),
                        (parts & EARLIER) == 0 ? null : FirstAppend.readFields(id, source)));
    }
}
