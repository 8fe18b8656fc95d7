package io.walnut.simulation.model;

import io.walnut.node.simulation.BrokenRule;
import io.walnut.units.TimeSpan;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;

/**
 * A record as its writer sees it.
 *
 * @param key null for none
 * @param value null for a delete. Writers make each value unique
 * @param eventMs {@link BatchWriter#BATCH_TIME} for none
 * @param timeToLiveMs {@link BatchWriter#FOR_EVER} for none
 */
public record WrittenRecord(String key, String value, long eventMs, long timeToLiveMs) {
    private static final String DUE = " due ";

    /** Marks a value whose record has further headers, so that the model needs no headers. */
    private static final String TRACED = "+";

    public WrittenRecord(String key, String value) {
        this(key, value, BatchWriter.BATCH_TIME, BatchWriter.FOR_EVER);
    }

    public static ByteBuffer encode(List<WrittenRecord> records) {
        var batch = new BatchWriter();
        for (WrittenRecord record : records) {
            byte[] key = record.key == null ? null : record.key.getBytes(StandardCharsets.UTF_8);
            if (record.value == null) {
                batch.delete(key, List.of(), record.eventMs);
            } else {
                batch.put(
                        key,
                        record.value.getBytes(StandardCharsets.UTF_8),
                        record.headers(),
                        record.eventMs,
                        record.timeToLiveMs);
            }
        }
        return batch.bytes();
    }

    public static List<WrittenRecord> decode(ByteBuffer batch) {
        List<WrittenRecord> records = new ArrayList<>();
        try {
            for (BatchView view = new BatchView().over(batch.duplicate()); view.next(); ) {
                records.add(new WrittenRecord(
                        text(view.key()),
                        view.deletes() ? null : text(view.value()),
                        view.timeMs(BatchWriter.BATCH_TIME),
                        view.timeToLiveMs()));
                records.getLast().checkHeaders(view);
            }
        } catch (MalformedRecordException e) {
            throw new BrokenRule("records are unaltered", e.getMessage());
        }
        return records;
    }

    /** Returns the numbers of the records that are marked as redundant. */
    static BitSet redundant(ByteBuffer batch) {
        var marked = new BitSet();
        try {
            for (BatchView view = new BatchView().over(batch.duplicate()); view.next(); ) {
                marked.set(view.ordinal(), view.isRedundant());
            }
        } catch (MalformedRecordException e) {
            throw new BrokenRule("records are unaltered", e.getMessage());
        }
        return marked;
    }

    /** Returns a value that differs from all others as {@code value} does, and whose record gets several headers. */
    public static String traced(String value) {
        return TRACED + value;
    }

    /** The due time stands between other headers, of which one is empty and two have the same name. */
    public List<Header> headers() {
        List<Header> headers = new ArrayList<>();
        due().ifPresent(time -> headers.add(header("walnut-due", time.toString())));
        if (value != null && value.startsWith(TRACED)) {
            headers.addAll(0, List.of(header("traceparent", Integer.toHexString(value.hashCode())), header("via", "")));
            headers.add(header("via", "proxy"));
        }
        return headers;
    }

    private static Header header(String name, String text) {
        return new Header(name, text.getBytes(StandardCharsets.UTF_8));
    }

    /** A dead letter has more headers than its job, and no due time. */
    private void checkHeaders(BatchView view) {
        if (value != null && value.startsWith(TRACED)) {
            List<String> found = new ArrayList<>();
            view.eachHeader((name, bytes) -> found.add(name + "=" + text(bytes)));
            found.removeIf(header -> header.startsWith("walnut-"));
            List<String> expected = headers().stream()
                    .map(header -> header.name() + "=" + text(ByteBuffer.wrap(header.value())))
                    .filter(header -> !header.startsWith("walnut-"))
                    .toList();
            BrokenRule.check(found.equals(expected), "records are unaltered", () -> this + " has the headers " + found);
        }
    }

    private static String text(ByteBuffer bytes) {
        return bytes == null
                ? null
                : StandardCharsets.UTF_8.decode(bytes.duplicate()).toString();
    }

    /** Returns whether the key, the value, the headers and some more bytes exceed a limit, of which 0 means none. */
    public boolean exceeds(long limitBytes, int moreBytes) {
        return limitBytes > 0
                && (key == null ? 0 : key.length())
                                + (value == null ? 0 : value.length())
                                + headers().stream()
                                        .mapToInt(header -> header.name().length() + header.value().length)
                                        .sum()
                                + moreBytes
                        > limitBytes;
    }

    /** Returns a job with a due time. Its value repeats the header, so that the model needs no headers. */
    public static WrittenRecord dueAt(long timeMs, String value) {
        return new WrittenRecord(null, value + DUE + Instant.ofEpochMilli(timeMs));
    }

    public Optional<Instant> due() {
        return Optional.ofNullable(value)
                .filter(text -> text.contains(DUE))
                .map(text -> Instant.parse(text.substring(text.indexOf(DUE) + DUE.length())));
    }

    public boolean expires() {
        return timeToLiveMs != BatchWriter.FOR_EVER;
    }

    @Override
    public String toString() {
        return value == null
                ? "a delete of " + key
                : (key == null ? "" : key + "=")
                        + value.strip()
                        + (expires() ? " for " + TimeSpan.print(Duration.ofMillis(timeToLiveMs)) : "");
    }
}
