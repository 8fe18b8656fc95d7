package io.walnut.wal.logs.index;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.index.FiledBatches.Counted;
import io.walnut.wal.logs.index.FiledBatches.Removal;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The live batches of a log at one moment, whether they are in the heap or in files. Its methods hold no lock, so reading a file
 * never delays a command. For one thread.
 *
 * @param archived the earlier batches, which no visitor gets
 * @param index a copy that nothing else uses
 * @param files must have all batches that {@code index} counts as filed, and be pinned
 */
public record LogBatches(
        LogInfo info,
        long stableOffset,
        LogSettings settings,
        Compaction compaction,
        Extents archived,
        BatchIndex index,
        IndexFiles files) {
    /** A step on a removal reads at most this many batches. */
    private static final int STEP_BATCHES = 1 << 16;

    /** Returns the offsets of the live records that are not archived. */
    public LiveOffsets live() {
        return new LiveOffsets(index.localOffset(), compaction.removed());
    }

    /** Passes on the batches from the first one that reaches a key, until the visitor returns false. */
    public void visit(SearchKey key, long value, Predicate<Chunk> visitor) {
        if (visitFiles(live(), key, value, visitor)) {
            index.visitHeap(key, value, visitor);
        }
    }

    private boolean visitFiles(LiveOffsets live, SearchKey key, long value, Predicate<Chunk> visitor) {
        long heapOffset = index.heapOffset();
        if (index.filed == null || (key == SearchKey.OFFSET ? live.next(value) : live.next(0)) >= heapOffset) {
            return true;
        }
        FiledBatchCursor cursor = cursor();
        Chunk batch = key == SearchKey.OFFSET ? seek(cursor, live.next(value)) : cursor.seek(key, value);
        while (batch != null && batch.baseOffset() < heapOffset) {
            if (batch.isLiveIn(live) && !visitor.test(batch)) {
                return false;
            }
            long next = live.next(batch.endOffset);
            batch = next < heapOffset ? cursor.skipTo(next) : null;
        }
        return true;
    }

    /** Guesses the LSN of the offset as if the log had been written at a steady rate. */
    private @Nullable Chunk seek(FiledBatchCursor cursor, long offset) {
        double share = (double) (offset - index.localOffset()) / Math.max(1, info.endOffset() - index.localOffset());
        return cursor.seekNear(offset, index.firstLsn() + (long) (share * (index.lastLsn() - index.firstLsn())));
    }

    private FiledBatchCursor cursor() {
        return new FiledBatchCursor(files, info.id(), index.firstLsn(), index.lastLsn());
    }

    /** Passes on the batches of a range of LSNs, until the visitor returns false. Reads no file outside that range. */
    public void visitRange(long fromLsn, long toLsn, Predicate<Chunk> visitor) {
        IndexFiles few = files.within(fromLsn, toLsn - 1);
        // A search by offset does not read the blocks below the start of the log.
        boolean whole = few.list.size() == 1 && few.list.getFirst().fromLsn >= fromLsn;
        new LogBatches(info, stableOffset, settings, compaction, archived, index, few)
                .visit(
                        whole ? SearchKey.OFFSET : SearchKey.LSN,
                        whole ? 0 : fromLsn,
                        batch -> batch.lsn < toLsn && visitor.test(batch));
    }

    /** Returns whether all live records from an offset on have at least this LSN. False if the files do not tell. */
    public boolean isKnownToResumeAt(long lsn, long offset) {
        try {
            return firstOffset(SearchKey.LSN, lsn, _ -> true) <= live().next(offset);
        } catch (UncheckedIOException e) {
            return false;
        }
    }

    /** Returns a live offset that no batch has, if there is one within a range of LSNs or between it and the batches next to it. */
    public OptionalLong findHole(long fromLsn, long toLsn) {
        LiveOffsets live = live();
        long first = firstOffset(SearchKey.LSN, fromLsn, _ -> true);
        long[] missing = {live.next(first)};
        visit(SearchKey.LSN, fromLsn, batch -> {
            if (batch.baseOffset() > missing[0]) {
                return false;
            }
            missing[0] = batch.lsn < toLsn ? live.next(batch.endOffset) : Long.MAX_VALUE;
            return batch.lsn < toLsn;
        });
        if (missing[0] < info.endOffset()) {
            return OptionalLong.of(missing[0]);
        }
        long before = compaction.removed().skipBack(first) - 1;
        return before < index.localOffset() || from(before, 1).stream().anyMatch(batch -> batch.baseOffset() <= before)
                ? OptionalLong.empty()
                : OptionalLong.of(before);
    }

    /** Returns up to {@code limit} batches from the one that contains {@code offset}, or from the first one after it. */
    public List<BatchLocation> from(long offset, int limit) {
        return from(offset, limit, Long.MAX_VALUE);
    }

    /** Like {@link #from(long, int)}, but stops at the end of an entry once the batches after the first have more than {@code enoughBytes}. */
    public List<BatchLocation> from(long offset, int limit, long enoughBytes) {
        if (Math.max(offset, index.localOffset()) >= info.endOffset() || limit < 1) {
            return List.of();
        }
        var found = new ArrayList<BatchLocation>(Math.min(limit, 10));
        // The first batch may have live records only below the offset. It is returned nevertheless.
        long from = Math.min(offset, compaction.removed().skipBack(offset + 1) - 1);
        long[] bytes = {0};
        visit(SearchKey.OFFSET, from, batch -> {
            if (batch.endOffset <= offset) {
                return true;
            }
            if (bytes[0] > enoughBytes && batch.lsn != found.getLast().lsn()) {
                return false;
            }
            bytes[0] += found.isEmpty() ? 0 : batch.bytes;
            found.add(batch.batch());
            return found.size() < limit;
        });
        return Collections.unmodifiableList(found);
    }

    /** See {@code Batches.offsetAt}. */
    public long offsetAt(long timestampMs) {
        return archived.atTime(timestampMs)
                .map(extent -> Math.max(info.startOffset(), extent.fromOffset()))
                .orElseGet(() -> localOffsetAt(timestampMs));
    }

    /** Returns the offset of the first local batch appended at or after a time, or the end of the log if there is none. */
    public long localOffsetAt(long timestampMs) {
        return timestampMs > index.lastTimestampMs()
                ? info.endOffset()
                : firstOffset(SearchKey.TIME, timestampMs, _ -> true);
    }

    /** Returns the offset from which at most {@code maxBytes} lie below the stable offset. Keeps the newest batch of that part. */
    private long offsetKeeping(long maxBytes, boolean skipsGaps) {
        long[] left = {stableLocalBytes()};
        if (left[0] < maxBytes && !archived.isEmpty()) {
            return archived.offsetKeeping(maxBytes - left[0]);
        }
        long newestEnd = skipsGaps ? compaction.removed().skipBack(stableOffset) : stableOffset;
        return firstOffset(SearchKey.OFFSET, 0, batch -> {
            boolean kept = left[0] <= maxBytes || batch.endOffset >= newestEnd;
            left[0] -= batch.bytes;
            return kept;
        });
    }

    private long firstOffset(SearchKey key, long value, Predicate<Chunk> matches) {
        long[] found = {info.endOffset()};
        visit(key, value, batch -> {
            boolean match = matches.test(batch);
            if (match) {
                found[0] = Math.max(index.localOffset(), batch.baseOffset());
            }
            return !match;
        });
        return found[0];
    }

    /** Returns the offset to which the limits on age and bytes require the log to be trimmed; 0 if it has none. */
    public long offsetWithinLimits(long nowMs, Rewinds rewinds, boolean skipsGaps) {
        return Math.max(
                settings.maxAgeMs() > 0 ? offsetAt(rewinds.stored(nowMs - settings.maxAgeMs())) : 0,
                settings.maxBytes() > 0 ? offsetKeeping(settings.maxBytes(), skipsGaps) : 0);
    }

    /** Returns the total length of the batches, including the archived ones. */
    public long bytes() {
        return archived.bytes() + localBytes();
    }

    /** Returns the total length of the local batches below the stable offset. */
    public long stableLocalBytes() {
        long[] left = {localBytes()};
        if (stableOffset < info.endOffset()) {
            visit(SearchKey.OFFSET, stableOffset, batch -> {
                left[0] -= batch.bytes;
                return true;
            });
        }
        return left[0];
    }

    public long localBytes() {
        finishRemovals();
        FiledBatches filed = index.filed;
        return index.bytesInHeap() + (filed == null ? 0 : filed.bytes());
    }

    /** Counts all pending removals, for this copy only. */
    public void finishRemovals() {
        try {
            for (FiledBatches filed = index.filed;
                    filed != null && !filed.pending().isEmpty();
                    filed = index.filed) {
                index.filed = filed.after(countRemoved((_, _) -> {}));
            }
        } catch (UncheckedIOException e) {
            index.filed = countLive();
        }
    }

    /**
     * Computes the figures from the live batches in files, which settles all pending removals. This takes longer than counting the
     * removed ones, but works even if those are in a damaged block. Returns null if none is live.
     */
    public @Nullable FiledBatches countLive() {
        BatchLocation first = firstFiled(live());
        long[] bytes = {0};
        boolean _ = visitFiles(live(), SearchKey.OFFSET, 0, batch -> {
            bytes[0] += batch.bytes;
            return true;
        });
        return first == null ? null : new FiledBatches(first.lsn(), first.timestampMs(), bytes[0], List.of());
    }

    /** Reads some of the batches that the first pending removal concerns, and passes on those that it has removed. */
    public Counted countRemoved(BiConsumer<IndexFile, Chunk> removed) {
        List<Removal> pending = Objects.requireNonNull(index.filed).pending();
        Removal removal = pending.getFirst();
        OffsetRanges offsets = removal.offsets();
        FiledBatchCursor cursor = cursor();
        Chunk batch = offsets.size() == 0 ? null : cursor.seek(SearchKey.OFFSET, offsets.from(0));
        long bytes = 0;
        int range = 0;
        for (int read = 1; batch != null && batch.baseOffset() < removal.heapOffset(); read++) {
            if (batch.isLiveIn(removal.after())) {
                bytes -= removal.recounts() ? batch.bytes : 0;
            } else if (batch.isLiveIn(removal.before())) {
                bytes += removal.recounts() ? 0 : batch.bytes;
                removed.accept(cursor.file(), batch);
            }
            long done = batch.endOffset;
            while (range < offsets.size() && offsets.to(range) <= done) {
                range++;
            }
            if (range == offsets.size()) {
                break;
            }
            if (read == Threshold.INDEX_STEP_BATCHES.or(STEP_BATCHES)) {
                OffsetRanges rest = offsets.within(done, Long.MAX_VALUE);
                return new Counted(
                        bytes,
                        new Removal(removal.before(), removal.after(), rest, removal.heapOffset(), removal.recounts()),
                        null);
            }
            batch = cursor.skipTo(Math.max(done, offsets.from(range)));
        }
        // Later removals need to find their batches, so the first LSN must not pass them yet.
        return new Counted(bytes, null, firstFiled(pending.size() > 1 ? removal.after() : live()));
    }

    private @Nullable BatchLocation firstFiled(LiveOffsets live) {
        List<BatchLocation> first = new ArrayList<>(1);
        boolean _ = visitFiles(live, SearchKey.OFFSET, 0, batch -> !first.add(batch.batch()));
        return first.isEmpty() ? null : first.getFirst();
    }
}
