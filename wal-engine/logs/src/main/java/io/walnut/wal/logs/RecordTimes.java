package io.walnut.wal.logs;

/**
 * What the index knows about the times of the records in a batch. The index does not decode batches, so the creator of the command
 * supplies this.
 *
 * @param highestMs the highest time that a record carries itself; {@link Long#MIN_VALUE} if none carries one, and {@link Long#MAX_VALUE}
 *     if it is unknown
 * @param usesAppendTime whether some record carries no time, and therefore has the time of the append
 */
public record RecordTimes(long highestMs, boolean usesAppendTime) {
    /** A search by record time must read such a batch. All other values need version 3 of the state. */
    public static final RecordTimes UNKNOWN = new RecordTimes(Long.MAX_VALUE, false);

    /** No record carries a time. */
    public static final RecordTimes APPEND_TIME = new RecordTimes(Long.MIN_VALUE, true);

    /** Commands, images and chunks store this many flags, followed by {@code highestMs} only if {@link #OWN} is set. */
    public static final int FLAG_BITS = 2;

    public static final int APPENDED = 1;
    public static final int OWN = 2;

    public int flags() {
        if (highestMs == impliedMs(usesAppendTime)) {
            return usesAppendTime ? APPENDED : 0;
        }
        return usesAppendTime ? OWN | APPENDED : OWN;
    }

    public boolean storesHighest() {
        return (flags() & OWN) != 0;
    }

    /** Returns the value of {@code highestMs} that is not stored. */
    public static long impliedMs(boolean usesAppendTime) {
        return usesAppendTime ? Long.MIN_VALUE : Long.MAX_VALUE;
    }

    /** Decodes the times. {@code highestMs} is ignored unless {@link #OWN} is set. */
    public static RecordTimes of(long flags, long highestMs) {
        boolean appended = (flags & APPENDED) != 0;
        return (flags & OWN) != 0 ? new RecordTimes(highestMs, appended) : appended ? APPEND_TIME : UNKNOWN;
    }
}
