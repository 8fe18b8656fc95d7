package io.walnut.client;

import io.walnut.text.DueHeader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A record to append: a value, and optionally a key and headers. Walnut stores the bytes without interpreting them.
 *
 * <p>Arrays are not copied. Do not change them until the method that appends the record has returned; by then it has encoded the
 * record.
 */
// "Record" is the term of the whole product, so it is worth the clash with java.lang.Record. See package-info.java.
@SuppressWarnings({"AvoidCommonTypeNames", "JavaLangClash"})
public final class Record {
    /** The header with the time before which no queue delivers a record, such as {@code 2026-01-31T09:30:00Z}. */
    public static final String DUE_HEADER = DueHeader.NAME;

    /** Headers that begin with this carry the context of a trace. An idempotency key recognises a repeat even if they differ. */
    public static final String TRACE_HEADER_PREFIX = "walnut-trace-";

    /** The largest number of headers with which a record can be appended. A stored record may have more. */
    public static final int MAX_HEADERS = 1_024;

    private static final byte[] NO_BYTES = {};

    private final byte @Nullable [] key;
    private final byte[] value;
    private final List<Header> headers;
    private final @Nullable Instant time;
    private final boolean deletes;
    private final long timeToLiveMs;

    /** Whether Kafka's clients see a null value instead of an empty one, in a record without a key. */
    private final boolean nullValue;

    private Record(byte @Nullable [] key, byte[] value, List<Header> headers) {
        this(key, value, headers, null, false, 0, false);
    }

    Record(
            byte @Nullable [] key,
            byte[] value,
            List<Header> headers,
            @Nullable Instant time,
            boolean deletes,
            long timeToLiveMs,
            boolean nullValue) {
        this.nullValue = nullValue;
        this.time = time;
        this.deletes = deletes;
        this.timeToLiveMs = timeToLiveMs;
        this.key = key;
        this.value = Objects.requireNonNull(value, "value");
        this.headers = List.copyOf(headers);
    }

    /** Creates a record without a key or headers. The array is not copied. */
    public static Record of(byte[] value) {
        return new Record(null, value, List.of());
    }

    /** Creates a record with a key. An empty key is not the same as none. The arrays are not copied. */
    public static Record of(byte[] key, byte[] value) {
        return new Record(Objects.requireNonNull(key, "key"), value, List.of());
    }

    /**
     * Creates a record that deletes a key. In a log that is {@linkplain LogSettings#withCompactByKey compacted by key}, it supersedes
     * the earlier records of that key, and is later removed itself. Its value is empty.
     */
    public static Record delete(byte[] key) {
        return new Record(Objects.requireNonNull(key, "key"), NO_BYTES, List.of(), null, true, 0, false);
    }

    /** Returns the same record with exactly these headers. An append is refused if there are more than {@link #MAX_HEADERS}. */
    public Record withHeaders(Header... newHeaders) {
        return new Record(key, value, List.of(newHeaders), time, deletes, timeToLiveMs, nullValue);
    }

    /**
     * Returns the same record as a job that no queue delivers before a time. This replaces the header {@link #DUE_HEADER}, so call it after
     * {@link #withHeaders}. Other readers get the record at once. Until an upgrade from 0.4.0 is finalized, an append of such
     * a record fails with {@link WalnutException.Refused}.
     */
    public Record withDueTime(Instant due) {
        return withHeaders(Stream.concat(
                        headers.stream().filter(header -> !DueHeader.isNamed(header.name())),
                        Stream.of(Header.of(DUE_HEADER, due.toString().getBytes(StandardCharsets.US_ASCII))))
                .toArray(Header[]::new));
    }

    boolean hasDueTime() {
        return !headers.isEmpty() && headers.stream().anyMatch(header -> DueHeader.isNamed(header.name()));
    }

    /** Returns the same record with the time at which its event happened, rounded down to milliseconds. */
    public Record withTime(Instant eventTime) {
        return new Record(
                key, value, headers, Instant.ofEpochMilli(eventTime.toEpochMilli()), deletes, timeToLiveMs, nullValue);
    }

    /**
     * Returns the same record with a time after which its key counts as absent. That counts from its {@link #time}, or from when it is
     * appended. Only a log that is {@linkplain LogSettings#withCompactByKey compacted by key} accepts such a record.
     *
     * @throws IllegalArgumentException if the time is shorter than a millisecond
     */
    public Record withTimeToLive(Duration timeToLive) {
        if (timeToLive.toMillis() < 1) {
            throw new IllegalArgumentException("the time to live is " + timeToLive + "; expected 1 ms or more");
        }
        return new Record(key, value, headers, time, deletes, timeToLive.toMillis(), nullValue);
    }

    /** Returns the same record without a time to live, so that any log accepts it. */
    public Record withoutTimeToLive() {
        return new Record(key, value, headers, time, deletes, 0, nullValue);
    }

    /** Returns whether the record deletes its key. */
    public boolean isDelete() {
        return deletes;
    }

    /** Returns the time of the event, if the writer has set one. */
    public Optional<Instant> time() {
        return Optional.ofNullable(time);
    }

    /** Returns the time to live, if the writer has set one. */
    public Optional<Duration> timeToLive() {
        return timeToLiveMs == 0 ? Optional.empty() : Optional.of(Duration.ofMillis(timeToLiveMs));
    }

    /** Returns the encoding of the fields after the headers, which most records do not have. */
    byte[] lastFields() {
        if (time == null && !deletes && timeToLiveMs == 0 && !nullValue) {
            return NO_BYTES;
        }
        var fields = io.walnut.protocol.v1.Record.newBuilder()
                .setDelete(deletes)
                .setTimeToLiveMs(timeToLiveMs)
                .setNullValue(nullValue);
        return (time == null ? fields : fields.setTimeMs(time.toEpochMilli()))
                .build()
                .toByteArray();
    }

    /** Returns the key, if the record has one. The array is not a copy. */
    public Optional<byte[]> key() {
        return Optional.ofNullable(key);
    }

    /** Returns the value. The array is not a copy. */
    public byte[] value() {
        return value;
    }

    /** Returns the headers in their order, as an unmodifiable list. */
    public List<Header> headers() {
        return headers;
    }

    /** Returns the size of key, value and headers before they are encoded. */
    long contentBytes() {
        long bytes = value.length + (long) (key == null ? 0 : key.length);
        for (Header header : headers) {
            bytes += header.name().length() + header.value().length;
        }
        return bytes;
    }

    /** Returns the sizes of the parts, but not their contents, which may be confidential. */
    @Override
    public String toString() {
        return "Record[" + (key == null ? "no key" : "key of " + key.length + " bytes") + ", value of " + value.length
                + " bytes, " + headers.size() + " headers]";
    }
}
