package io.walnut.wal.logs.index;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Varint;
import java.util.function.Predicate;

/**
 * Reads a chunk: the locations of consecutive batches of one log, at about six bytes each. The fields are those of the current
 * batch. The heap and the index files use the same encoding, in variable-length integers:
 *
 * <pre>
 *  chunk   base offset | base LSN | base timestamp | batch ...
 *  batch   count | LSN - previous LSN | 4 * slot + flags of {@link RecordTimes} | timestamp - previous timestamp | bytes
 *          | if flagged: highest record time - timestamp, zigzag
 *  gap     0 | number of offsets                    in front of a batch, where a compaction has removed whole batches
 * </pre>
 */
public final class Chunk {
    /** A chunk is closed when it has this length. A search decodes one chunk from its beginning. */
    static final int FULL_BYTES = 320;

    /** The most that one batch can add to a chunk, including the header. */
    static final int MAX_BATCH_BYTES = 80;

    private final Varint.Reader values;
    public long endOffset; // before the first batch: its base offset
    public long lsn;
    public long timestampMs;
    int slot;
    int count;
    public int bytes;
    long highestRecordMs;
    private int timeFlags;

    /** Starts in front of the first batch, where {@link #first} already has its keys. */
    Chunk(byte[] source, int from, int to) {
        values = new Varint.Reader(source, from, to);
        endOffset = values.next();
        lsn = values.next();
        timestampMs = values.next();
    }

    Chunk(byte[] source) {
        this(source, 0, source.length);
    }

    boolean next() {
        if (!values.hasNext()) {
            return false;
        }
        count = (int) values.next();
        if (count == 0) {
            endOffset += values.next();
            count = (int) values.next();
        }
        lsn += values.next();
        long slotAndFlags = values.next();
        slot = (int) (slotAndFlags >>> RecordTimes.FLAG_BITS);
        timeFlags = (int) slotAndFlags & (RecordTimes.OWN | RecordTimes.APPENDED);
        timestampMs += values.next();
        bytes = (int) values.next();
        highestRecordMs = (timeFlags & RecordTimes.OWN) != 0
                ? timestampMs + Varint.unzigzag(values.next())
                : RecordTimes.impliedMs(usesAppendTime());
        endOffset += count;
        return true;
    }

    private boolean usesAppendTime() {
        return (timeFlags & RecordTimes.APPENDED) != 0;
    }

    /** Returns the stored time of the records that carry no time, or {@link Long#MIN_VALUE} if there are none. */
    long usedAppendMs() {
        return usesAppendTime() ? timestampMs : Long.MIN_VALUE;
    }

    long baseOffset() {
        return endOffset - count;
    }

    /** Returns the key of the first record of the batch. */
    long first(SearchKey key) {
        return switch (key) {
            case OFFSET -> baseOffset();
            case LSN -> lsn;
            case TIME -> timestampMs;
        };
    }

    /** Returns whether the batch has a record whose key is at least {@code value}. */
    boolean reaches(SearchKey key, long value) {
        return key == SearchKey.OFFSET ? endOffset > value : first(key) >= value;
    }

    /** Passes on the remaining batches that reach a key. Returns false as soon as the visitor does. */
    boolean visit(SearchKey key, long value, Predicate<Chunk> visitor) {
        while (next()) {
            if (reaches(key, value) && !visitor.test(this)) {
                return false;
            }
        }
        return true;
    }

    public BatchLocation batch() {
        return new BatchLocation(
                lsn, slot, baseOffset(), count, timestampMs, bytes, RecordTimes.of(timeFlags, highestRecordMs));
    }

    /** Returns the length of a chunk with only this batch. */
    static int sizeOfFirst(BatchLocation batch) {
        return Varint.size(batch.baseOffset())
                + Varint.size(batch.lsn())
                + Varint.size(batch.timestampMs())
                + sizeOfNext(batch, batch.baseOffset(), batch.lsn(), batch.timestampMs());
    }

    /** Returns the length of a batch after one with this end, LSN and time. */
    static int sizeOfNext(BatchLocation batch, long endOffset, long lsn, long timestampMs) {
        long gap = batch.baseOffset() - endOffset;
        return (gap == 0 ? 0 : 1 + Varint.size(gap))
                + Varint.size(batch.count())
                + Varint.size(batch.lsn() - lsn)
                + Varint.size(batch.slotAndFlags())
                + Varint.size(batch.timestampMs() - timestampMs)
                + Varint.size(batch.bytes())
                + (batch.recordTimes().storesHighest() ? Varint.size(batch.storedRecordTime()) : 0);
    }

    /** Begins a chunk at the start of an array, and returns its length. */
    static int putFirst(byte[] target, BatchLocation batch) {
        int at = Varint.put(target, 0, batch.baseOffset());
        at = Varint.put(target, at, batch.lsn());
        at = Varint.put(target, at, batch.timestampMs());
        return putNext(target, at, batch, batch.baseOffset(), batch.lsn(), batch.timestampMs());
    }

    /** Adds a batch after one with this end, LSN and time, and returns the new length of the chunk. */
    static int putNext(byte[] target, int length, BatchLocation batch, long endOffset, long lsn, long timestampMs) {
        int at = length;
        if (batch.baseOffset() > endOffset) {
            at = Varint.put(target, Varint.put(target, at, 0), batch.baseOffset() - endOffset);
        }
        at = Varint.put(target, at, batch.count());
        at = Varint.put(target, at, batch.lsn() - lsn);
        at = Varint.put(target, at, batch.slotAndFlags());
        at = Varint.put(target, at, batch.timestampMs() - timestampMs);
        at = Varint.put(target, at, batch.bytes());
        return batch.recordTimes().storesHighest() ? Varint.put(target, at, batch.storedRecordTime()) : at;
    }

    /** Returns whether the current batch has a live record. */
    public boolean isLiveIn(LiveOffsets live) {
        return live.next(baseOffset()) < endOffset;
    }
}
