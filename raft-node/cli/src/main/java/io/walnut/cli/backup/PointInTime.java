package io.walnut.cli.backup;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.time.Instant;

/**
 * Finds the last entry to restore for a time, given the commands in their order. Commands without a timestamp, such as trims, are left out if
 * they follow the last one with a timestamp, so that more records are kept. For the same reason, such a command is included if it returns a
 * log, and no other change comes before it.
 *
 * <p>A later timestamp does not end the search, because a {@link Command.Rewind} may show that it came from a clock that was ahead.
 */
final class PointInTime {
    /** Clocks that differ by less are not corrected. */
    private static final long TOLERANCE_MS = 60_000;

    private final long timeMs;
    private long index;
    private boolean leftOut;

    /** The first timestamp after the time, or 0 if there is none since the last rewind to an earlier time. */
    private long laterMs;

    /** @param index the last entry that is known to be early enough */
    PointInTime(Instant time, long index) {
        this.timeMs = time.toEpochMilli();
        this.index = index;
    }

    long index() {
        return index;
    }

    /** Returns whether a command has a later time. */
    boolean isPassed() {
        return laterMs != 0;
    }

    /** Notes that the time has come, so that only a timestamp can show that a further command is from before it. */
    void leaveOutWhatHasNoTime() {
        leftOut = true;
    }

    void add(long lsn, Command command) throws IOException {
        long commandMs = command instanceof Command.Rewind(long toMs) ? toMs : BackupEntries.timeMs(command);
        if (command instanceof Command.Rewind) {
            if (commandMs <= timeMs) {
                laterMs = 0;
            } else {
                requireCertain(commandMs);
            }
        }
        if (isPassed()) {
            return;
        }
        if (commandMs > timeMs) {
            laterMs = commandMs;
        } else if (commandMs > 0 || (!leftOut && returnsLog(command))) {
            index = lsn;
            leftOut = false;
        } else if (!isPartOfRestore(command)) {
            leftOut = true;
        }
    }

    /** Throws if the first later timestamp was still in the future at {@code nowMs}, so that its command may be from before the time. */
    void requireCertain(long nowMs) throws IOException {
        if (laterMs > nowMs + TOLERANCE_MS) {
            throw new IOException("the entries after index " + index + " have the time " + Instant.ofEpochMilli(laterMs)
                    + " from a clock that was ahead, so they may be from before that point; use --to-index " + index
                    + " to leave them out, or a time after " + Instant.ofEpochMilli(nowMs) + " to include them");
        }
    }

    private static boolean returnsLog(Command command) {
        return command instanceof Command.Undelete || command instanceof Command.FinishRestore;
    }

    private static boolean isPartOfRestore(Command command) {
        return command instanceof Command.ImportState
                || command instanceof Command.ImportKeys
                || (command instanceof Command.Configure configure && LogName.isOfRestore(configure.name()));
    }
}
