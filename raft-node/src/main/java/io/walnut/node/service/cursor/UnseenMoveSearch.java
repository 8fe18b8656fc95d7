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
    /** @param deletedMs empty unless the log is deleted */
    private record Position(String log, OptionalLong deletedMs, CursorSummary cursor) {}

    private final LogReplica replica;
    private final Backlogs backlogs;
    private final String group;
    private final Predicate<String> visible;
    private final long lastLetterMs;
    private final WorkInCopies copies;
    private final List<Position> positions = new ArrayList<>();

    private final List<DeletedLog> deleted = new ArrayList<>();
    private final List<RemovedPosition> removed = new ArrayList<>();
    private final Map<String, Long> returnedEnds = new HashMap<>();
    private final Map<String, Long> sharedEnds = new HashMap<>();
    private long hiddenMs;

    UnseenMoveSearch(LogReplica replica, String group, String letters, Predicate<String> visible) {
        this.replica = replica;
        this.backlogs = replica.backlogs();
        this.group = group;
        this.visible = visible;
        this.lastLetterMs = replica.find(letters).map(LogInfo::lastAppendMs).orElse(Long.MAX_VALUE);
        this.copies = new WorkInCopies(replica.logs());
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
        gone.entries().forEach(entry -> copies.add(entry.cursor()));

        positions.stream().filter(at -> mayHaveLetters(at.cursor)).forEach(this::report);
        gone.entries().stream().filter(entry -> mayHaveLetters(entry.cursor())).forEach(this::report);
        return new UnseenMoves(
                hiddenMs,
                deleted,
                returnedEnds,
                sharedEnds,
                new UnseenMoves.Removed(removed, gone.sinceMs(), gone.evictedMs(), gone.evictedCopyMs()));
    }

    private void collect(LogInfo log, OptionalLong deletedMs) {
        backlogs.summarize(log.id(), group).ifPresent(cursor -> {
            positions.add(new Position(log.name(), deletedMs, cursor));
            if (!backlogs.isUnusedCopy(log.id(), group)) {
                copies.add(cursor);
            }
        });
    }

    private boolean mayHaveLetters(CursorSummary cursor) {
        return cursor.endOffset() > 0 && (cursor.createdMs() <= lastLetterMs || cursor.returnedEnd() > 0);
    }

    private void report(Position at) {
        CursorSummary cursor = at.cursor;
        if (!visible.test(at.log)) {
            hiddenMs = Math.max(hiddenMs, cursor.lastRereadMs(false));
        } else if (at.deletedMs.isPresent()) {
            // Renames from before the state had rereads are not known.
            long namedMs = Math.max(cursor.createdMs(), cursor.lastRereadMs(true));
            deleted.add(new DeletedLog(
                    at.log,
                    cursor.createdMs(),
                    at.deletedMs.getAsLong(),
                    cursor.lastRereadMs(false),
                    cursor.returnedEnd() > 0,
                    namedMs,
                    copies.sharedEnd(cursor)));
        } else {
            long sharedEnd = copies.sharedEnd(cursor);
            if (sharedEnd > 0) {
                sharedEnds.put(at.log, sharedEnd);
            }
            if (cursor.returnedEnd() > 0) {
                returnedEnds.put(at.log, cursor.returnedEnd());
            }
        }
    }

    private void report(RemovedCursors.Entry entry) {
        CursorSummary cursor = entry.cursor();
        long logId = cursor.log().logId();
        String name = replica.deletedLogs().keptName(logId).orElse("");
        if (!name.isEmpty() && !visible.test(name)) {
            hiddenMs = Math.max(hiddenMs, cursor.lastRereadMs(false));
        } else {
            boolean hasReturned = replica.logs().returnedEnd(logId) > 0;
            removed.add(
                    new RemovedPosition(hasReturned ? "" : name, entry.removedMs(), cursor, copies.sharedEnd(cursor)));
        }
    }
}
