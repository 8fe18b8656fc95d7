package io.walnut.client;

/**
 * The move of a cursor, on its own or together with appends ({@link Walnut#appendAll}). A cursor that does not exist is at 0.
 *
 * @param expectedOffset where the cursor must be, or -1 for anywhere
 * @param offset where it will be: the offset of the next record to read
 * @param leaseEpoch the epoch of the caller's lease, or 0 if it has none
 * @param logId the {@linkplain LogInfo#id id} that the log must have, or 0 for any log of the name. A lease fits only one log anyway
 */
public record CursorMove(String log, String cursor, long expectedOffset, long offset, long leaseEpoch, long logId) {
    /** @throws IllegalArgumentException if a number is below the smallest one */
    public CursorMove {
        if (expectedOffset < -1 || offset < 0 || leaseEpoch < 0) {
            throw new IllegalArgumentException("expected offset " + expectedOffset + ", offset " + offset
                    + ", lease epoch " + leaseEpoch + "; expected at least -1, 0 and 0");
        }
        if (logId < 0) {
            throw new IllegalArgumentException("the log's id is " + logId + "; expected 0 or more");
        }
    }

    /** Creates a move in any log of the name. */
    public CursorMove(String log, String cursor, long expectedOffset, long offset, long leaseEpoch) {
        this(log, cursor, expectedOffset, offset, leaseEpoch, 0);
    }

    /**
     * Moves a cursor from one offset to another. If it is elsewhere, the call fails with {@link WalnutException.CursorMoved}. If another log
     * has the name now, it fails with {@link WalnutException.LogNotFound}.
     *
     * @param log from {@link Walnut#describe}, called before the cursor and the records were read
     */
    public static CursorMove of(LogInfo log, String cursor, long from, long to) {
        return new CursorMove(log.name(), cursor, from, to, 0, log.id());
    }

    /** Like {@link #of(LogInfo, String, long, long)}, but in whichever log has this name. */
    public static CursorMove of(String log, String cursor, long from, long to) {
        return new CursorMove(log, cursor, from, to, 0);
    }

    /** Returns the same move under a lease. If another owner has taken it, the call fails with {@link WalnutException.Fenced}. */
    public CursorMove under(CursorLease lease) {
        if (!lease.log().equals(log) || !lease.cursor().equals(cursor)) {
            throw new IllegalArgumentException(
                    "the lease is for cursor '%s' of log '%s'; expected one for cursor '%s' of log '%s'"
                            .formatted(lease.cursor(), lease.log(), cursor, log));
        }
        return new CursorMove(log, cursor, expectedOffset, offset, lease.epoch(), logId);
    }

    io.walnut.protocol.v1.CursorMove protocol() {
        var move = io.walnut.protocol.v1.CursorMove.newBuilder()
                .setLog(LogNames.check(log))
                .setCursor(LogNames.checkCursor(cursor))
                .setOffset(offset)
                .setLeaseEpoch(leaseEpoch)
                .setLogId(logId);
        if (expectedOffset >= 0) {
            move.setExpectedOffset(expectedOffset);
        }
        return move.build();
    }
}
