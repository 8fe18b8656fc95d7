package io.walnut.wal.logs;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A transactional id, with its producer and its current or last transaction.
 *
 * @param previous the instance that may ask for the current epoch, because it has done so before or the leader has aborted its
 *     transaction; or null
 * @param sinceMs when the id got its status. For an open transaction, this is when its first log joined
 * @param logIds the logs of an open transaction, in the order in which they joined. Includes those that were deleted since
 * @param pinned whether the open transaction has been pinned; see {@code Command.PinTransaction}
 */
public record TransactionInfo(
        String id,
        ProducerEpoch producer,
        @Nullable ProducerEpoch previous,
        int timeoutMs,
        Status status,
        long sinceMs,
        List<Long> logIds,
        boolean pinned) {
    /** The longest id, in UTF-8. */
    public static final int MAX_ID_BYTES = 1024;

    /** The state of the newest transaction of an id. */
    public enum Status {
        /** The current epoch has not begun a transaction. */
        EMPTY,
        OPEN,
        COMMITTED,
        ABORTED
    }

    public TransactionInfo {
        logIds = List.copyOf(logIds);
    }

    /** Creates the info for an id whose transaction is not pinned. */
    public TransactionInfo(
            String id,
            ProducerEpoch producer,
            @Nullable ProducerEpoch previous,
            int timeoutMs,
            Status status,
            long sinceMs,
            List<Long> logIds) {
        this(id, producer, previous, timeoutMs, status, sinceMs, logIds, false);
    }

    public TransactionInfo withPin() {
        return new TransactionInfo(id, producer, previous, timeoutMs, status, sinceMs, logIds, true);
    }

    /** Returns a copy with a new status, time and logs. The copy is not pinned. */
    public TransactionInfo with(Status next, long nextSinceMs, List<Long> nextLogIds) {
        return new TransactionInfo(id, producer, previous, timeoutMs, next, nextSinceMs, nextLogIds);
    }

    /** Returns whether the open transaction has timed out, or an id without one has been idle for this long. */
    public boolean hasExpired(long nowMs, long idleMs) {
        return nowMs - sinceMs >= (status == Status.OPEN ? timeoutMs : idleMs);
    }
}
