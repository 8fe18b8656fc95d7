package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.CursorMove;
import io.walnut.wal.logs.command.Command.Lease;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.Cursors;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Moves and leases the cursors of logs. Used by the applying thread. */
record CursorCommands(AppliedPosition applied, StateClock clock, LogsById byId, RemovedCursorTable removed) {
    /** Notes a {@link Reread} if a cursor that was {@code before}, or did not exist, has begun anew at an offset. */
    void moved(LogState log, String cursor, @Nullable CursorState before, long offset) {
        if (offset != Command.NO_CURSOR && (before == null || offset < before.offset())) {
            reread(log, cursor, before == null ? 0 : offset); // an earlier cursor of the name may have read anything
        }
    }

    /** For the switch to a version with rereads. Any cursor may have been moved back before. */
    void assumeRereads() {
        List<LogState> logs = new ArrayList<>();
        byId.storedInOrder(0).forEachRemaining(log -> {
            if (!log.cursors().isEmpty()) {
                logs.add(log);
            }
        });
        for (LogState log : logs) {
            byId.beforeChange(log);
            log.cursors().keySet().forEach(cursor -> add(log, cursor, new Reread(0, clock.lastTimestampMs(), true)));
        }
    }

    /** Notes an undelete or a restore. No earlier dead letter with this log's name need be from it, or prove that its record has failed. */
    void returned(LogState log) {
        if (applied.version() >= StateVersion.REDELIVERIES) {
            log.setReturnedMs(clock.lastTimestampMs());
        }
        log.cursors().keySet().forEach(cursor -> reread(log, cursor, 0));
    }

    /** Notes that a restore has copied the cursors and queues of a log, and that none of them has been used in the copy. */
    void restored(LogState log) {
        returned(log);
        if (applied.version() >= StateVersion.REDELIVERIES) {
            log.withCursors(cursors -> {
                cursors.all().keySet().forEach(cursors::addUnusedCopy);
                return null;
            });
        }
    }

    /** Notes the use of a queue, which can finish jobs without moving its cursor. */
    static void used(LogState log, String queue) {
        log.withCursors(cursors -> {
            cursors.markUsed(queue);
            return null;
        });
    }

    /** Call this before a cursor is set to an offset, or removed. */
    void beforeMove(LogState log, String cursor, long offset) {
        if (offset == Command.NO_CURSOR) {
            removed.add(log, cursor);
        }
    }

    /** Notes that a cursor or queue may have read the records from an offset on again. */
    void reread(LogState log, String cursor, long offset) {
        add(log, cursor, new Reread(offset, clock.lastTimestampMs()));
    }

    private void add(LogState log, String cursor, Reread reread) {
        if (applied.version() >= StateVersion.REDELIVERIES) {
            log.withCursors(cursors -> {
                cursors.addReread(cursor, reread);
                return null;
            });
        }
    }

    /** Moves all of these cursors, or returns why none was moved. */
    @Nullable
    Result move(List<CursorMove> moves, long timestampMs) {
        var seen = new HashSet<String>();
        var added = new HashMap<Long, Integer>();
        for (CursorMove move : moves) {
            Result refused = seen.add(move.logId() + "/" + move.cursor())
                    ? refuse(move, added, timestampMs)
                    : Results.rejected(Reason.MALFORMED, "cursor '" + move.cursor() + "' occurs twice");
            if (refused != null) {
                return refused;
            }
        }
        for (CursorMove move : moves) {
            LogState log = Objects.requireNonNull(byId.forChange(move.logId()));
            CursorState before = find(log, move.cursor());
            beforeMove(log, move.cursor(), move.offset());
            log.withCursors(cursors -> {
                cursors.move(move, timestampMs);
                return null;
            });
            moved(log, move.cursor(), before, move.offset());
        }
        return null;
    }

    private @Nullable Result refuse(CursorMove move, Map<Long, Integer> added, long timestampMs) {
        LogState log = byId.forChange(move.logId());
        boolean adds = log != null
                && move.offset() != Command.NO_CURSOR
                && !log.withCursors(cursors -> cursors.all().containsKey(move.cursor()));
        int others = (adds ? added.merge(move.logId(), 1, Integer::sum) : 0) - 1;
        Result refused = refuse(move.logId(), log, move.cursor(), others);
        if (refused != null || log == null) {
            return refused;
        }
        if (move.offset() > log.info().endOffset()) {
            return Results.beyondEnd(
                    "cannot set cursor '" + move.cursor() + "' of log '" + log.name() + "' to " + move.offset(), log);
        }
        return refusal(log, log.withCursors(cursors -> cursors.check(move, timestampMs)));
    }

    static @Nullable CursorState find(LogState log, String name) {
        return log.<@Nullable CursorState>withCursors(cursors -> cursors.all().get(name));
    }

    /** Returns why a log cannot have this cursor, or null if it can. */
    static @Nullable Result refuse(long logId, @Nullable LogState log, String cursor, int others) {
        Optional<String> problem = LogName.problem(cursor);
        if (log == null) {
            return Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId);
        }
        if (problem.isPresent()) {
            return Results.rejected(Reason.INVALID_NAME, "cursor: " + problem.get());
        }
        return log.withCursors(cursors -> cursors.hasRoomFor(cursor, others)) ? null : tooMany(log);
    }

    static Result tooMany(LogState log) {
        return Results.rejected(
                Reason.TOO_MANY_CURSORS,
                "log '" + log.name() + "' has " + Cursors.MAX
                        + " cursors, which is the maximum; remove those that are no longer used",
                log,
                0);
    }

    static @Nullable Result refusal(LogState log, Cursors.@Nullable Refusal refusal) {
        return refusal == null
                ? null
                : Results.rejected(
                        refusal.reason(), "log '" + log.name() + "': " + refusal.message(), log, refusal.expected());
    }

    /**
     * Leases go by the timestamp of their command, not by the highest one so far. That one stands still after a leader whose clock
     * was ahead, and no lease would expire.
     */
    Result lease(long lsn, Lease lease) {
        long timestampMs = lease.timestampMs();
        LogState log = byId.forChange(lease.logId());
        Result refused = refuse(lease.logId(), log, lease.cursor(), 0);
        if (refused == null && log != null) {
            refused = refusal(log, log.withCursors(cursors -> cursors.check(lease, timestampMs)));
        }
        if (refused != null || log == null) {
            return Objects.requireNonNull(refused);
        }
        CursorState before = find(log, lease.cursor());
        CursorState cursor = log.withCursors(cursors -> cursors.lease(lsn, lease, timestampMs));
        moved(log, lease.cursor(), before, cursor.offset());
        return new Result.Leased(cursor.leaseEpoch(), cursor.leaseExpiresMs(), cursor.offset());
    }
}
