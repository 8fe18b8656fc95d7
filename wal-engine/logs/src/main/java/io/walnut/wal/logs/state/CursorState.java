package io.walnut.wal.logs.state;

import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;

/**
 * A named position in a log, and who may move it.
 *
 * @param offset offset of the next record to read
 * @param movedMs when it was last moved, by the clock of the leader; 0 if that is not known
 * @param owner the owner of its lease; empty if there is none
 * @param leaseEpoch the epoch of the last lease
 * @param leaseExpiresMs when the lease ends
 * @param redeliveries the records below the offset that its owner is to process again. A queue has them among its jobs instead
 */
public record CursorState(
        long offset, long movedMs, String owner, long leaseEpoch, long leaseExpiresMs, OffsetRanges redeliveries) {
    public static final CursorState NEW = at(0);

    public CursorState(long offset, long movedMs, String owner, long leaseEpoch, long leaseExpiresMs) {
        this(offset, movedMs, owner, leaseEpoch, leaseExpiresMs, OffsetRanges.NONE);
    }

    /** Returns a cursor without a lease. */
    public static CursorState at(long offset) {
        return new CursorState(offset, 0, "", Command.NO_EPOCH, 0);
    }

    CursorState moved(long newOffset, long nowMs) {
        return new CursorState(newOffset, nowMs, owner, leaseEpoch, leaseExpiresMs, redeliveries.within(0, newOffset));
    }

    CursorState leased(String newOwner, long epoch, long expiresMs) {
        return new CursorState(offset, movedMs, newOwner, epoch, expiresMs, redeliveries);
    }

    CursorState withRedeliveries(OffsetRanges offsets, long nowMs) {
        return new CursorState(offset, nowMs, owner, leaseEpoch, leaseExpiresMs, offsets.within(0, offset));
    }

    /** Returns whether somebody has a lease at a time. */
    public boolean isLeased(long nowMs) {
        return !owner.isEmpty() && nowMs < leaseExpiresMs;
    }

    /** Returns whether the record at an offset is still to be processed. */
    public boolean isUnfinished(long recordOffset) {
        return recordOffset >= offset || redeliveries.next(recordOffset) <= recordOffset;
    }

    /** Returns the offset of the first record that is still to be processed. */
    public long firstUnfinished() {
        return redeliveries.size() == 0 ? offset : redeliveries.from(0);
    }
}
