package io.walnut.node.service.append;

import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Settlement;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A request to move a cursor.
 *
 * @param expectedOffset where the cursor must be before the move
 * @param leaseEpoch the epoch of the caller's lease, or {@link Command#NO_EPOCH}
 * @param deadLetter whether the caller gives up a record with this move, and appends its dead letter in the same call
 * @param redelivered if not null, this update finishes redeliveries instead of moving the cursor
 * @param logId the id that the log must have, or {@link Command#ANY_LOG}
 */
public record CursorUpdate(
        String log,
        String cursor,
        long offset,
        OptionalLong expectedOffset,
        long leaseEpoch,
        boolean deadLetter,
        @Nullable Redelivered redelivered,
        long logId) {
    /** The encoded size of a cursor move, without the name of the cursor. */
    public static final int MOVE_BYTES = 34;

    /** A record that was delivered again. The later ones below {@code endOffset} are finished with it. */
    public record Redelivered(long offset, long endOffset) {}

    public CursorUpdate(String log, String cursor, long offset, OptionalLong expectedOffset, long leaseEpoch) {
        this(log, cursor, offset, expectedOffset, leaseEpoch, false, null, Command.ANY_LOG);
    }

    public CursorUpdate withLogId(long id) {
        return new CursorUpdate(log, cursor, offset, expectedOffset, leaseEpoch, deadLetter, redelivered, id);
    }

    Settlement toSettlement(LogInfo found, Redelivered finished) throws ServiceException {
        ArgumentChecks.checkCursorName(cursor);
        ArgumentChecks.checkOffset(finished.offset);
        ArgumentChecks.checkOffset(finished.offset + 1);
        ArgumentChecks.checkLeaseEpoch(leaseEpoch);
        return new Settlement(
                found.id(),
                cursor,
                finished.offset,
                Math.max(finished.offset + 1, finished.endOffset),
                leaseEpoch,
                Settlement.Outcome.REDELIVERED,
                Settlement.DEFAULT_DURATION,
                "");
    }

    /** Throws unless a repeat of this update would be refused. */
    public void requireUnrepeatable() throws ServiceException {
        if (redelivered == null && (expectedOffset.isEmpty() || expectedOffset.getAsLong() == offset)) {
            throw ServiceException.invalid(
                    "a repeated call would take effect again; expected the move of a cursor from a given offset to another one");
        }
    }

    public Command.CursorMove toMove(LogInfo found) throws ServiceException {
        ArgumentChecks.checkOffset(offset);
        return toMove(found, offset);
    }

    public Command.CursorMove toRemoval(LogInfo found) throws ServiceException {
        return toMove(found, Command.NO_CURSOR);
    }

    private Command.CursorMove toMove(LogInfo found, long target) throws ServiceException {
        if (redelivered != null) {
            throw ServiceException.invalid(
                    "this move finishes a redelivered record; expected it to be the only move of an atomic append");
        }
        ArgumentChecks.checkCursorName(cursor);
        ArgumentChecks.checkOffset(expectedOffset.orElse(0));
        ArgumentChecks.checkLeaseEpoch(leaseEpoch);
        return new Command.CursorMove(
                found.id(), cursor, expectedOffset.orElse(Command.ANY_OFFSET), target, leaseEpoch);
    }

    public boolean isConditional() {
        return expectedOffset.isPresent() || leaseEpoch != Command.NO_EPOCH || redelivered != null;
    }
}
