package io.walnut.node.service.change;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.KafkaGroups;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.PartitionGuard;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.record.BatchView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Deletes logs and topics. {@code DeletedLogOperations} brings them back. Thread-safe. */
public final class DeleteOperations {
    private static final long PAGE_BYTES = 1 << 20;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final LogCatalog catalog;
    private final TopicOperations topics;
    private final PartitionGuard guard;
    private final SupersedingMarks marks;
    private final BoundedWait wait;
    private final CallRunner calls;
    private volatile @Nullable KafkaGroups kafka;

    public DeleteOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            LogCatalog catalog,
            TopicOperations topics,
            PartitionGuard guard,
            SupersedingMarks marks,
            BoundedWait wait,
            CallRunner calls) {
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.catalog = catalog;
        this.topics = topics;
        this.guard = guard;
        this.marks = marks;
        this.wait = wait;
        this.calls = calls;
    }

    /** Deletes a log. Of several partitions of a topic, only the last can be deleted, and only with {@code force}. */
    public void delete(CallContext call, String name, long logId, boolean force) throws ServiceException {
        LogInfo _ = calls.run(call, ServiceOperation.DELETE, name, () -> {
            ArgumentChecks.checkLogName(name);
            LogInfo log = lookup.atLeader(call, name, logId);
            guard.checkDeletion(call.caller(), name, force);
            requireNoKafkaConsumers(call, name);
            return wait.forChange(call, submit(call, log));
        });
    }

    public void include(KafkaGroups groups) {
        kafka = groups;
    }

    /** Kafka's topics never shrink. Its consumers would fail, or keep their position in the next log of that name. */
    private void requireNoKafkaConsumers(CallContext call, String log) throws ServiceException {
        KafkaGroups groups = kafka;
        if (groups != null
                && LogName.partitionNumber(log) > 0
                && groups.groupReading(call, log).isPresent()) {
            throw ServiceException.refused("log '" + log
                    + "' is a partition for a Kafka group that has live members, which cannot cope with its deletion;"
                    + " stop them first, or trim the log instead. 'walnut group ls' lists the groups");
        }
    }

    /** Deletes a log, or all partitions of a topic at once. Refuses numbered logs that were created one by one. */
    public void delete(CallContext call, TopicName name) throws ServiceException {
        LogSeries series = topics.findAtLeader(call, ServiceOperation.DELETE, name);
        TopicOperations.requireOrdinary(series);
        if (series.count() == 0) {
            delete(call, series.name(), series.firstLogId(), false);
        } else {
            guard.checkDeletion(series);
            delete(call, series);
        }
    }

    /** Deletes the logs {@code name/0}, {@code name/1} and so on at once, however they were created. */
    public void deletePartitions(CallContext call, String name, long firstLogId) throws ServiceException {
        call.authorize(ServiceOperation.DELETE, name + "/0");
        catalog.admit(call);
        LogInfo first = lookup.atLeader(call, name + "/0", firstLogId);
        delete(call, new LogSeries(name, first.id(), Math.max(1, catalog.names().count(name))));
    }

    /** Deletes a log or a topic for a request that has been {@linkplain LogCatalog#admit admitted}. */
    public void delete(CallContext call, LogSeries series) throws ServiceException {
        LogInfo _ = catalog.change(call, ServiceOperation.DELETE, series, 0, () -> submit(call, series));
    }

    /** Deletes a single log, or the last partition of a topic. */
    private CompletableFuture<LogInfo> submit(CallContext call, LogInfo log) throws ServiceException {
        var series = new LogSeries(log.name(), log.id(), 0);
        long searchedLsn = replica.trims().searchedLsn();
        Optional<KnownTopic> topic = replica.trims().topicOf(log.id());
        if (topic.isPresent()) {
            requireNoUnreadDelete(call, topic.get(), log);
            marks.prepareDeletion(call, log);
            return leader.change(new Command.SoftDelete(leader.nowMs(), series, log.endOffset(), searchedLsn));
        }
        return leader.change(
                isRecoverable(series)
                        ? new Command.SoftDelete(leader.nowMs(), series, Command.ANY_OFFSET)
                        : new Command.Delete(log.name(), log.id()));
    }

    private CompletableFuture<LogInfo> submit(CallContext call, LogSeries series) throws ServiceException {
        Optional<LogInfo> single =
                replica.find(series.name()).filter(log -> series.count() == 0 && log.id() == series.firstLogId());
        if (single.isPresent()) {
            return submit(call, single.get());
        }
        return leader.change(
                isRecoverable(series)
                        ? new Command.SoftDelete(leader.nowMs(), series, Command.ANY_OFFSET)
                        : new Command.DeleteSeries(series));
    }

    /** A group skips the copy of a delete in another partition, so it would keep the key's value if it lost the original. */
    private void requireNoUnreadDelete(CallContext call, KnownTopic topic, LogInfo partition) throws ServiceException {
        if (!replica.logs().policy(partition.id()).compactByKey()
                || replica.logs().boundaries(partition.id()).last() == 0) {
            return;
        }
        Map<String, CursorState> own = replica.logs().cursors(partition.name());
        // A worker has no cursor in a new partition until it has leased it.
        ToLongFunction<String> offset = group ->
                Optional.ofNullable(own.get(group)).map(CursorState::offset).orElse(0L);
        Map.Entry<String, LogInfo> slowest = IntStream.range(0, topic.partitions())
                .mapToObj(number -> replica.find(topic.partition(number)))
                .flatMap(Optional::stream)
                .flatMap(log -> replica.logs().cursors(log.name()).keySet().stream()
                        .filter(name ->
                                replica.queues().settings(log.id(), name).isEmpty())
                        .map(name -> Map.entry(name, log)))
                .min(Comparator.comparingLong(cursor -> offset.applyAsLong(cursor.getKey())))
                .orElse(null);
        if (slowest == null) {
            return;
        }
        long at = offset.applyAsLong(slowest.getKey());
        if (mayHaveDelete(partition, at, wait.lookupDeadlineNanos(call))) {
            String group =
                    call.may(ServiceOperation.DESCRIBE, slowest.getValue().name()) ? slowest.getKey() : "GROUP";
            ServiceException unread =
                    ServiceException.refused("group '" + group + "' is at offset " + at + " of '" + partition.name()
                            + "', and could miss deletes of keys that it has read in other partitions; let it reach offset "
                            + partition.endOffset() + ". To give up the deletes, run 'walnut group seek " + group
                            + " end --log " + partition.name() + "', and rebuild the group's table");
            throw lookup.confirmed(call, unread.dueToState());
        }
    }

    private boolean mayHaveDelete(LogInfo log, long fromOffset, long deadlineNanos) throws ServiceException {
        if (fromOffset < log.startOffset()) { // only this partition can still tell the group of the trim
            return true;
        }
        for (long next = fromOffset; next < log.endOffset(); ) {
            List<Runnable> borrowed = new ArrayList<>();
            try {
                RecordPage page = replica.read(
                        log,
                        new PageReader.Query(next, log.endOffset(), 1, PAGE_BYTES, BatchView::deletes),
                        borrowed::add);
                if (!page.runs().isEmpty() || replica.environment().nanoTime() - deadlineNanos > 0) {
                    return true;
                }
                next = page.nextOffset();
            } finally {
                borrowed.forEach(Runnable::run);
            }
        }
        return false;
    }

    /** The logs of the Kafka port and of an unfinished restore are of no use without the program that has written them. */
    private boolean isRecoverable(LogSeries series) {
        String first = series.logName(0);
        return replica.supports(StateVersion.SOFT_DELETES)
                && !first.startsWith(ServiceOperation.INTERNAL_PREFIX)
                && !LogName.isOfRestore(first)
                && !leader.isFull()
                && leader.keepDeletedMs(IntStream.range(0, Math.max(1, series.count()))
                                .mapToObj(number -> replica.find(series.logName(number)))
                                .flatMap(Optional::stream)
                                .anyMatch(log -> !replica.archived(log.id()).isEmpty()))
                        > 0;
    }
}
