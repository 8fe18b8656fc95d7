package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.CursorSummary;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/** Finds out how far cursors are behind the ends of their logs. Reads index files, but no records. Thread-safe. */
public final class Backlogs {
    private final StateClock clock;
    private final LogsById byId;
    private final Supplier<HeapUsage> heapUsage;
    private final ArchiveIndex archive;
    private final Logs logs;
    private final Batches batches;
    private final Retention retention;
    private final Queues queues;
    private final RemovedCursorTable removed;

    /**
     * The records of a log from an offset on, without those that were trimmed, compacted or aborted.
     *
     * @param oldestMs when the first of them was appended; 0 if there is none. An estimate if that record is archived
     * @param readable false if there is none, or an open transaction keeps readers from the first one
     */
    public record Unread(long records, long oldestMs, boolean readable) {
        public static final Unread NONE = new Unread(0, 0, false);

        /** Returns how long the oldest record has been waiting. */
        public long ageMs(long nowMs) {
            return records == 0 ? 0 : Math.max(0, nowMs - oldestMs);
        }
    }

    Backlogs(
            StateClock clock,
            LogsById byId,
            Supplier<HeapUsage> heapUsage,
            ArchiveIndex archive,
            Logs logs,
            Batches batches,
            Retention retention,
            Queues queues,
            RemovedCursorTable removed) {
        this.clock = clock;
        this.byId = byId;
        this.heapUsage = heapUsage;
        this.archive = archive;
        this.logs = logs;
        this.batches = batches;
        this.retention = retention;
        this.queues = queues;
        this.removed = removed;
    }

    /** Returns the ids of the logs that may have cursors. Holds no lock between two of them. */
    public LongStream logsWithCursors() {
        if (heapUsage.get().cursors().count() == 0) {
            return LongStream.empty();
        }
        return byId.pages().stream()
                .sorted()
                .flatMap(page -> byId.inPage(page).stream())
                .filter(LogState::hasExtras)
                .mapToLong(log -> log.id);
    }

    /** Returns the cursors of a log; none if it does not exist. */
    public Map<String, CursorState> cursors(long logId) {
        LogState log = byId.get(logId);
        return log == null ? Map.of() : log.cursors();
    }

    /** Returns where and when a cursor or queue has begun to read, with the times that readers see. The log may be a deleted one. */
    public List<Reread> rereads(long logId, String cursor) {
        LogState log = byId.stored(logId);
        if (log == null || !log.hasExtras()) {
            return List.of();
        }
        return log.withCursors(cursors -> cursors.rereads().getOrDefault(cursor, List.of())).stream()
                .map(stored -> stored.visible(clock.rewinds()))
                .toList();
    }

    /** Returns the summary of a cursor or queue, with the times that readers see. The log may be a deleted one. */
    public Optional<CursorSummary> summarize(long logId, String cursor) {
        return Optional.ofNullable(byId.stored(logId))
                .flatMap(log -> log.summarize(cursor))
                .map(stored -> stored.visible(clock.rewinds()));
    }

    /** Returns what is known about the removed cursors and queues of a name, with the times that readers see. */
    public RemovedCursors removed(String cursor) {
        return removed.of(cursor);
    }

    /** Returns the state of a queue, or empty if the cursor is not a queue. */
    public Optional<QueueInfo> queue(long logId, String cursor, long nowMs) {
        return queues.info(logId, cursor, nowMs);
    }

    /**
     * Returns the unfinished jobs of a queue that are due, with the time at which the first of them became due. A job is not due during the
     * queue's delay, before its due time, or during the pause after an attempt.
     *
     * <p>A job that was returned without using an attempt has been due all along. Otherwise a consumer that returns every job would show
     * neither a lag nor dead letters.
     */
    public Unread dueJobs(LogInfo log, String name, QueueInfo queue, long nowMs) {
        long delayMs = queue.settings().delayMs();
        long jobs = 0;
        long sinceMs = Long.MAX_VALUE;
        long firstOffset = Long.MAX_VALUE;
        for (JobRange range : queues.unfinished(log.id(), name)) {
            boolean waits = range.status() == JobRange.Status.SCHEDULED
                    || (range.status() == JobRange.Status.RELEASED && range.attempts() > 0 && range.dueMs() > 0);
            if (!waits) {
                jobs += range.size();
                firstOffset = Math.min(firstOffset, range.from());
            } else if (range.dueMs() <= nowMs) {
                jobs += range.size();
                sinceMs = Math.min(sinceMs, range.dueMs());
            }
        }
        long delayed = delayMs == 0 ? 0 : recordsSince(log, nowMs - delayMs + 1, queue.nextOffset());
        if (queue.fresh() > delayed) {
            jobs += queue.fresh() - delayed;
            firstOffset = Math.min(firstOffset, queue.nextOffset());
        }
        Unread first = from(log, firstOffset);
        if (first.records() > 0) {
            sinceMs = Math.min(sinceMs, first.oldestMs() + delayMs);
        }
        return jobs == 0 ? Unread.NONE : new Unread(jobs, Math.min(sinceMs, nowMs), true);
    }

    /** Counts the records from an offset on that were appended at or after a time. */
    private long recordsSince(LogInfo log, long timeMs, long fromOffset) {
        try {
            long offset = batches.offsetAt(log.id(), timeMs).orElse(log.endOffset());
            return from(log, Math.max(fromOffset, offset)).records();
        } catch (UncheckedIOException e) {
            return 0; // as in appendedMs, prefer a lag that is too high
        }
    }

    /** Returns the number of records that retention would have removed, if it did not wait for a queue. */
    public long keptRecords(LogInfo log, QueueInfo queue, long nowMs) {
        if (!queue.settings().keepsUnfinished()) {
            return 0;
        }
        long expired = retention.expiredOffset(log.id(), nowMs);
        return Math.max(
                0, from(log, queue.offset()).records() - from(log, expired).records());
    }

    /** Returns the log with that id, if it exists. */
    public Optional<LogInfo> log(long logId) {
        return logs.describe(logId);
    }

    /** Returns the backlog from an offset up to the end that {@code log} shows. */
    public Unread from(LogInfo log, long offset) {
        LogState stored = byId.get(log.id());
        if (stored == null || offset >= log.endOffset()) {
            return Unread.NONE;
        }
        OffsetRanges removed;
        long first;
        boolean readable;
        synchronized (stored) {
            removed = stored.compaction().removed();
            first = removed.skip(Math.max(offset, stored.startOffset()));
            readable = first < stored.stableOffset();
        }
        if (first >= log.endOffset()) {
            return Unread.NONE;
        }
        long records =
                log.endOffset() - first - removed.within(first, log.endOffset()).offsets();
        return new Unread(records, appendedMs(log, first), readable);
    }

    /** Returns the backlog of a cursor that is no queue, including the records that it is to get again. */
    public Unread of(LogInfo log, CursorState cursor) {
        Unread unread = from(log, cursor.offset());
        long again = cursor.redeliveries().offsets();
        if (again == 0) {
            return unread;
        }
        Unread older = from(log, cursor.firstUnfinished()); // none if they have been trimmed meanwhile
        return new Unread(unread.records() + again, older.records() == 0 ? cursor.movedMs() : older.oldestMs(), true);
    }

    private long appendedMs(LogInfo log, long offset) {
        try {
            List<BatchLocation> found = batches.locate(log.id(), offset, 1);
            // Afterwards, because the batch may be archived at any moment.
            List<ArchivedRange> archived = archive.extents(log.id()).from(offset);
            if (!archived.isEmpty()) {
                return estimateMs(archived.getFirst().batches(), offset);
            }
            return found.isEmpty() ? log.lastAppendMs() : found.getFirst().timestampMs();
        } catch (UncheckedIOException e) {
            // The maintenance reports the file. Until it is repaired, a lag that is too high is better than a hidden
            // one.
            return log.createdMs();
        }
    }

    /** The exact time is in the object store, which may be slow or down. This assumes a steady rate of appends instead. */
    private long estimateMs(BatchSummary batches, long offset) {
        double share = (double) Math.max(0, offset - batches.fromOffset())
                / Math.max(1, batches.toOffset() - 1 - batches.fromOffset());
        return clock.rewinds().visible(batches.firstMs() + Math.round(share * (batches.lastMs() - batches.firstMs())));
    }
}
