package io.walnut.wal;

import io.walnut.wal.internal.format.BatchRecords;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;

/**
 * Records that are appended together: after a crash, either all of them are there or none.
 *
 * <p>Buffers, memory and encoders are borrowed from the moment they are added until the append or enqueue call returns. Do not
 * change them in between. A payload is the bytes between position and limit, and neither is moved. A batch can be reused. For one
 * thread.
 */
public final class Batch {
    private final BatchRecords records = new BatchRecords();

    public Batch() {}

    public static Batch of(long tag, ByteBuffer payload) {
        return new Batch().add(tag, payload);
    }

    /** Adds a record. The {@code tag} is for the caller's use and is returned with the record. */
    public Batch add(long tag, ByteBuffer payload) {
        records.add(tag, payload.remaining(), payload);
        return this;
    }

    /** Adds a record from memory of up to 2 GiB, on or off the heap. */
    public Batch add(long tag, MemorySegment payload) {
        records.add(tag, Math.toIntExact(payload.byteSize()), payload);
        return this;
    }

    /** Adds a record of {@code length} bytes that the encoder will write. */
    public Batch add(long tag, int length, Encoder encoder) {
        if (length < 0) {
            throw new IllegalArgumentException("negative length " + length);
        }
        records.add(tag, length, encoder);
        return this;
    }

    /** Number of records. */
    public int count() {
        return records.count();
    }

    /** Removes all records and keeps the memory. */
    public void clear() {
        records.clear();
    }

    /** Size of the records in the log without compression, which {@link WalOptions#maxBatchBytes()} limits. */
    public long encodedBytes() {
        return records.encodedBytes();
    }

    BatchRecords records() {
        return records;
    }
}
