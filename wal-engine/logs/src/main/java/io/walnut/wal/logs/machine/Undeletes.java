package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;

/** Brings back deleted logs. Used by the applying thread. */
record Undeletes(
        StateClock clock,
        Listeners listeners,
        CursorCommands cursorCommands,
        QueueCommands queueCommands,
        DeletedLogs deletedLogs,
        DeleteCommands deletes,
        Publishing publishing,
        Catalog catalog,
        KeyMetadataUpdates keys) {
    /** No consumer could extend a lock while its log was deleted. */
    Result apply(Command.Undelete undelete) {
        if (undelete.timestampMs() == 0) {
            return bringBack(undelete);
        }
        long _ = clock.advanceTime(undelete.timestampMs());
        List<LogState> logs = deletedLogs.logsOf(undelete.id());
        Result result = bringBack(undelete);
        if (result instanceof Result.Done) {
            logs.forEach(log -> queueCommands.renewLocks(log, undelete.timestampMs()));
        }
        return result;
    }

    private Result bringBack(Command.Undelete undelete) {
        Deletion deletion = deletedLogs.deletionOf(undelete.id());
        if (deletion == null) {
            return Results.rejected(
                    Reason.LOG_NOT_FOUND, "there is no deleted log or topic with the id " + undelete.id());
        }
        LogState first = deletedLogs.logsOf(deletion.id()).getFirst();
        return publishing
                .refuse(first, undelete.name(), deletion.partitions(), false)
                .or(() ->
                        undelete.checksKeys() ? refuseOlderValues(deletion, first, undelete.name()) : Optional.empty())
                .orElseGet(() -> {
                    if (!DeletedLogs.named(deletion, first).name().equals(undelete.name())) {
                        deletes.noteFormerNames(deletion);
                    }
                    List<LogState> all = deletedLogs.take(deletion);
                    all.forEach(log -> log.setDeletion(null));
                    Map<Setting, Long> changes = undelete.changes();
                    all.forEach(log -> log.configure(changes));
                    all.forEach(cursorCommands::returned); // a letter may name another log that had this name
                    if (deletion.partitions() > 0) {
                        all.getFirst().setTopic(all.getFirst().topic().withSettings(changes));
                    }
                    publishing.publish(
                            all, all.getFirst().name(), first.id, undelete.name(), deletion.partitions(), true);
                    listeners.announce(NameChange.Kind.UNDELETED, undelete.name(), deletion.partitions());
                    return Results.done(all.getFirst());
                });
    }

    private Optional<Result> refuseOlderValues(Deletion deletion, LogState log, String name) {
        if (deletion.partitions() > 0 || LogName.partitionNumber(name) < 1) {
            return Optional.empty();
        }
        String topic = LogName.parent(name);
        List<LogState> others = IntStream.range(0, LogName.partitionNumber(name))
                .mapToObj(number -> catalog.log(topic + "/" + number))
                .filter(Objects::nonNull)
                .toList();
        return others.isEmpty()
                        || !others.getFirst().topic().declared()
                        || !keys.hasForgottenWithout(log, deletion.inTopic(), others)
                ? Optional.empty()
                : TopicCommands.refusal("topic '" + topic + "' or '" + log.name()
                        + "' may have lost records while the two were apart, so a key could get an older value back, or a gap in its history; bring the log back beside the topic with"
                        + " --as, or accept that with --force");
    }
}
