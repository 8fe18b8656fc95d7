package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Configure;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.LogState;
import java.util.Map;
import java.util.Optional;

/** Creates and configures a single log, and sets its cursors and its end. Used by the applying thread. */
record LogCommands(
        StateClock clock,
        Catalog catalog,
        KeyState keyState,
        CursorCommands cursorCommands,
        TopicCommands topicCommands,
        TopicCursors topicCursors) {
    Result create(long timestampMs, String name, long requestId, Map<Setting, Long> settings) {
        Optional<String> problem = LogName.problem(name);
        if (problem.isPresent()) {
            return Results.rejected(Reason.INVALID_NAME, problem.get());
        }
        LogState existing = catalog.byName.get(name);
        if (existing != null) {
            return Results.exists(existing);
        }
        return topicCommands.refuseCreation(name, settings).orElseGet(() -> {
            LogState log = catalog.newLog(name, timestampMs);
            log.configure(topicCommands.settingsOfNew(name, settings));
            catalog.creations.add(log.id, requestId);
            topicCommands.publish(log);
            return Results.done(log);
        });
    }

    Result configure(Configure configure) {
        if (configure.create()) {
            return Results.conflict(null, configure.changes())
                    .orElseGet(() ->
                            create(configure.timestampMs(), configure.name(), configure.logId(), configure.changes()));
        }
        keyState.configured(configure.changes());
        return catalog.withLog(
                configure.name(),
                configure.logId(),
                log -> Results.conflict(log, configure.changes()).orElseGet(() -> {
                    keyState.historyGaps.configuring(log, configure.changes());
                    keyState.metadata.configure(log, configure.changes());
                    return Results.done(log);
                }));
    }

    Result skip(Command.SkipOffsets skip) {
        LogState log = catalog.byId.forChange(skip.logId());
        if (log == null) {
            return Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + skip.logId());
        }
        if (skip.toOffset() < skip.fromOffset()
                || skip.toOffset() > Command.SkipOffsets.MAX_OFFSET
                || skip.newEpoch() < 0) {
            return Results.rejected(Reason.MALFORMED, "cannot apply " + skip);
        }
        Result.NotAppended refused = log.skip(skip);
        topicCommands.epochReplaced(log);
        return refused == null ? Results.done(log) : new Result.Rejected(refused.rejection());
    }

    Result commit(LogState log, String cursor, long offset) {
        Optional<String> problem = LogName.problem(cursor);
        if (problem.isPresent()) {
            return Results.rejected(Reason.INVALID_NAME, "cursor: " + problem.get());
        }
        if (offset < Command.NO_CURSOR || offset > log.info().endOffset()) {
            return Results.beyondEnd(
                    "cannot set cursor '" + cursor + "' of log '" + log.name() + "' to " + offset, log);
        }
        if (log.cursors().getOrDefault(cursor, CursorState.NEW).isLeased(clock.timeMs())) {
            return Results.rejected(
                    Reason.CURSOR_LEASED, "cursor '" + cursor + "' of log '" + log.name() + "' is leased", log, 0);
        }
        Result refused = log.queues().isEmpty()
                ? null
                : CursorCommands.refusal(log, log.withCursors(all -> all.checkQueue(cursor, offset, clock.timeMs())));
        if (refused != null) {
            return refused;
        }
        CursorState before = log.cursors().get(cursor);
        cursorCommands.beforeMove(log, cursor, offset);
        if (!log.commitCursor(cursor, offset)) {
            return CursorCommands.tooMany(log);
        }
        cursorCommands.moved(log, cursor, before, offset);
        if (offset == Command.NO_CURSOR) {
            topicCursors.removed(log.id, cursor);
        }
        return Results.done(log);
    }
}
