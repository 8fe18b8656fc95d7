package io.walnut.wal.logs;

/**
 * The location of a batch: item {@code slot} of the append command in the WAL record {@code lsn}.
 *
 * @param baseOffset offset of the first record
 * @param count number of records
 * @param timestampMs time of the append by the clock of the leader, in milliseconds since the epoch; never decreases within a
 *     log
 * @param bytes length of the batch as its writer encoded it, or 0 if it was loaded from an image of version 1, which lacks
 *     the length
 */
public record BatchLocation(
        long lsn, int slot, long baseOffset, int count, long timestampMs, int bytes, RecordTimes recordTimes) {
    /** Creates the location of a batch whose record times are unknown. */
    public BatchLocation(long lsn, int slot, long baseOffset, int count, long timestampMs, int bytes) {
        this(lsn, slot, baseOffset, count, timestampMs, bytes, RecordTimes.UNKNOWN);
    }

    /** Returns the offset after the last record. */
    public long endOffset() {
        return baseOffset + count;
    }

    /** Returns the slot, with the flags of the record times in its lowest bits. */
    public long slotAndFlags() {
        return ((long) slot << RecordTimes.FLAG_BITS) | recordTimes.flags();
    }

    /** Returns the highest record time as chunks and images store it: relative to the append, which it is usually close to. */
    public long storedRecordTime() {
        return Varint.zigzag(recordTimes.highestMs() - timestampMs);
    }
}
