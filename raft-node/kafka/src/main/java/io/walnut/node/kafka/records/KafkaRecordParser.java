package io.walnut.node.kafka.records;

import io.walnut.node.service.batch.DueCheck;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.record.Header;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks the uncompressed records of a Kafka batch, one at a time. Kafka's own parser creates several objects for each record and each
 * header. Numbers are zigzag varints, and a length of -1 means null. For one thread.
 *
 * <pre>
 *  record  length | attributes u8 | time delta | offset delta | key length | key | value length | value | headers | header ...
 *  header  name length | name | value length | value
 * </pre>
 */
final class KafkaRecordParser {
    private static final int MAX_HEADERS = io.walnut.client.Record.MAX_HEADERS;
    private static final int NULL_LENGTH = -1;
    private static final char REPLACEMENT_CHARACTER = 0xFFFD;

    private final byte[] bytes;
    private final int end;
    private final ByteBuffer keyView;
    private final ByteBuffer valueView;
    private final @Nullable DueCheck due;
    private int at;
    private int count;

    // The current record.
    private int recordEnd;
    private long timeDeltaMs;
    private int keyAt;
    private int keyLength;
    private int valueAt;
    private int valueLength;
    private int headersAt;
    private int headerCount;
    private int contentBytes;
    private @Nullable String dueProblem;

    /** @param records must have an accessible array */
    KafkaRecordParser(ByteBuffer records, boolean checksDueTimes) {
        bytes = records.array();
        at = records.arrayOffset() + records.position();
        end = at + records.remaining();
        keyView = ByteBuffer.wrap(bytes);
        valueView = ByteBuffer.wrap(bytes);
        due = checksDueTimes ? new DueCheck(ByteBuffer.wrap(bytes)) : null;
    }

    /** Moves to the next record, and returns false if there is none. */
    boolean next() throws ServiceException {
        if (at == end) {
            return false;
        }
        recordEnd = end;
        int length = length(1);
        recordEnd = at + length;
        at++; // attributes
        timeDeltaMs = number(Long.SIZE);
        long offset = number(Integer.SIZE);
        if (offset != count) {
            throw ServiceException.invalid("a record has the relative offset " + offset + "; expected " + count);
        }
        keyLength = length(NULL_LENGTH);
        keyAt = skip(keyLength);
        valueLength = length(NULL_LENGTH);
        valueAt = skip(valueLength);
        contentBytes = Math.max(0, keyLength) + Math.max(0, valueLength);
        headerCount = length(0);
        headersAt = at;
        dueProblem = null;
        if (headerCount > 0) {
            checkHeaders();
        }
        if (at != recordEnd) {
            throw malformed("has " + (recordEnd - at) + " bytes after its last field");
        }
        count++;
        return true;
    }

    private void checkHeaders() throws ServiceException {
        if (headerCount > MAX_HEADERS) {
            throw ServiceException.tooLarge("a record has " + headerCount + " headers; the limit is " + MAX_HEADERS
                    + ": move some of them into its value");
        }
        for (int i = 0; i < headerCount; i++) {
            int nameLength = length(0);
            int nameAt = skip(nameLength);
            checkName(nameAt, nameLength);
            int length = Math.max(0, length(NULL_LENGTH));
            int from = skip(length);
            contentBytes += nameLength + length;
            if (due != null) {
                due.header(nameAt, nameLength, from, length);
            }
        }
        if (due != null) {
            dueProblem = due.endRecord();
        }
    }

    private void checkName(int from, int length) throws ServiceException {
        int highBits = 0;
        for (int i = from; i < from + length; i++) {
            highBits |= bytes[i];
        }
        if (highBits < 0 && text(from, length).indexOf(REPLACEMENT_CHARACTER) >= 0) {
            throw ServiceException.invalid("the name of a header is not UTF-8, or contains U+FFFD");
        }
    }

    /** Returns the number of records so far, including the current one. */
    int count() {
        return count;
    }

    long timeDeltaMs() {
        return timeDeltaMs;
    }

    /** Returns the size of the record's key, value and headers, without their encoding. */
    int contentBytes() {
        return contentBytes;
    }

    /** Returns why the record's due time is refused, or null. */
    @Nullable
    String dueProblem() {
        return dueProblem;
    }

    int headerCount() {
        return headerCount;
    }

    /** Returns a view that is valid until the next record. */
    @Nullable
    ByteBuffer key() {
        return view(keyView, keyAt, keyLength);
    }

    /** Returns a view that is valid until the next record. */
    @Nullable
    ByteBuffer value() {
        return view(valueView, valueAt, valueLength);
    }

    List<Header> headers() throws ServiceException {
        if (headerCount == 0) {
            return List.of();
        }
        List<Header> headers = new ArrayList<>(headerCount);
        at = headersAt;
        for (int i = 0; i < headerCount; i++) {
            int nameLength = length(0);
            String name = text(skip(nameLength), nameLength);
            int length = length(NULL_LENGTH);
            int from = skip(length);
            headers.add(
                    length == NULL_LENGTH
                            ? Header.withNullValue(name)
                            : new Header(name, Arrays.copyOfRange(bytes, from, from + length)));
        }
        return Collections.unmodifiableList(headers);
    }

    private static @Nullable ByteBuffer view(ByteBuffer view, int from, int length) {
        return length == NULL_LENGTH ? null : view.limit(from + length).position(from);
    }

    private String text(int from, int length) {
        return new String(bytes, from, length, StandardCharsets.UTF_8);
    }

    /** Passes a field, and returns its position. */
    private int skip(int length) {
        int from = at;
        at += Math.max(0, length);
        return from;
    }

    /** Reads a length or count, which cannot exceed the bytes that are left. */
    private int length(int least) throws ServiceException {
        long length = number(Integer.SIZE);
        if (length < least || length > recordEnd - at) {
            throw malformed("has the length " + length + " where " + (recordEnd - at) + " bytes are left");
        }
        return (int) length;
    }

    private long number(int bits) throws ServiceException {
        long zigzag = 0;
        for (int shift = 0; shift < bits && at < recordEnd; shift += 7) {
            byte group = bytes[at++];
            zigzag |= (long) (group & 0x7F) << shift;
            if (group >= 0) {
                return (zigzag >>> 1) ^ -(zigzag & 1);
            }
        }
        throw malformed("has a number that is truncated or too long");
    }

    private ServiceException malformed(String problem) {
        return ServiceException.invalid("the batch is malformed: record " + (count + 1) + " " + problem);
    }
}
