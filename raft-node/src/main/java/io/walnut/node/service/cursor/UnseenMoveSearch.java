package io.walnut.node.service.cursor;

import io.walnut.node.service.cursor.UnseenMoves.DeletedLog;
import io.walnut.node.service.cursor.UnseenMoves.RemovedPosition;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.CursorSummary;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.machine.Backlogs;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Predicate;

/** One search for the {@link UnseenMoves} of a group. */
final class UnseenMoveSearch {
    /** Stands for a purged log, whose name is not known. Only a rule for all logs covers it. */
    private static final String ANY_LOG = "*";

    /** @param deletedMs empty unless the log is deleted */
    private record Position(String log, OptionalLong deletedMs, CursorSummary cursor) {}

    private final LogReplica replica;
    private final Backlogs backlogs;
    private final String group;
    private final Predicate<String> visible;
    private final long lastLetterMs;
    private final List<Position> positions = new ArrayList<>();

    private final List<DeletedLog> deleted = new ArrayList<>();
    private final List<RemovedPosition> removed = new ArrayList<>();
    private final Map<String, Long> returnedEnds = new HashMap<>();
    private final Map<String, Long> sharedEnds = new HashMap<>();
    private final Map<String, Long> namedMs = new HashMap<>();
    private long hiddenMs;
    private long hiddenSharedEnd;

    UnseenMoveSearch(LogReplica replica, String group, String letters, Predicate<String> visible) {
        this.replica = replica;
        this.backlogs = replica.backlogs();
        this.group = group;
        this.visible = visible;
        this.lastLetterMs = replica.find(letters).map(LogInfo::lastAppendMs).orElse(Long.MAX_VALUE);
    }

    UnseenMoves run() {
        backlogs.logsWithCursors()
                .forEach(logId -> backlogs.log(logId).ifPresent(log -> collect(log, OptionalLong.empty())));
        replica.deletedLogs()
                .recoverableUpTo(Long.MAX_VALUE)
                .forEach(deletion -> replica.deletedLogs()
                        .describeLogs(deletion.id())
                        .forEach(log -> collect(log, OptionalLong.of(deletion.deletedMs()))));
        RemovedCursors gone = backlogs.removed(group); // last, because a cursor may be removed meanwhile

        var copies = new WorkInCopies(replica.logs(), gone.evicted());
        positions.forEach(at -> copies.add(at.cursor));
        gone.entries().forEach(entry -> copies.add(entry.cursor()));
        positions.stream()
                .filter(at -> mayHaveLetters(at.cursor))
                .forEach(at -> report(at, copies.sharedEnd(at.cursor), gone.sinceMs()));
        positions.forEach(at -> reportName(at, gone.sinceMs()));
        gone.entries().stream()
                .filter(entry -> mayHaveLetters(entry.cursor()))
                .forEach(entry -> report(entry, copies.sharedEnd(entry.cursor())));
        return new UnseenMoves(
                hiddenMs,
                hiddenSharedEnd,
                deleted,
                returnedEnds,
                sharedEnds,
                namedMs,
                new UnseenMoves.Removed(removed, gone.sinceMs(), gone.evicted().removedMs()));
    }

    private void collect(LogInfo log, OptionalLong deletedMs) {
        backlogs.summarize(log.id(), group)
                .ifPresent(cursor -> positions.add(new Position(log.name(), deletedMs, cursor)));
    }

    private boolean mayHaveLetters(CursorSummary cursor) {
        return cursor.endOffset() > 0 && (cursor.createdMs() <= lastLetterMs || cursor.returnedEnd() > 0);
    }

    private void report(Position at, long sharedEnd, long switchMs) {
        CursorSummary cursor = at.cursor;
        if (!visible.test(at.log)) {
            reportHidden(cursor, sharedEnd);
        } else if (at.deletedMs.isPresent()) {
            deleted.add(new DeletedLog(
                    at.log,
                    cursor.createdMs(),
                    at.deletedMs.getAsLong(),
                    cursor.movedMs(),
                    cursor.hasReturned(),
                    cursor.namedMs(switchMs),
                    sharedEnd));
        } else {
            if (sharedEnd > 0) {
                sharedEnds.put(at.log, sharedEnd);
            }
            if (cursor.returnedEnd() > 0) {
                returnedEnds.put(at.log, cursor.returnedEnd());
            }
        }
    }

    /** Even an empty log can have the name in the letters of another one. */
    private void reportName(Position at, long switchMs) {
        long sinceMs = at.cursor.namedMs(switchMs);
        if (at.deletedMs.isEmpty() && sinceMs > at.cursor.createdMs() && visible.test(at.log)) {
            namedMs.put(at.log, sinceMs);
        }
    }

    private void report(RemovedCursors.Entry entry, long sharedEnd) {
        CursorSummary cursor = entry.cursor();
        if (visible.test(replica.deletedLogs().keptName(cursor.log().logId()).orElse(ANY_LOG))) {
            removed.add(new RemovedPosition(entry.removedMs(), cursor, sharedEnd));
        } else {
            reportHidden(cursor, sharedEnd);
        }
    }

    private void reportHidden(CursorSummary cursor, long sharedEnd) {
        hiddenMs = Math.max(hiddenMs, cursor.movedMs());
        hiddenSharedEnd = Math.max(hiddenSharedEnd, sharedEnd);
    }
}
