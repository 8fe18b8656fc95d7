package io.walnut.wal.logs;

import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The offsets of a log and the locations of its batches. Takes about six bytes per batch, and little memory for a log with
 * few batches. Not thread-safe.
 *
 * <p>The batches are stored in chunks of variable-length integers. New batches are added to the last chunk until it is full:
 *
 * <pre>
 *  chunk   base offset | base LSN | base timestamp | bytes of all earlier batches | batch ...
 *  batch   count | LSN - previous LSN | slot | timestamp - previous timestamp | bytes
 *  gap     0 | number of offsets                    in front of a batch, where a compaction has removed whole batches
 * </pre>
 *
 * {@link LogState} extends this class instead of having a field of this type, which saves one object for each of perhaps a
 * million logs.
 */
abstract class BatchIndex {
    private static final int CHUNK_BYTES = 320;
    private static final int SMALL_BYTES = 64;
    private static final byte[] EMPTY = {};
    private static final byte[][] NO_CHUNKS = {};

    private long startOffset;
    private long endOffset;
    private long lastTimestampMs; // of the last batch, even if it was trimmed; 0 if there never was one
    private long lastLsn;
    private byte[] newest = EMPTY; // the chunk to which batches are added
    private int newestBytes; // number of bytes used in it
    private int chunkCount;
    private byte[][] chunks = NO_CHUNKS; // the chunks before it, of which there are chunkCount

    final long startOffset() {
        return startOffset;
    }

    final long endOffset() {
        return endOffset;
    }

    final long lastTimestampMs() {
        return lastTimestampMs;
    }

    /** Sets the bounds of a log that is loaded from an image, after its batches were added. */
    final void restore(long start, long end, long lastAppendMs) {
        if (end != endOffset) {
            closeChunk(); // the last batch is gone, so the next one cannot be stored as a difference to it
        }
        startOffset = start;
        endOffset = end;
        lastTimestampMs = lastAppendMs;
    }

    private void closeChunk() {
        if (newestBytes == 0) {
            return;
        }
        if (chunkCount == chunks.length) {
            chunks = Arrays.copyOf(chunks, Math.max(4, chunkCount * 2));
        }
        chunks[chunkCount++] = Arrays.copyOf(newest, newestBytes);
        newestBytes = 0;
    }

    /** Adds the next batch. It must not start before the end of the last one, and its LSN and time must not be lower. */
    final void add(BatchLocation batch) {
        if (newestBytes >= CHUNK_BYTES) {
            closeChunk();
        }
        long before = newestBytes > 0 || chunkCount == 0 ? 0 : bytesThrough(chunks[chunkCount - 1]);
        boolean first = newestBytes == 0;
        long lsnDelta = first ? 0 : batch.lsn() - lastLsn;
        long timeDelta = first ? 0 : batch.timestampMs() - lastTimestampMs;
        long gap = first ? 0 : batch.baseOffset() - endOffset;
        int needed = newestBytes
                + (gap == 0 ? 0 : 1 + Varint.size(gap))
                + Varint.size(batch.count())
                + Varint.size(lsnDelta)
                + Varint.size(batch.slot())
                + Varint.size(timeDelta)
                + Varint.size(batch.bytes());
        if (first) {
            needed += Varint.size(batch.baseOffset())
                    + Varint.size(batch.lsn())
                    + Varint.size(batch.timestampMs())
                    + Varint.size(before);
        }
        makeRoom(needed);
        int at = newestBytes;
        if (first) {
            at = Varint.put(newest, at, batch.baseOffset());
            at = Varint.put(newest, at, batch.lsn());
            at = Varint.put(newest, at, batch.timestampMs());
            at = Varint.put(newest, at, before);
        }
        if (gap > 0) {
            at = Varint.put(newest, Varint.put(newest, at, 0), gap);
        }
        at = Varint.put(newest, at, batch.count());
        at = Varint.put(newest, at, lsnDelta);
        at = Varint.put(newest, at, batch.slot());
        at = Varint.put(newest, at, timeDelta);
        newestBytes = Varint.put(newest, at, batch.bytes());
        endOffset = batch.endOffset();
        lastLsn = batch.lsn();
        lastTimestampMs = batch.timestampMs();
    }

    /** Grows the newest chunk: by as little as possible while it is small, because in most logs it stays small. */
    private void makeRoom(int needed) {
        if (needed > newest.length) {
            int length = needed <= SMALL_BYTES
                    ? (needed + 7) & ~7
                    : Math.max(needed, Math.min(newest.length * 2, CHUNK_BYTES + SMALL_BYTES));
            newest = Arrays.copyOf(newest, length);
        }
    }

    /** Iterates over the batches of a chunk; the fields are those of the current batch. */
    private static final class Walk {
        private final Varint.Reader values;
        private long nextOffset;
        private long lsn;
        private long timestampMs;
        private long bytesBefore;
        private int slot;
        private int count;
        private int bytes;

        Walk(byte[] chunk, int end) {
            values = new Varint.Reader(chunk, end);
            nextOffset = values.next();
            lsn = values.next();
            timestampMs = values.next();
            bytesBefore = values.next();
        }

        boolean next() {
            bytesBefore += bytes;
            bytes = 0;
            if (!values.hasNext()) {
                return false;
            }
            count = (int) values.next();
            if (count == 0) {
                nextOffset += values.next();
                count = (int) values.next();
            }
            lsn += values.next();
            slot = (int) values.next();
            timestampMs += values.next();
            bytes = (int) values.next();
            nextOffset += count;
            return true;
        }

        BatchLocation batch() {
            return new BatchLocation(lsn, slot, nextOffset - count, count, timestampMs, bytes);
        }
    }

    private static long bytesThrough(byte[] chunk) {
        Walk walk = new Walk(chunk, chunk.length);
        while (walk.next()) {}
        return walk.bytesBefore;
    }

    private int allChunks() {
        return chunkCount + (newestBytes > 0 ? 1 : 0);
    }

    private Walk walk(int chunk) {
        return chunk < chunkCount ? new Walk(chunks[chunk], chunks[chunk].length) : new Walk(newest, newestBytes);
    }

    /**
     * Finds the chunk in which to start a search: the last one that does not begin after the target, or 0.
     *
     * @param isAfter whether the start of a chunk lies after the target; if true for a chunk, it is true for all later ones
     */
    private int chunkOf(Predicate<Walk> isAfter) {
        int low = 0;
        int high = allChunks() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (isAfter.test(walk(middle))) {
                high = middle - 1;
            } else {
                low = middle;
            }
        }
        return low;
    }

    /** Returns the first batch that matches, searching from a chunk on, or null. Ignores batches that were trimmed. */
    private @Nullable Walk first(int chunk, Predicate<Walk> matches) {
        for (int i = chunk; i < allChunks(); i++) {
            Walk walk = walk(i);
            while (walk.next()) {
                if (walk.nextOffset > startOffset && matches.test(walk)) {
                    return walk;
                }
            }
        }
        return null;
    }

    /**
     * Returns up to {@code limit} batches from the one that contains {@code offset} on, or from the start of the log if that
     * is higher.
     */
    final List<BatchLocation> from(long offset, int limit) {
        long from = Math.max(offset, startOffset);
        if (from >= endOffset || limit < 1) {
            return List.of();
        }
        var found = new ArrayList<BatchLocation>(Math.min(limit, 10));
        for (int i = chunkOf(walk -> walk.nextOffset > from); i < allChunks() && found.size() < limit; i++) {
            Walk walk = walk(i);
            while (found.size() < limit && walk.next()) {
                if (walk.nextOffset > from) {
                    found.add(walk.batch());
                }
            }
        }
        return found;
    }

    /** Passes all batches that are not completely trimmed to {@code taker}, in order. */
    final void each(Consumer<BatchLocation> taker) {
        for (int i = 0; i < allChunks(); i++) {
            Walk walk = walk(i);
            while (walk.next()) {
                if (walk.nextOffset > startOffset) {
                    taker.accept(walk.batch());
                }
            }
        }
    }

    /** Returns the number of batches that {@link #each} passes on. */
    final long count() {
        long count = 0;
        for (int i = 0; i < allChunks(); i++) {
            Walk walk = walk(i);
            while (walk.next()) {
                count += walk.nextOffset > startOffset ? 1 : 0;
            }
        }
        return count;
    }

    /** Returns the total length of the batches that are not completely trimmed. */
    final long bytes() {
        if (startOffset == endOffset) {
            return 0;
        }
        Walk first = first(0, walk -> true);
        return first == null ? 0 : totalBytes() - first.bytesBefore;
    }

    /** Returns the total length of all batches, on the same scale as {@code bytesBefore}. */
    private long totalBytes() {
        Walk last = walk(allChunks() - 1);
        while (last.next()) {}
        return last.bytesBefore;
    }

    /** Returns the offset of the first batch appended at or after a time, or the end of the log if there is none. */
    final long offsetAt(long timestampMs) {
        if (startOffset == endOffset || timestampMs > lastTimestampMs) {
            return endOffset;
        }
        // Start in the last chunk that begins before that time, because it may end with batches of the same time.
        Walk found = first(chunkOf(walk -> walk.timestampMs >= timestampMs), walk -> walk.timestampMs >= timestampMs);
        return found == null ? endOffset : Math.max(startOffset, found.nextOffset - found.count);
    }

    /**
     * Returns the offset to which the log must be trimmed so that at most {@code maxBytes} are left. Always keeps the newest
     * batch.
     */
    final long offsetKeeping(long maxBytes) {
        if (allChunks() == 0) {
            return endOffset;
        }
        long end = totalBytes();
        Walk found = first(
                chunkOf(walk -> end - walk.bytesBefore <= maxBytes),
                walk -> end - walk.bytesBefore <= maxBytes || walk.nextOffset == endOffset);
        return found == null ? endOffset : Math.max(startOffset, found.nextOffset - found.count);
    }

    /** Removes the records below {@code offset}, which must lie between the start and the end of the log. */
    final void dropBefore(long offset) {
        startOffset = offset;
        if (startOffset == endOffset) {
            clear();
            return;
        }
        int dead = chunkOf(walk -> walk.nextOffset > offset);
        if (dead > 0) {
            chunks = Arrays.copyOfRange(chunks, dead, Math.max(dead, chunkCount));
            chunkCount = chunks.length;
        }
    }

    private void clear() {
        chunks = NO_CHUNKS;
        chunkCount = 0;
        newest = EMPTY;
        newestBytes = 0;
    }

    /** Removes the batches that have no record outside these ranges. */
    final void dropAll(OffsetRanges removed) {
        long end = endOffset;
        long lastAppendMs = lastTimestampMs;
        List<Walk> old = IntStream.range(0, allChunks()).mapToObj(this::walk).toList();
        clear();
        for (Walk walk : old) {
            while (walk.next()) {
                if (removed.skip(Math.max(startOffset, walk.nextOffset - walk.count)) < walk.nextOffset) {
                    add(walk.batch());
                }
            }
        }
        restore(startOffset, end, lastAppendMs);
    }

    /** Returns whether each offset of the log is in a batch or in these ranges, and no batch lies beyond the end. */
    final boolean hasAllBut(OffsetRanges removed) {
        long next = startOffset;
        for (int i = 0; i < allChunks(); i++) {
            Walk walk = walk(i);
            while (walk.next()) {
                if (removed.skip(next) < walk.nextOffset - walk.count) {
                    return false;
                }
                next = walk.nextOffset;
            }
        }
        return removed.skip(next) == endOffset;
    }

    /** Returns the LSN of the first batch that is not completely trimmed, or {@link LogState#NEEDS_NONE}. */
    final long firstLsn() {
        List<BatchLocation> first = from(startOffset, 1);
        return first.isEmpty() ? LogState.NEEDS_NONE : first.getFirst().lsn();
    }
}
