package io.walnut.wal.logs.state;

import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.HeapUsage.Amount;
import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.check.Violations;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the totals of {@link HeapUsage} up to date. It subtracts a log before a command changes it and adds it again afterwards,
 * which takes constant time for each changed log. The applying thread updates the totals; any thread may read them.
 *
 * <p>The sizes assume compressed references, which the JVM uses for heaps below 32 GiB. {@code HeapUsageTest} compares them with
 * the real heap.
 *
 * <p>On JDK 25, with names of 16 characters (each further character adds one byte):
 *
 * <ul>
 *   <li>a log takes 155 B while it is empty, and 265 B with a batch and a producer. Its first setting, cursor or writer epoch adds up
 *       to 450 B, and each archived extent 150 B;
 *   <li>a cursor takes 145 B, or 200 B while it is leased;
 *   <li>a range of unfinished jobs takes 168 B, plus its error;
 *   <li>a producer takes 240 B, plus 45 B for each further batch up to 32, and much less in an idle log with up to 16 producers;
 *   <li>a compacted or aborted range takes 3 to 5 B, and a batch that is not in an index file yet 8 B.
 * </ul>
 */
public final class HeapMeter {
    private static final int LOG_BYTES = 120;
    private static final int FIRST_BATCH_BYTES = 40;
    private static final int EXTRAS_BYTES = 304;
    private static final int RETENTION_BYTES = 48;
    private static final int EXTENT_BYTES = 152;
    private static final int HOLD_BYTES = 64;
    private static final int BATCH_BYTES = 8;
    private static final int TOPIC_BYTES = 64;
    private static final int DELETION_BYTES = 96;
    private static final int TOPIC_ITEM_BYTES = 32;
    private static final int BOUNDARY_BYTES = 36;
    private static final int KEY_METADATA_BYTES = 80;
    private static final int SWITCH_BYTES = 20;
    private static final int HISTORY_GAPS_BYTES = 88;

    private final LogsById byId;
    private Set<Long> changing = new HashSet<>();
    private long logBytes;
    private long cursorCount;
    private long cursorBytes;
    private long producerCount;
    private long producerBytes;
    private long rangeCount;
    private long rangeBytes;
    private long transactionBytes;
    private long jobCount;
    private long jobBytes;

    private volatile HeapUsage settled;

    HeapMeter(LogsById byId) {
        this.byId = byId;
        this.settled = totals();
    }

    /** Returns the heap that an array of bytes takes. */
    static int arrayBytes(int length) {
        return (16 + length + 7) & ~7;
    }

    /** Returns the heap that a string takes. */
    public static int stringBytes(String text) {
        int bits = 0;
        for (int i = 0; i < text.length(); i++) {
            bits |= text.charAt(i);
        }
        return text.isEmpty() ? 0 : 24 + arrayBytes(bits < 256 ? text.length() : 2 * text.length());
    }

    /** Returns about the heap that this many new logs of a series take, if they have settings. */
    public static long seriesBytes(String name, long logs, LogSettings retention) {
        return logs
                * (LOG_BYTES
                        + arrayBytes(name.length() + "/99999".length())
                        + EXTRAS_BYTES
                        + retentionBytes(retention));
    }

    private static long retentionBytes(LogSettings retention) {
        return retention.equals(LogSettings.KEEP_ALL) ? 0 : RETENTION_BYTES;
    }

    private static long topicBytes(TopicState topic) {
        return topic.equals(TopicState.SINGLE)
                ? 0
                : TOPIC_BYTES
                        + (long) TOPIC_ITEM_BYTES
                                * (topic.sizes().size()
                                        + topic.settings().size()
                                        + topic.cursors().size()
                                        + topic.queues().size());
    }

    private static long boundaryBytes(Boundaries boundaries) {
        return boundaries.last() == 0
                ? 0
                : BOUNDARY_BYTES * (1L + boundaries.ends().size());
    }

    private static long keyMetadataBytes(KeyMetadata keys) {
        return keys.equals(KeyMetadata.NONE)
                ? 0
                : KEY_METADATA_BYTES
                        + (long) SWITCH_BYTES * keys.compactionSwitches().size();
    }

    private static long recoveryBytes(LogState log) {
        return log.importedState().length
                + 2L * TOPIC_ITEM_BYTES * log.keyScopes().size() // a restore adds a scope, and an id to the origin
                + (log.deletion() == null ? 0 : DELETION_BYTES);
    }

    /** Returns the heap that the first settings of this many logs take. */
    public static long extrasBytes(long logs) {
        return logs * EXTRAS_BYTES;
    }

    /** Must be called before a command creates, changes or deletes the log with this id. */
    void beforeChange(long id) {
        if (changing.add(id)) {
            add(byId.stored(id), -1);
        }
    }

    /** Must be called after each command. */
    public void settle() {
        if (!changing.isEmpty()) {
            changing.forEach(id -> add(byId.stored(id), 1));
            changing = new HashSet<>(); // clearing takes as long as the largest command so far
            settled = totals();
        }
    }

    private void add(@Nullable LogState log, int sign) {
        if (log != null) {
            logBytes += (long) sign
                    * (LOG_BYTES
                            + arrayBytes(log.nameBytes.length)
                            + (log.endOffset() > 0 ? FIRST_BATCH_BYTES : 0)
                            + (log.hasExtras()
                                    ? EXTRAS_BYTES
                                            + stringBytes(log.attributes())
                                            + stringBytes(log.originalName())
                                            + retentionBytes(log.settings())
                                            + topicBytes(log.topic())
                                            + boundaryBytes(log.boundaries())
                                            + keyMetadataBytes(log.keyMetadata())
                                            + (log.historyGaps().equals(HistoryGaps.NONE) ? 0 : HISTORY_GAPS_BYTES)
                                            + recoveryBytes(log)
                                    : 0));
            producerCount += (long) sign * log.producerCount();
            producerBytes += sign * log.producerBytes();
            if (log.hasExtras()) {
                cursorCount +=
                        (long) sign * log.withCursors(cursors -> cursors.all().size());
                cursorBytes += sign * log.withCursors(Cursors::heapBytes);
                for (JobQueue queue : log.queues().values()) {
                    jobCount += sign * queue.unfinished();
                    jobBytes += sign * queue.tableBytes();
                }
                logBytes += (long) sign * EXTENT_BYTES * log.archived().list().size();
                logBytes += (long) sign
                        * HOLD_BYTES
                        * log.compaction().holds().list().size();
                transactionBytes += sign * log.transactionBytes();
                rangeCount += (long) sign * log.compaction().removed().size();
                rangeBytes += sign * log.compaction().removed().heapBytes();
                if (log.superseded().size() > 0) {
                    rangeCount += (long) sign * log.superseded().size();
                    rangeBytes += sign * log.superseded().heapBytes();
                }
                for (PendingMarks.Mark mark : log.pendingMarks().list()) {
                    rangeCount += (long) sign * mark.offsets().size();
                    rangeBytes += sign * mark.offsets().heapBytes();
                }
            }
        }
    }

    /** Checks the invariants that can be checked in constant time. */
    public void checkBounds(Violations violations) {
        violations.check(
                (logBytes | cursorBytes | producerBytes | rangeBytes | transactionBytes | jobBytes) >= 0,
                "the meter of the heap agrees with the logs");
    }

    /** Measures all logs again, and compares the totals. */
    public void checkInvariants(Violations violations) {
        var fresh = new HeapMeter(byId);
        byId.storedInOrder(0).forEachRemaining(log -> fresh.add(log, 1));
        HeapUsage expected = fresh.totals();
        for (HeapUsage.Kind kind : HeapUsage.Kind.values()) {
            String invariant = "the meter of the heap agrees with the logs";
            violations.checkEqual(settled.of(kind).count(), expected.of(kind).count(), invariant);
            violations.checkEqual(settled.of(kind).bytes(), expected.of(kind).bytes(), invariant);
        }
    }

    private HeapUsage totals() {
        return new HeapUsage(
                new Amount(byId.size(), logBytes),
                new Amount(cursorCount, cursorBytes),
                new Amount(producerCount, producerBytes),
                new Amount(rangeCount, rangeBytes),
                new Amount(0, 0),
                new Amount(0, transactionBytes),
                new Amount(jobCount, jobBytes));
    }

    /** Returns the totals after the last command. */
    public HeapUsage usage(long batchesInHeap, Amount transactionalIds) {
        HeapUsage now = settled;
        return new HeapUsage(
                now.logs(),
                now.cursors(),
                now.producers(),
                now.compactedRanges(),
                new Amount(batchesInHeap, batchesInHeap * BATCH_BYTES),
                new Amount(
                        transactionalIds.count(),
                        transactionalIds.bytes() + now.transactions().bytes()),
                now.jobs());
    }
}
