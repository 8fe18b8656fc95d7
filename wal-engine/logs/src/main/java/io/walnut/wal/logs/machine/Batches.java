package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.image.Images;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.index.RecordTimeSearch;
import io.walnut.wal.logs.index.SearchKey;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;

/** Finds the batches of logs in the WAL. The methods may read index files, and throw {@link java.io.UncheckedIOException} if that fails. Thread-safe. */
public final class Batches {
    private final StateClock clock;
    private final Images images;
    private final LogsById byId;
    private final IndexState index;

    Batches(StateClock clock, Images images, LogsById byId, IndexState index) {
        this.clock = clock;
        this.images = images;
        this.byId = byId;
        this.index = index;
    }

    /**
     * Returns the locations of up to {@code limit} batches, starting with the one that contains {@code offset}. Returns an
     * empty list if the log does not exist or ends there. If the offset was trimmed or archived, the result begins at the
     * first local batch.
     */
    public List<BatchLocation> locate(long logId, long offset, int limit) {
        return span(logId, offset, limit).map(Span::batches).orElse(List.of());
    }

    /**
     * Returns the offset of the first record appended at or after a time, or the end of the log if there is none. Empty if
     * the log does not exist. If that record is archived, returns the first live offset of its extent.
     */
    public Optional<Long> offsetAt(long logId, long timestampMs) {
        return index.read(logId, log -> log.offsetAt(clock.rewinds().stored(timestampMs)));
    }

    /**
     * Skips the batches whose records all have a time below {@code timeMs}, and returns the first remaining offset from {@code fromOffset}
     * on, or {@code toOffset} if there is none below that. The caller must read the batch there, because its {@code RecordTimes} may be
     * unknown, or come from a record that was removed. Empty if the log does not exist.
     */
    public Optional<Long> skipToRecordTime(long logId, long fromOffset, long toOffset, long timeMs) {
        return index.read(logId, log -> new RecordTimeSearch(log, clock.rewinds(), fromOffset, toOffset).first(timeMs));
    }

    /**
     * Returns the highest known record time of the live batches below an offset, or {@link Long#MIN_VALUE}. The record with that time may
     * have been removed. Empty if the log does not exist.
     */
    public Optional<Long> highestRecordTime(long logId, long toOffset) {
        return index.read(logId, log -> new RecordTimeSearch(log, clock.rewinds(), 0, toOffset).highest());
    }

    /** Returns the first batch that {@link #locate} would return, but with its stored time, which unlike the visible time never changes. */
    public Optional<BatchLocation> firstStored(long logId, long offset) {
        return index.read(logId, log -> log.from(offset, 1))
                .flatMap(found -> found.stream().findFirst());
    }

    /** A log, some of its batches and its compacted ranges, all at the same moment. */
    public record Span(LogInfo log, List<BatchLocation> batches, Compaction compaction) {}

    /** Returns the same batches as {@link #locate}, with what a reader needs to explain missing offsets. */
    public Optional<Span> span(long logId, long offset, int limit) {
        return span(logId, offset, limit, Long.MAX_VALUE);
    }

    /** Like {@link #span(long, long, int)}, but leaves out the entries that a reader of {@code maxBytes} does not reach. */
    public Optional<Span> span(long logId, long offset, int limit, long maxBytes) {
        return index.read(logId, log -> span(log, offset, limit, Math.max(0, maxBytes)));
    }

    /** Returns the span of a log without any batches. Also finds a deleted log that can still be brought back. */
    public Optional<Span> keptSpan(long logId) {
        return keptSpan(logId, 0, 0);
    }

    /** Like {@link #span}, but also finds a deleted log that can still be brought back. */
    public Optional<Span> keptSpan(long logId, long offset, int limit) {
        return index.read(logId, byId::recoverable, log -> span(log, offset, limit, Long.MAX_VALUE));
    }

    private Span span(LogBatches log, long offset, int limit, long maxBytes) {
        Rewinds current = clock.rewinds();
        return new Span(
                current.visible(log.info()), current.visible(log.from(offset, limit, maxBytes)), log.compaction());
    }

    /**
     * Visits the batches from {@code fromLsn} up to, but not including, {@code toLsn}, sorted by log and offset. It visits all that
     * were appended before the call and are still live when it returns. The visitor may block.
     */
    public void eachBatch(long fromLsn, long toLsn, BiConsumer<LogInfo, BatchLocation> visitor) {
        eachLiveBatch(fromLsn, toLsn, (log, _, batch) -> visitor.accept(log, batch));
    }

    /** Receives a batch, and the offsets that its log had when the batch was found. */
    public interface BatchVisitor {
        void visit(LogInfo log, LiveOffsets live, BatchLocation batch);
    }

    /** Like {@link #eachBatch}, for a visitor that looks at single records. */
    public void eachLiveBatch(long fromLsn, long toLsn, BatchVisitor visitor) {
        for (Iterator<LogState> logs = byId.storedInOrder(0); logs.hasNext(); ) {
            LogState next = logs.next();
            if (next.overlaps(fromLsn, toLsn)) {
                Optional<LogInfo> _ = index.readStored(next.id, log -> {
                    Rewinds times = clock.rewinds();
                    LogInfo info = times.visible(log.info());
                    LiveOffsets live = log.live();
                    log.visit(SearchKey.LSN, fromLsn, batch -> {
                        if (batch.lsn < toLsn) {
                            visitor.visit(info, live, times.visible(batch.batch()));
                        }
                        return batch.lsn < toLsn;
                    });
                    return info;
                });
            }
        }
    }

    /** Returns the number of index files. */
    public int fileCount() {
        return index.files().list.size() + images.layers.files().size();
    }

    /** Returns the number of batches whose locations are in the heap, where each takes about eight bytes. */
    public long inHeap() {
        return index.batchesInHeap.get();
    }

    /** Returns the lowest LSN that any log needs for its records, or {@link LogStateMachine#NEEDS_NONE}. The WAL may be trimmed below it. */
    public long neededLsn() {
        return index.needed.lowest();
    }

    /** Returns the name of the log that needs {@link #neededLsn}, unless there is none or it is deleted. */
    public Optional<String> oldestLog() {
        return index.needed.oldest().filter(log -> !log.deleted).map(LogState::name);
    }
}
