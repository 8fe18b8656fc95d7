package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import java.util.List;
import java.util.Optional;

/** Deletes logs, for good or so that it can be undone. Used by the applying thread. */
record DeleteCommands(
        AppliedPosition applied,
        StateClock clock,
        Listeners listeners,
        Catalog catalog,
        TopicTable topicTable,
        KeyState keyState,
        ReturnedLogs returned,
        TopicCommands topicCommands,
        DeletedLogs deletedLogs,
        RemovedCursorTable removedCursors,
        TrimCommands trims) {
    Result deleteAlone(LogState log) {
        return topicCommands.refuseDeletion(log).orElseGet(() -> {
            keyState.formerNames.add(log, topicTable.isReachedByCommonName(log));
            topicCommands.leave(log, 0);
            listeners.announce(NameChange.Kind.DELETED_FOR_GOOD, log.name(), 0);
            return delete(log);
        });
    }

    Result delete(LogState log) {
        Result result = Results.done(log);
        removedCursors.addAll(log);
        catalog.byName.remove(log);
        log.setTopic(TopicState.SINGLE);
        if (applied.version() >= StateVersion.DELETED_LOGS && !log.archived().isEmpty()) {
            deletedLogs.keep(log);
        } else {
            discard(log);
        }
        return result;
    }

    /** Removes a log that has no name any more. */
    void discard(LogState log) {
        catalog.byId.remove(log);
        returned.forget(log);
        trims.removeBefore(log, log.endOffset());
    }

    Result softDelete(List<LogState> all, Command.SoftDelete delete, long nowMs) {
        LogState first = all.getFirst();
        int partitions = delete.series().count();
        boolean inTopic = applied.version() < StateVersion.DELETED_PARTITIONS
                ? partitions > 0
                : topicTable.isReachedByCommonName(first);
        if (partitions == 0) {
            Optional<Result> refused = topicCommands.refuseDeletion(first);
            if (refused.isPresent()) {
                return refused.get();
            }
            if (delete.expectedEnd() != Command.ANY_OFFSET && delete.expectedEnd() != first.endOffset()) {
                return Results.rejected(
                        Reason.SERIES_CHANGED,
                        "log '" + first.name()
                                + "' has got records while its deletion was prepared, so stop its writers");
            }
            topicCommands.leave(first, delete.searchedLsn());
        }
        var deletion = new Deletion(nowMs, first.id, partitions, inTopic);
        for (LogState log : all) {
            catalog.byId.beforeChange(log);
            catalog.byName.remove(log);
            log.setDeletion(deletion);
        }
        deletedLogs.add(deletion, all);
        listeners.announce(NameChange.Kind.DELETED, delete.series().name(), partitions);
        return Results.done(first);
    }

    Result purge(Command.Purge purge) {
        Result result =
                Results.rejected(Reason.LOG_NOT_FOUND, "the deleted log has been purged or brought back already");
        for (long id : purge.ids()) {
            Deletion deletion = deletedLogs.deletionOf(id);
            if (deletion != null && clock.rewinds().visible(deletion.timestampMs()) <= purge.deletedUpToMs()) {
                noteFormerNames(deletion);
                DeletedLogs.byNumber(deletedLogs.logsOf(deletion.id())).forEach(removedCursors::addAll);
                List<LogState> all = deletedLogs.take(deletion);
                result = Results.done(all.getFirst());
                all.forEach(this::discard);
                catalog.namesChanged(0);
            }
        }
        return result;
    }

    void noteFormerNames(Deletion deletion) {
        DeletedLogs.byNumber(deletedLogs.logsOf(deletion.id()))
                .forEach(log -> keyState.formerNames.add(log, deletion.inTopic() || deletion.partitions() > 0));
    }
}
