package io.walnut.wal.record;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes records into the bytes of a batch. Allocates only its buffer, which grows as needed and is reused after
 * {@link #clear}. For one thread.
 */
public final class BatchWriter {
    /** Used in place of a time: the record has the time of its batch. */
    public static final long BATCH_TIME = Long.MIN_VALUE;

    /** Used in place of a time to live: the record never expires. */
    public static final long FOR_EVER = 0;

    private static final int FIRST_CAPACITY = 256;
    private static final int FLAG_BYTES = 2;

    private byte[] buffer;
    private int size;
    private int count;

    public BatchWriter() {
        this(FIRST_CAPACITY);
    }

    /** Creates a writer whose buffer does not have to grow for a batch of up to this length. */
    public BatchWriter(int capacityBytes) {
        buffer = new byte[capacityBytes];
    }

    /** Adds a record that consists only of a value. */
    public BatchWriter put(byte[] value) {
        return put(null, value, List.of(), BATCH_TIME, FOR_EVER);
    }

    /** Adds a record with a key, whose value replaces earlier ones of that key. */
    public BatchWriter put(byte[] key, byte[] value) {
        return put(key, value, List.of(), BATCH_TIME, FOR_EVER);
    }

    /**
     * Adds a record.
     *
     * @param timeMs time of the record in milliseconds since the epoch, or {@link #BATCH_TIME}
     * @param timeToLiveMs time after which the record expires, counted from {@code timeMs}, or {@link #FOR_EVER}
     */
    public BatchWriter put(byte @Nullable [] key, byte[] value, List<Header> headers, long timeMs, long timeToLiveMs) {
        if (timeToLiveMs < 0) {
            throw new IllegalArgumentException(
                    "time to live of " + timeToLiveMs + " ms; expected 0 (no limit) or more");
        }
        begin(key, value.length, headers, timeMs, timeToLiveMs, false);
        if (value.length > 0) {
            bytes(FieldTags.VALUE, value);
        }
        headersAndTime(headers, timeMs);
        if (timeToLiveMs != FOR_EVER) {
            number(FieldTags.TIME_TO_LIVE, timeToLiveMs);
        }
        return this;
    }

    /** Adds a record that deletes a key. */
    public BatchWriter delete(byte[] key) {
        return delete(key, List.of(), BATCH_TIME);
    }

    /** Adds a record that deletes a key, with headers and a time in milliseconds since the epoch or {@link #BATCH_TIME}. */
    public BatchWriter delete(byte[] key, List<Header> headers, long timeMs) {
        begin(key, 0, headers, timeMs, FOR_EVER, true);
        headersAndTime(headers, timeMs);
        number(FieldTags.DELETES, 1);
        return this;
    }

    /**
     * Adds a record as Kafka has it. With a key, a null value makes it a delete.
     *
     * @param timeMs time of the record in milliseconds since the epoch, or {@link #BATCH_TIME}
     */
    public BatchWriter add(@Nullable ByteBuffer key, @Nullable ByteBuffer value, List<Header> headers, long timeMs) {
        writeLength(
                key == null ? 0 : fieldSize(key.remaining()),
                value == null ? FLAG_BYTES : optionalSize(value.remaining()),
                headers,
                timesSize(timeMs, FOR_EVER));
        if (key != null) {
            bytes(FieldTags.KEY, key);
        }
        if (value != null && value.hasRemaining()) {
            bytes(FieldTags.VALUE, value);
        }
        headersAndTime(headers, timeMs);
        if (value == null) {
            number(key == null ? FieldTags.NULL_VALUE : FieldTags.DELETES, 1);
        }
        return this;
    }

    /** Adds the record at which a view is, with its bytes unchanged, and may mark it as {@linkplain BatchView#isRedundant redundant}. */
    public BatchWriter copy(BatchView record, boolean redundant) {
        ByteBuffer encoded = record.encoded();
        writeLength(encoded.remaining(), redundant ? FLAG_BYTES : 0, List.of(), 0);
        encoded.get(0, buffer, size, encoded.remaining());
        size += encoded.remaining();
        if (redundant) {
            number(FieldTags.REDUNDANT, 1);
        }
        return this;
    }

    /** Returns the length of the batch so far. */
    public int size() {
        return size;
    }

    /** Returns the number of records so far. */
    public int count() {
        return count;
    }

    /** Returns a view of the encoded batch. It is valid until the next record is added or {@link #clear} is called. */
    public ByteBuffer bytes() {
        return ByteBuffer.wrap(buffer, 0, size).slice();
    }

    /** Removes all records, but keeps the buffer. */
    public void clear() {
        size = 0;
        count = 0;
    }

    /** Writes the length of the record, and its key. */
    private void begin(
            byte @Nullable [] key, int valueLength, List<Header> headers, long timeMs, long ttlMs, boolean deletes) {
        writeLength(
                key == null ? 0 : fieldSize(key.length),
                deletes ? FLAG_BYTES : optionalSize(valueLength),
                headers,
                timesSize(timeMs, ttlMs));
        if (key != null) {
            bytes(FieldTags.KEY, key);
        }
    }

    /** Makes room for a record whose fields have these encoded sizes, and writes its tag and length. */
    private void writeLength(int keySize, int valueSize, List<Header> headers, int timesSize) {
        int length = Math.addExact(keySize, valueSize);
        for (int i = 0; i < headers.size(); i++) {
            length = Math.addExact(length, fieldSize(headerSize(headers.get(i))));
        }
        length = Math.addExact(length, timesSize);
        int needed = Math.addExact(size, fieldSize(length));
        if (needed > buffer.length) {
            buffer =
                    Arrays.copyOf(buffer, (int) Math.max(needed, Math.min(Integer.MAX_VALUE - 64, 2L * buffer.length)));
        }
        buffer[size++] = FieldTags.RECORD;
        varint(length);
        count++;
    }

    private void headersAndTime(List<Header> headers, long timeMs) {
        for (int i = 0; i < headers.size(); i++) {
            Header header = headers.get(i);
            buffer[size++] = FieldTags.HEADER;
            varint(headerSize(header));
            if (header.nameBytes.length > 0) {
                bytes(FieldTags.NAME, header.nameBytes);
            }
            if (header.value.length > 0) {
                bytes(FieldTags.VALUE, header.value);
            } else if (header.nullValue) {
                number(FieldTags.NULL_HEADER_VALUE, 1);
            }
        }
        if (timeMs != BATCH_TIME) {
            number(FieldTags.TIME, timeMs);
        }
    }

    private static int timesSize(long timeMs, long ttlMs) {
        return (timeMs == BATCH_TIME ? 0 : 1 + varintSize(timeMs)) + (ttlMs == FOR_EVER ? 0 : 1 + varintSize(ttlMs));
    }

    private static int headerSize(Header header) {
        return Math.addExact(
                optionalSize(header.nameBytes.length),
                header.nullValue ? FLAG_BYTES : optionalSize(header.value.length));
    }

    private static int optionalSize(int length) {
        return length == 0 ? 0 : fieldSize(length);
    }

    private static int fieldSize(int length) {
        return Math.addExact(1 + varintSize(length), length);
    }

    private static int varintSize(long value) {
        return Math.max(1, (70 - Long.numberOfLeadingZeros(value)) / 7);
    }

    private void bytes(byte tag, byte[] source) {
        buffer[size++] = tag;
        varint(source.length);
        System.arraycopy(source, 0, buffer, size, source.length);
        size += source.length;
    }

    private void bytes(byte tag, ByteBuffer source) {
        buffer[size++] = tag;
        varint(source.remaining());
        source.get(source.position(), buffer, size, source.remaining());
        size += source.remaining();
    }

    private void number(byte tag, long value) {
        buffer[size++] = tag;
        varint(value);
    }

    private void varint(long value) {
        long rest = value;
        while ((rest & ~0x7FL) != 0) {
            buffer[size++] = (byte) (rest | 0x80);
            rest >>>= 7;
        }
        buffer[size++] = (byte) rest;
    }
}
