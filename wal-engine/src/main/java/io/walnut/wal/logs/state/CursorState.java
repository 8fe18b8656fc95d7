package io.walnut.wal.logs.state;

import io.walnut.wal.logs.command.Command;

/**
 * A named position in a log, and who may move it.
 *
 * @param offset offset of the next record to read
 * @param movedMs when it was last moved, by the clock of the leader; 0 if that is not known
 * @param owner the owner of its lease; empty if there is none
 * @param leaseEpoch the epoch of the last lease
 * @param leaseExpiresMs when the lease ends
 */
public record CursorState(long offset, long movedMs, String owner, long leaseEpoch, long leaseExpiresMs) {
    public static final CursorState NEW = at(0);

    /** Returns a cursor without a lease. */
    public static CursorState at(long offset) {
        return new CursorState(offset, 0, "", Command.NO_EPOCH, 0);
    }

    CursorState moved(long newOffset, long nowMs) {
        return new CursorState(newOffset, nowMs, owner, leaseEpoch, leaseExpiresMs);
    }

    CursorState leased(String newOwner, long epoch, long expiresMs) {
        return new CursorState(offset, movedMs, newOwner, epoch, expiresMs);
    }

    /** Returns whether somebody has a lease at a time. */
    public boolean isLeased(long nowMs) {
        return !owner.isEmpty() && nowMs < leaseExpiresMs;
    }
}
