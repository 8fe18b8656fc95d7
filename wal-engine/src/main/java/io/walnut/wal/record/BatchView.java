package io.walnut.wal.record;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * An iterator over the records of an encoded batch. {@link #next} verifies a record completely and remembers the positions of
 * its parts. Nothing is copied, and no object is created before a part is requested. Can be reused with {@link #over}. For
 * one thread.
 */
public final class BatchView {
    private static final int LAST_FIELD = 6;
    private static final int LAST_HEADER_FIELD = 2;
    private static final int ABSENT = -1;
    private static final ByteBuffer EMPTY = ByteBuffer.allocate(0).asReadOnlyBuffer();

    private final FieldReader batch = new FieldReader();
    private final FieldReader record = new FieldReader();
    private final FieldReader header = new FieldReader();
    private ByteBuffer bytes = EMPTY;

    private long batchTimeMs;
    private long asOfMs = Long.MIN_VALUE; // before any record expires
    private int ordinal = -1;
    private int recordEnd;
    private int recordAt;
    private int keyAt;
    private int keyLength;
    private int valueAt;
    private int valueLength;
    private int firstHeaderAt;
    private int headerCount;
    private long timeMs;
    private long timeToLiveMs;
    private boolean deletes;
    private boolean redundant;
    private boolean nullValue;
    private boolean nullHeaderValue;

    public BatchView() {}

    /**
     * Starts over with another batch: the remaining bytes of {@code source}, which must not change while they are read. The
     * view is positioned before the first record.
     */
    public BatchView over(ByteBuffer source) {
        return over(source, 0, Long.MIN_VALUE);
    }

    /**
     * Starts over with another batch like {@link #over(ByteBuffer)}, and skips records that have expired at {@code nowMs}.
     */
    public BatchView over(ByteBuffer source, long timeOfBatchMs, long nowMs) {
        batchTimeMs = timeOfBatchMs;
        asOfMs = nowMs;
        ordinal = -1;
        bytes = source.slice().asReadOnlyBuffer();
        batch.over(bytes, 0, bytes.limit());
        return this;
    }

    /**
     * Moves to the next record.
     *
     * @return false if there is none
     * @throws MalformedRecordException if the next bytes are not a valid record; the rest of the batch cannot be used then
     */
    public boolean next() throws MalformedRecordException {
        while (skip()) {
            scan();
            if (!isExpired(batchTimeMs, asOfMs)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Moves past the next record without looking into it, which is much quicker than {@link #next}. Only {@link #end} and {@link #ordinal}
     * are valid afterwards.
     *
     * @return false if there is none
     */
    public boolean skip() throws MalformedRecordException {
        while (batch.hasNext()) {
            long tag = batch.tag();
            if (tag == FieldTags.RECORD) {
                int length = batch.length();
                recordAt = batch.at();
                recordEnd = recordAt + length;
                batch.jumpTo(recordEnd);
                ordinal++;
                return true;
            }
            batch.skip(tag, 1);
        }
        return false;
    }

    private void scan() throws MalformedRecordException {
        keyAt = ABSENT;
        valueAt = ABSENT;
        valueLength = 0;
        headerCount = 0;
        timeMs = BatchWriter.BATCH_TIME;
        timeToLiveMs = BatchWriter.FOR_EVER;
        deletes = false;
        redundant = false;
        nullValue = false;
        record.over(bytes, recordAt, recordEnd);
        while (record.hasNext()) {
            int start = record.at();
            long tag = record.tag();
            if (tag == FieldTags.KEY) {
                keyLength = record.length();
                keyAt = record.at();
                record.jumpTo(keyAt + keyLength);
            } else if (tag == FieldTags.VALUE) {
                valueLength = record.length();
                valueAt = record.at();
                record.jumpTo(valueAt + valueLength);
            } else if (tag == FieldTags.HEADER) {
                int length = record.length();
                if (headerCount++ == 0) {
                    firstHeaderAt = start;
                }
                scanHeader(record.at(), length, null);
                record.jumpTo(record.at() + length);
            } else if (tag == FieldTags.TIME) {
                timeMs = record.number();
            } else if (tag == FieldTags.DELETES) {
                deletes = record.number() != 0;
            } else if (tag == FieldTags.REDUNDANT) {
                redundant = record.number() != 0;
            } else if (tag == FieldTags.NULL_VALUE) {
                nullValue = record.number() != 0;
            } else if (tag == FieldTags.TIME_TO_LIVE) {
                timeToLiveMs = record.number();
                if (timeToLiveMs < 0) {
                    throw new MalformedRecordException("the time to live has more than 63 bits", start);
                }
            } else {
                record.skip(tag, LAST_FIELD);
            }
        }
        if (deletes && (keyAt == ABSENT || valueLength > 0)) {
            throw new MalformedRecordException("a delete must have a key and no value", recordAt);
        }
    }

    private void scanHeader(int from, int length, @Nullable HeaderConsumer consumer) throws MalformedRecordException {
        int nameAt = from;
        int nameLength = 0;
        int headerValueAt = from;
        int headerValueLength = 0;
        boolean isNull = false;
        header.over(bytes, from, from + length);
        while (header.hasNext()) {
            long tag = header.tag();
            if (tag == FieldTags.NAME) {
                nameLength = header.length();
                nameAt = header.at();
                header.jumpTo(nameAt + nameLength);
                header.checkUtf8(nameAt, nameLength);
            } else if (tag == FieldTags.VALUE) {
                headerValueLength = header.length();
                headerValueAt = header.at();
                header.jumpTo(headerValueAt + headerValueLength);
            } else if (tag == FieldTags.NULL_HEADER_VALUE) {
                isNull = header.number() != 0;
            } else {
                header.skip(tag, LAST_HEADER_FIELD);
            }
        }
        if (consumer != null) {
            nullHeaderValue = isNull && headerValueLength == 0;
            consumer.accept(
                    StandardCharsets.UTF_8
                            .decode(bytes.slice(nameAt, nameLength))
                            .toString(),
                    bytes.slice(headerValueAt, headerValueLength));
        }
    }

    /** Receives the headers of a record. */
    @FunctionalInterface
    public interface HeaderConsumer {
        /** Receives a header. The value is a view of the batch. */
        void accept(String name, ByteBuffer value);
    }

    /** Returns the position of the record in the batch, counted from 0 and including skipped records. */
    public int ordinal() {
        return ordinal;
    }

    public boolean hasKey() {
        return keyAt != ABSENT;
    }

    /** Returns a view of the key, or null if the record has none. */
    public @Nullable ByteBuffer key() {
        return keyAt == ABSENT ? null : bytes.slice(keyAt, keyLength);
    }

    /** Returns a view of the value, which is empty for a delete. */
    public ByteBuffer value() {
        return valueAt == ABSENT ? EMPTY : bytes.slice(valueAt, valueLength);
    }

    /** Returns whether the record deletes its key. */
    public boolean deletes() {
        return deletes;
    }

    /** Returns whether the record is a copy of a delete that a consumer of its whole topic skips. */
    public boolean isRedundant() {
        return deletes && redundant;
    }

    /** Returns whether Kafka's clients see a null value instead of an empty one, as they do for every delete. */
    public boolean hasNullValue() {
        return deletes || (nullValue && keyAt == ABSENT && valueLength == 0);
    }

    /** Like {@link #hasNullValue}, for the header that {@link #eachHeader} is passing to its consumer. */
    public boolean hasNullHeaderValue() {
        return nullHeaderValue;
    }

    public int headerCount() {
        return headerCount;
    }

    /** Passes the headers to {@code consumer}, in order. */
    public void eachHeader(HeaderConsumer consumer) {
        if (headerCount == 0) {
            return;
        }
        try {
            record.over(bytes, firstHeaderAt, recordEnd);
            while (record.hasNext()) {
                long tag = record.tag();
                if (tag == FieldTags.HEADER) {
                    int length = record.length();
                    scanHeader(record.at(), length, consumer);
                    record.jumpTo(record.at() + length);
                } else {
                    record.skip(tag, 0);
                }
            }
        } catch (MalformedRecordException e) {
            throw new IllegalStateException("the batch was changed while it was read", e);
        }
    }

    /** Returns the time of the record, or {@code batchTimeMs} if it has none, in milliseconds since the epoch. */
    public long timeMs(long batchTimeMs) {
        return timeMs == BatchWriter.BATCH_TIME ? batchTimeMs : timeMs;
    }

    /** Returns the time after which the record expires, counted from its time, or {@link BatchWriter#FOR_EVER}. */
    public long timeToLiveMs() {
        return timeToLiveMs;
    }

    /** Returns whether the record has expired at {@code nowMs}. */
    public boolean isExpired(long batchTimeMs, long nowMs) {
        if (timeToLiveMs == BatchWriter.FOR_EVER) {
            return false;
        }
        long end = timeMs(batchTimeMs) + timeToLiveMs;
        return end >= timeMs(batchTimeMs) && end <= nowMs; // if the sum overflows, the record never expires
    }

    /** Returns a view of the encoded record. */
    ByteBuffer encoded() {
        return bytes.slice(recordAt, size());
    }

    /** Returns the encoded length of the record. */
    public int size() {
        return recordEnd - recordAt;
    }

    /** Returns the position in the batch at which the record ends. The bytes between two such positions are a batch, too. */
    public int end() {
        return recordEnd;
    }
}
