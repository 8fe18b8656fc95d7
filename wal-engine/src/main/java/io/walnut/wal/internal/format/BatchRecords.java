package io.walnut.wal.internal.format;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The records of a batch on their way into a frame. Payloads are borrowed until the append returns. The records are encoded into
 * the log's buffer, unless they were compressed before ({@link #store}). For one thread.
 */
public final class BatchRecords {
    private static final int FIRST_CAPACITY = 1;

    /** Writes a payload straight into the log's buffer. */
    @FunctionalInterface
    public interface PayloadWriter {
        void encode(ByteBuffer target);
    }

    private long[] tags = new long[FIRST_CAPACITY];
    private int[] lengths = new int[FIRST_CAPACITY];
    private Object[] payloads = new Object[FIRST_CAPACITY]; // ByteBuffer, MemorySegment or PayloadWriter
    private int count;
    private long encodedBytes;
    private int codec;
    private byte @Nullable [] stored; // null: the records are encoded when the log takes them
    private int storedBytes;

    /**
     * Adds a record.
     *
     * @param payload a {@link ByteBuffer}, a {@link MemorySegment} or a {@link PayloadWriter}
     */
    public void add(long tag, int length, Object payload) {
        if (count == tags.length) {
            int capacity = count < 16 ? 16 : count * 2;
            tags = Arrays.copyOf(tags, capacity);
            lengths = Arrays.copyOf(lengths, capacity);
            payloads = Arrays.copyOf(payloads, capacity);
        }
        tags[count] = tag;
        lengths[count] = length;
        payloads[count] = payload;
        count++;
        encodedBytes += FrameFormat.RECORD_HEADER_BYTES + (long) length;
    }

    public int count() {
        return count;
    }

    /** Removes all records and keeps the memory. */
    public void clear() {
        Arrays.fill(payloads, 0, count, null);
        count = 0;
        encodedBytes = 0;
    }

    /** Size of the records without compression. */
    public long encodedBytes() {
        return encodedBytes;
    }

    /**
     * Sets the bytes that are stored in place of the encoded records, until the append returns.
     *
     * @param newCodec how they were compressed; 0 if they were not
     * @param bytes null to encode the records when the log takes them
     */
    public void store(int newCodec, byte @Nullable [] bytes, int length) {
        codec = newCodec;
        stored = bytes;
        storedBytes = length;
    }

    /** How the stored bytes are compressed; 0 if they are not. */
    public int codec() {
        return codec;
    }

    /** Size of the records in their frame. */
    public long storedBytes() {
        return stored == null ? encodedBytes : storedBytes;
    }

    /** Puts the stored bytes at the buffer's position, which must have room for {@link #storedBytes()}. */
    public void putStored(ByteBuffer target, MemorySegment memory) {
        if (stored == null) {
            encode(target, memory);
        } else {
            target.put(stored, 0, storedBytes);
        }
    }

    /**
     * Encodes all records at the buffer's position, which must have room for {@link #encodedBytes()}.
     *
     * @param memory the buffer's memory, from its first byte
     */
    public void encode(ByteBuffer target, MemorySegment memory) {
        for (int i = 0; i < count; i++) {
            int length = lengths[i];
            FrameFormat.putRecordHeader(target, length, tags[i]);
            int position = target.position();
            switch (payloads[i]) {
                case ByteBuffer payload -> {
                    target.put(position, payload, payload.position(), length);
                    target.position(position + length);
                }
                case MemorySegment payload -> {
                    MemorySegment.copy(payload, 0, memory, position, length);
                    target.position(position + length);
                }
                default -> encode((PayloadWriter) payloads[i], target, length);
            }
        }
    }

    private static void encode(PayloadWriter writer, ByteBuffer target, int length) {
        int end = target.position() + length;
        int limit = target.limit();
        ByteOrder order = target.order();
        target.limit(end);
        try {
            writer.encode(target);
            if (target.position() != end) {
                throw new IllegalStateException(
                        "the encoder announced " + length + " bytes and wrote " + (length - (end - target.position())));
            }
        } finally {
            target.limit(limit).order(order); // the encoder may have changed the byte order, which the frame needs
        }
    }
}
