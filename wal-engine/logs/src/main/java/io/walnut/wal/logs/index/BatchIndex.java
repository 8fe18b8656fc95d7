package io.walnut.wal.logs.index;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The offsets of a log, and the locations of those of its live batches that are in the heap. These are the newest ones; all
 * earlier ones are in index files, and {@link #filed} sums them up. Does no I/O. Not thread-safe.
 *
 * <p>{@code LogState} extends this class instead of having a field of this type, which saves one object for each of perhaps a
 * million logs.
 */
public class BatchIndex {
    /** The needed LSN of a log without records, which needs nothing in the WAL. */
    public static final long NEEDS_NONE = Long.MAX_VALUE;

    private static final int SMALL_BYTES = 64;
    private static final byte[] EMPTY = {};

    private long localOffset; // the start of the log, unless it has archived records
    private long endOffset;
    private long lastTimestampMs; // of the last batch, even if it was trimmed; 0 if there never was one
    private long lastLsn; // no batch has a higher one
    private byte[] newest = EMPTY; // the chunk to which batches are added
    private int newestBytes; // number of bytes used in it
    private Closed closed = Closed.NONE;

    /** Null if no live batch is in a file. */
    public @Nullable FiledBatches filed;

    /**
     * The chunks before the newest, with the number and the total length of their batches. The first {@code size} elements never
     * change, so copies of the index share the array.
     */
    @SuppressWarnings("ArrayRecordComponent")
    private record Closed(byte[][] chunks, int size, long batches, long bytes) {
        static final Closed NONE = new Closed(new byte[0][], 0, 0, 0);
    }

    public BatchIndex() {}

    /** Creates a copy in constant time. Batches may be dropped from it, but not added. */
    public BatchIndex(BatchIndex other) {
        localOffset = other.localOffset;
        endOffset = other.endOffset;
        lastTimestampMs = other.lastTimestampMs;
        lastLsn = other.lastLsn;
        newest = other.newestBytes == 0 ? EMPTY : Arrays.copyOf(other.newest, other.newestBytes);
        newestBytes = other.newestBytes;
        closed = other.closed;
        filed = other.filed;
    }

    public final long localOffset() {
        return localOffset;
    }

    public final long endOffset() {
        return endOffset;
    }

    public final long lastTimestampMs() {
        return lastTimestampMs;
    }

    public final long lastLsn() {
        return lastLsn;
    }

    /** Sets the bounds of a log that is loaded from an image, after its batches were added. */
    public final void restore(long start, long end, long lastAppendMs) {
        if (end != endOffset) {
            closeChunk(); // the last batch is gone, so the next one cannot be stored as a difference to it
        }
        localOffset = start;
        endOffset = end;
        lastTimestampMs = lastAppendMs;
    }

    public final void restoreFiled(FiledBatches batches, long highestLsn) {
        filed = batches;
        if (!hasBatchesInHeap()) {
            lastLsn = highestLsn;
        }
    }

    private void closeChunk() {
        if (newestBytes == 0) {
            return;
        }
        byte[][] chunks = closed.size < closed.chunks.length
                ? closed.chunks
                : Arrays.copyOf(closed.chunks, Math.max(4, closed.size * 2));
        chunks[closed.size] = Arrays.copyOf(newest, newestBytes);
        closed = new Closed(chunks, closed.size + 1, batchesInHeap(), bytesInHeap());
        newestBytes = 0;
    }

    /** Adds the next batch. It must not start before the end of the last one, and its LSN and time must not be lower. */
    public final void add(BatchLocation batch) {
        if (newestBytes >= Threshold.CHUNK_BYTES.or(Chunk.FULL_BYTES)) {
            closeChunk();
        }
        if (newestBytes == 0) {
            makeRoom(Chunk.sizeOfFirst(batch));
            newestBytes = Chunk.putFirst(newest, batch);
        } else {
            makeRoom(newestBytes + Chunk.sizeOfNext(batch, endOffset, lastLsn, lastTimestampMs));
            newestBytes = Chunk.putNext(newest, newestBytes, batch, endOffset, lastLsn, lastTimestampMs);
        }
        endOffset = batch.endOffset();
        lastLsn = batch.lsn();
        lastTimestampMs = batch.timestampMs();
    }

    /** Uses up the next offsets without a batch. */
    public final void skipOffsets(long count) {
        closeChunk(); // the next batch cannot be stored as a difference to the end of the log
        endOffset += count;
    }

    /** Grows the newest chunk: by as little as possible while it is small, because in most logs it stays small. */
    private void makeRoom(int needed) {
        if (needed > newest.length) {
            int length = needed <= SMALL_BYTES
                    ? (needed + 7) & ~7
                    : Math.max(needed, Math.min(newest.length * 3 / 2, Chunk.FULL_BYTES + SMALL_BYTES));
            newest = Arrays.copyOf(newest, length);
        }
    }

    private int chunks() {
        return closed.size + (newestBytes > 0 ? 1 : 0);
    }

    private Chunk chunk(int number) {
        return number < closed.size ? new Chunk(closed.chunks[number]) : new Chunk(newest, 0, newestBytes);
    }

    /** Returns the chunk in which to start a search: the last one that begins below the value, or 0. */
    private int chunkOf(SearchKey key, long value) {
        int low = 0;
        int high = chunks() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (chunk(middle).first(key) < value) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }

    /** Passes on the batches in the heap from the first one that reaches a key, until the visitor returns false. */
    public final void visitHeap(SearchKey key, long value, Predicate<Chunk> visitor) {
        int number = chunkOf(key, value);
        while (number < chunks() && chunk(number).visit(key, value, visitor)) {
            number++;
        }
    }

    /** Passes on all batches in the heap, in order. */
    public final void eachInHeap(Consumer<Chunk> visitor) {
        visitHeap(SearchKey.OFFSET, 0, batch -> {
            visitor.accept(batch);
            return true;
        });
    }

    public final boolean hasBatchesInHeap() {
        return chunks() > 0;
    }

    public final long batchesInHeap() {
        long batches = closed.batches;
        if (newestBytes > 0) {
            for (Chunk chunk = chunk(closed.size); chunk.next(); ) {
                batches++;
            }
        }
        return batches;
    }

    public final long bytesInHeap() {
        long bytes = closed.bytes;
        if (newestBytes > 0) {
            for (Chunk chunk = chunk(closed.size); chunk.next(); ) {
                bytes += chunk.bytes;
            }
        }
        return bytes;
    }

    /** Returns the offset below which batches are looked up in files. */
    public final long heapOffset() {
        return hasBatchesInHeap() ? chunk(0).baseOffset() : endOffset;
    }

    /** Returns an LSN below which the log has no live batch, or {@link #NEEDS_NONE}. Exact unless removals are pending. */
    public final long firstLsn() {
        FiledBatches known = filed;
        return known != null ? known.firstLsn() : hasBatchesInHeap() ? chunk(0).lsn : NEEDS_NONE;
    }

    /** Returns the time of the batch at {@link #firstLsn}, or {@link Long#MAX_VALUE}. */
    public final long firstTimestampMs() {
        FiledBatches known = filed;
        return known != null ? known.firstTimestampMs() : hasBatchesInHeap() ? chunk(0).timestampMs : Long.MAX_VALUE;
    }

    /**
     * Removes the batches that a trim or a compaction has left without records. Those in the heap go at once and are passed to
     * {@code dropped}. For those in files, the removal becomes pending.
     *
     * @param offsets the offsets that are live before and may not be afterwards
     */
    public final void remove(LiveOffsets before, LiveOffsets after, OffsetRanges offsets, Consumer<Chunk> dropped) {
        localOffset = after.start();
        if (offsets.size() == 0) {
            return;
        }
        long heapOffset = heapOffset();
        if (filed != null && offsets.from(0) < heapOffset) {
            filed = filed.with(new FiledBatches.Removal(before, after, offsets.within(0, heapOffset), heapOffset));
        }
        if (hasBatchesInHeap() && offsets.to(offsets.size() - 1) > heapOffset) {
            dropFromHeap(after, offsets, dropped);
        }
    }

    /** Encodes only those chunks again that have one of the offsets. */
    private void dropFromHeap(LiveOffsets live, OffsetRanges offsets, Consumer<Chunk> dropped) {
        List<byte[]> old = Arrays.asList(closed.chunks).subList(0, closed.size);
        List<byte[]> kept = new ArrayList<>(closed.size);
        long batches = batchesInHeap();
        long bytes = bytesInHeap();
        var run = new BatchIndex(); // what is left of the chunks before the next one
        int next = 0;
        for (int range = 0; range < offsets.size() && next < chunks(); range++) {
            int first = chunkOf(SearchKey.OFFSET, offsets.from(range) + 1);
            if (first > next) {
                run.closeChunk();
                run.moveClosedTo(kept);
                kept.addAll(old.subList(next, first));
                next = first;
            }
            for (int last = chunkOf(SearchKey.OFFSET, offsets.to(range)); next <= last; next++) {
                for (Chunk chunk = chunk(next); chunk.next(); ) {
                    if (chunk.isLiveIn(live)) {
                        run.add(chunk.batch());
                    } else {
                        batches--;
                        bytes -= chunk.bytes;
                        dropped.accept(chunk);
                    }
                }
            }
        }
        boolean withNewest = next > closed.size;
        if (!withNewest || run.endOffset != endOffset) {
            run.closeChunk();
        }
        run.moveClosedTo(kept);
        if (withNewest) {
            newest = run.newestBytes == 0 ? EMPTY : run.newest;
            newestBytes = run.newestBytes;
        } else {
            kept.addAll(old.subList(next, closed.size));
        }
        closed = Closed.NONE;
        if (!kept.isEmpty()) {
            closed = new Closed(
                    kept.toArray(new byte[0][]), kept.size(), batches - batchesInHeap(), bytes - bytesInHeap());
        }
    }

    private void moveClosedTo(List<byte[]> chunks) {
        chunks.addAll(Arrays.asList(closed.chunks).subList(0, closed.size));
        closed = Closed.NONE;
    }

    /** Drops the batches below an LSN from the heap, because a file has them now. Returns their number. */
    public final long moveToFiles(long lsn) {
        if (!hasBatchesInHeap() || chunk(0).lsn >= lsn) {
            return 0;
        }
        var rest = new BatchIndex();
        visitHeap(SearchKey.LSN, lsn, batch -> {
            rest.add(batch.batch());
            return true;
        });
        if (rest.endOffset != endOffset) {
            rest.closeChunk();
        }
        long batches = batchesInHeap() - rest.batchesInHeap();
        long bytes = bytesInHeap() - rest.bytesInHeap();
        filed = filed != null
                ? filed.plus(bytes)
                : new FiledBatches(chunk(0).lsn, chunk(0).timestampMs, bytes, List.of());
        closed = rest.closed;
        newest = rest.newest;
        newestBytes = rest.newestBytes;
        return batches;
    }

    /** Returns whether each offset of the log is in a batch, in a file or in these ranges, and no batch lies beyond the end. */
    public final boolean hasAllBut(OffsetRanges removed) {
        long next = filed == null ? localOffset : heapOffset();
        for (int i = 0; i < chunks(); i++) {
            for (Chunk chunk = chunk(i); chunk.next(); ) {
                if (removed.skip(next) < chunk.baseOffset()) {
                    return false;
                }
                next = chunk.endOffset;
            }
        }
        return removed.skip(next) == endOffset;
    }

    /** Checks the batches in the heap, and what is known of those in files. */
    protected final void checkBatches(Violations violations, OffsetRanges removed, IndexFiles files) {
        violations.check(hasAllBut(removed), "each offset is in a batch or in a gap");
        var live = new LiveOffsets(localOffset, removed);
        long batches = 0;
        long bytes = 0;
        long offset = 0;
        long lsn = files.endLsn;
        long timestampMs = filed == null ? 0 : filed.firstTimestampMs();
        for (int i = 0; i < chunks(); i++) {
            for (Chunk batch = chunk(i); batch.next(); ) {
                violations.checkWithin(batch.baseOffset(), offset, endOffset - batch.count, "batches do not overlap");
                violations.checkWithin(batch.lsn, lsn, lastLsn, "the LSNs of batches do not decrease");
                violations.checkWithin(
                        batch.timestampMs, timestampMs, lastTimestampMs, "the times of batches do not decrease");
                violations.check(batch.isLiveIn(live), "a batch in the heap has a live record");
                offset = batch.endOffset;
                lsn = batch.lsn;
                timestampMs = batch.timestampMs;
                batches++;
                bytes += batch.bytes;
            }
        }
        violations.checkEqual(batchesInHeap(), batches, "the batches of a log are counted");
        violations.checkEqual(bytesInHeap(), bytes, "the bytes of a log are counted");
        if (filed == null) {
            return;
        }
        violations.checkWithin(filed.bytes(), 0, Long.MAX_VALUE, "the bytes of a log are counted");
        violations.check(
                !filed.pending().isEmpty()
                        || (live.next(localOffset) < heapOffset()
                                && !files.overlapping(filed.firstLsn(), filed.firstLsn())
                                        .isEmpty()),
                "the first live batch outside the heap is in an index file");
    }
}
