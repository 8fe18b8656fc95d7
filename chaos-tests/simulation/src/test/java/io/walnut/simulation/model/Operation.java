package io.walnut.simulation.model;

import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/** What a client, an operator or the leader can do to a log. */
public enum Operation {
    APPEND,
    ATOMIC_APPEND,
    IMPORT,
    CHANGE_OF_PRODUCER,
    CURSOR_MOVE,
    TAKE,
    SETTLEMENT,
    CHANGE_OF_QUEUE,
    CHANGE_OF_SETTINGS,
    TRIM,
    SEAL,
    FENCE,
    GROWTH,
    CREATION_OF_PARTITION,
    DELETION,
    RETENTION,
    COMPACTION,
    ARCHIVING,
    RESTORE_LOG,
    // The rest also reach a log while it is deleted.
    UNDELETE,
    RENAME,
    PURGE,
    COMMIT,
    ABORT,
    TIMEOUT,
    CALL_OF_LIMITED_USER,
    UPGRADE,
    REWIND,
    ELECTION,
    SNAPSHOT,
    RESTORE,
    TAKEOVER;

    boolean reachesDeletedLogs() {
        return compareTo(RESTORE_LOG) >= 0;
    }

    /** Returns what a command is about to do, and to which logs. Has no default, so that a new command cannot be left out. */
    static Map<Operation, List<ModelLog>> of(Command command, Model model) {
        return switch (command) {
            case Command.Append append ->
                APPEND.byId(model, append.items().stream().map(Command.AppendItem::logId));
            case Command.AtomicAppend all ->
                all.settlements().isEmpty()
                        ? ATOMIC_APPEND.byId(model, all.items().stream().map(Command.AppendItem::logId))
                        : SETTLEMENT.byId(model, all.settlements().stream().map(Settlement::logId));
            case Command.SkipOffsets skip -> IMPORT.byId(model, Stream.of(skip.logId()));
            case Command.OpenProducer open -> CHANGE_OF_PRODUCER.byId(model, Stream.of(open.logId()));
            case Command.ResolveProducer resolve -> CHANGE_OF_PRODUCER.byId(model, Stream.of(resolve.logId()));
            case Command.ForgetProducers forget -> CHANGE_OF_PRODUCER.byId(model, forget.logIds().stream());
            case Command.CommitCursor commit -> CURSOR_MOVE.byName(model, commit.name());
            case Command.Lease lease -> CURSOR_MOVE.byId(model, Stream.of(lease.logId()));
            case Command.Redeliver redeliver -> CURSOR_MOVE.byId(model, redeliver.offsets().keySet().stream());
            case Command.MoveTopicCursor move -> CURSOR_MOVE.of(model, move.series());
            case Command.UseQueues use -> of(use.requests().getFirst(), model);
            case Command.ConfigureTopicQueue queue -> CHANGE_OF_QUEUE.of(model, queue.series());
            case Command.Alter alter -> CHANGE_OF_SETTINGS.byName(model, alter.name());
            case Command.Create create -> CREATION_OF_PARTITION.byName(model, firstPartition(create.name()));
            case Command.Configure change
            when change.create() -> CREATION_OF_PARTITION.byName(model, firstPartition(change.name()));
            case Command.Configure change -> CHANGE_OF_SETTINGS.byName(model, change.name());
            case Command.ConfigureSeries change -> CHANGE_OF_SETTINGS.of(model, change.series());
            case Command.DeclareTopic declare -> CHANGE_OF_SETTINGS.of(model, declare.series());
            case Command.Trim trim -> TRIM.byName(model, trim.name());
            case Command.TrimSeries trim -> TRIM.of(model, trim.series());
            case Command.Seal seal -> SEAL.byName(model, seal.name());
            case Command.Fence fence -> FENCE.byName(model, fence.name());
            case Command.FenceTopic fence -> FENCE.of(model, fence.series());
            case Command.GrowSeries grow -> GROWTH.of(model, grow.series());
            case Command.Delete delete -> DELETION.byName(model, delete.name());
            case Command.DeleteSeries delete -> DELETION.of(model, delete.series());
            case Command.SoftDelete delete -> DELETION.of(model, delete.series());
            case Command.Expire expire -> RETENTION.byId(model, expire.logIds().stream());
            case Command.Retain retain ->
                RETENTION.byId(model, retain.logs().stream().map(Command.Retain.Due::logId));
            case Command.Compact compact -> COMPACTION.byId(model, Stream.of(compact.logId()));
            case Command.Supersede marks -> COMPACTION.byId(model, Stream.of(marks.logId()));
            case Command.Archive archive ->
                ARCHIVING.byId(model, archive.extents().stream().map(Extent::logId));
            case Command.Undelete undelete ->
                (model.deletions.renames(undelete) ? RENAME : UNDELETE).byId(model, Stream.of(undelete.id()));
            case Command.Purge purge -> PURGE.byId(model, purge.ids().stream());
            case Command.EndTransaction end ->
                (end.commit() ? COMMIT : ABORT).byId(model, model.transactions.logsOf(end.id()));
            case Command.InitTransactions init -> ABORT.byId(model, model.transactions.logsOf(init.id()));
            case Command.ExpireTransactions expire ->
                TIMEOUT.byId(model, expire.producerIds().stream().flatMap(model.transactions::logsOf));
            case Command.Upgrade _ -> Map.of(UPGRADE, model.keptLogs());
            case Command.Rewind _ -> Map.of(REWIND, model.keptLogs());
            // RestoredCopy gives these to a cluster of its own, and counts them as RESTORE_LOG.
            case Command.Import _, Command.ImportState _, Command.ImportKeys _, Command.FinishRestore _ -> Map.of();
            // These have no log that they surely change.
            case Command.CreateSeries _,
                    Command.JoinTransaction _,
                    Command.PinTransaction _,
                    Command.ChangeAccess _,
                    Command.SweepPacks _,
                    Command.AdoptPacks _,
                    Command.ChangePages _,
                    Command.MarkBackup _,
                    Command.ForgetDeletedLogs _ -> Map.of();
        };
    }

    private static Map<Operation, List<ModelLog>> of(QueueRequest request, Model model) {
        return switch (request) {
            case QueueRequest.Take take -> TAKE.byId(model, Stream.of(take.logId()));
            case QueueRequest.Settle settle ->
                SETTLEMENT.byId(model, settle.settlements().stream().map(Settlement::logId));
            case QueueRequest.Configure configure -> CHANGE_OF_QUEUE.byId(model, Stream.of(configure.logId()));
            case QueueRequest.Reset reset -> CHANGE_OF_QUEUE.byId(model, Stream.of(reset.logId()));
            case QueueRequest.RenewLocks renew -> ELECTION.byId(model, Stream.of(renew.logId()));
        };
    }

    private static String firstPartition(String name) {
        return name.replaceFirst("/\\d+$", "/0");
    }

    private Map<Operation, List<ModelLog>> of(Model model, LogSeries series) {
        return byName(model, series.logName(0));
    }

    private Map<Operation, List<ModelLog>> byName(Model model, String name) {
        return Map.of(this, model.find(name).stream().toList());
    }

    private Map<Operation, List<ModelLog>> byId(Model model, Stream<Long> ids) {
        return Map.of(this, ids.map(model::log).filter(Objects::nonNull).toList());
    }
}
