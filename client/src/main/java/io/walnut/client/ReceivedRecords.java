package io.walnut.client;

import com.google.protobuf.ByteString;
import io.walnut.protocol.v1.CompactedRange;
import io.walnut.protocol.v1.ReadResponse;
import io.walnut.protocol.v1.RecordFilter;
import io.walnut.protocol.v1.StoredBatch;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The records and gaps that a reader has received and not yet delivered. Checks that the nodes account for every offset. For the
 * thread that iterates over the reader.
 */
final class ReceivedRecords {
    private final String log;
    private final ReadOptions options;
    private final boolean tail;
    private final boolean filtered;
    private final Queue<StoredRecord> records = new ArrayDeque<>();
    private final Queue<Gap> gaps = new ArrayDeque<>();

    /** The offset to fetch next. */
    private long next;

    /** How many more records the caller wants. */
    private long wanted;

    /** For a read, the end of the log at the first answer, or at the last one with a compacted range. */
    private long stopAt = Long.MAX_VALUE;

    ReceivedRecords(String log, ReadOptions options, boolean tail) {
        this.log = log;
        this.options = options;
        this.tail = tail;
        this.filtered = !options.filter.equals(RecordFilter.getDefaultInstance());
        this.next = options.from();
        this.wanted = options.maxRecords();
    }

    /** Reports the gaps in front of the next record, and returns that. Null if there is none at hand. */
    @Nullable
    StoredRecord poll() {
        while (!gaps.isEmpty()
                && (records.isEmpty()
                        || gaps.element().fromOffset() < records.element().offset())) {
            options.onGap.accept(gaps.remove());
        }
        return records.poll();
    }

    boolean isEmpty() {
        return records.isEmpty() && gaps.isEmpty();
    }

    /** Returns whether nothing more is to be fetched. */
    boolean isComplete() {
        return wanted == 0 || next >= stopAt;
    }

    long next() {
        return next;
    }

    /** Returns the number of records to ask for; 0 for all. */
    long wanted() {
        return options.maxRecords() == Long.MAX_VALUE ? 0 : wanted;
    }

    /** Keeps the records in front of a damaged batch, even if it throws. */
    void accept(ReadResponse message, String endpoint) {
        if (!tail && (stopAt == Long.MAX_VALUE || message.getCompactedCount() > 0)) {
            stopAt = Math.max(message.getEndOffset(), stopAt == Long.MAX_VALUE ? next : stopAt);
        }
        Queue<CompactedRange> compacted = new ArrayDeque<>(message.getCompactedList());
        BitSet superseded = BitSet.valueOf(message.getSuperseded().asReadOnlyByteBuffer());
        int number = 0;
        Boolean skips = null; // asked at most once for a message, because that can take a call
        for (StoredBatch batch : message.getBatchesList()) {
            advance(batch.getBaseOffset(), compacted, endpoint);
            Set<Long> notOfTopic = new HashSet<>();
            List<StoredRecord> decoded = BatchCodec.decode(log, batch, notOfTopic::add);
            superseded.get(number, number + decoded.size()).stream()
                    .forEach(ordinal -> notOfTopic.add(batch.getBaseOffset() + ordinal));
            number += decoded.size();
            if (skips == null && !notOfTopic.isEmpty()) {
                skips = options.readsWholeTopic();
            }
            for (StoredRecord record : decoded) {
                if (record.offset() == next && !isComplete()) {
                    next++;
                    if ((!filtered || matches(record))
                            && !(Boolean.TRUE.equals(skips) && notOfTopic.contains(record.offset()))) {
                        records.add(record);
                        wanted--;
                    }
                }
            }
        }
        advance(message.getNextOffset(), compacted, endpoint);
    }

    private void advance(long offset, Queue<CompactedRange> compacted, String endpoint) {
        while (next < offset && !isComplete()) {
            long gap = compacted.isEmpty()
                    ? offset
                    : Math.min(offset, compacted.element().getFromOffset());
            if (gap <= next) {
                skip(Gap.Kind.COMPACTED, compacted.remove().getToOffset());
            } else if (filtered) {
                next = gap;
            } else {
                throw ClientErrors.internal(
                        "log '" + log + "': " + endpoint + " skipped the records from offset " + next + " to " + gap,
                        null);
            }
        }
    }

    void skip(Gap.Kind kind, long toOffset) {
        if (toOffset > next) {
            gaps.add(new Gap(kind, next, toOffset));
            next = toOffset;
        }
    }

    /** Checked here as well, because a node of the first release ignores the filter. */
    private boolean matches(StoredRecord record) {
        RecordFilter filter = options.filter;
        ByteString key = record.key().map(ByteString::copyFrom).orElse(null);
        return (!filter.hasKey() || filter.getKey().equals(key))
                && (!filter.hasKeyPrefix() || (key != null && key.startsWith(filter.getKeyPrefix())))
                && filter.getHeadersList().stream()
                        .allMatch(header ->
                                has(record, header.getName(), header.getValue().toByteArray()));
    }

    private static boolean has(StoredRecord record, String name, byte[] value) {
        return record.headers().stream()
                .anyMatch(header -> header.name().equals(name) && Arrays.equals(header.value(), value));
    }
}
