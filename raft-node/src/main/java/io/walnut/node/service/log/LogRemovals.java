package io.walnut.node.service.log;

import com.google.common.base.Throwables;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.record.BatchView;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Submits trims and deletions, after marking the values that they would uncover in a compacted topic. Used at the leader. Thread-safe. */
record LogRemovals(LogReplica replica, LogLeader leader, BoundedWait waits) {
    private static final long PAGE_BYTES = 1 << 20;

    CompletableFuture<LogInfo> trim(CallContext call, LogInfo log, long beforeOffset) throws ServiceException {
        prepare(call, log.name(), Map.of(log.id(), beforeOffset));
        return leader.change(new Command.Trim(log.name(), log.id(), beforeOffset));
    }

    /** Returns whether the partitions must be trimmed with one command. */
    boolean sharesKeys(List<LogOffset> partitions) {
        return partitions.size() > 1
                && partitions.stream()
                        .anyMatch(
                                each -> replica.trims().topicOf(each.log().id()).isPresent());
    }

    CompletableFuture<LogInfo> trim(CallContext call, LogSeries series, List<LogOffset> offsets)
            throws ServiceException {
        prepare(
                call,
                series.name(),
                offsets.stream().collect(Collectors.toMap(each -> each.log().id(), LogOffset::offset)));
        return leader.change(new Command.TrimSeries(
                series, offsets.stream().map(LogOffset::offset).toList()));
    }

    /** Deletes a single log, or the last partition of a topic. */
    CompletableFuture<LogInfo> delete(CallContext call, LogInfo log) throws ServiceException {
        var series = new LogSeries(log.name(), log.id(), 0);
        Optional<KnownTopic> topic = replica.trims().topicOf(log.id());
        if (topic.isPresent()) {
            requireNoUnreadDelete(call, topic.get(), log);
            prepare(call, log.name(), Map.of(log.id(), log.endOffset()));
            return leader.change(new Command.SoftDelete(leader.nowMs(), series, log.endOffset()));
        }
        return leader.change(
                isRecoverable(series)
                        ? new Command.SoftDelete(leader.nowMs(), series, Command.ANY_OFFSET)
                        : new Command.Delete(log.name(), log.id()));
    }

    CompletableFuture<LogInfo> delete(CallContext call, LogSeries series) throws ServiceException {
        Optional<LogInfo> single =
                replica.find(series.name()).filter(log -> series.count() == 0 && log.id() == series.firstLogId());
        if (single.isPresent()) {
            return delete(call, single.get());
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
        if (mayHaveDelete(partition, at, waits.lookupDeadlineNanos(call))) {
            String group =
                    call.may(ServiceOperation.DESCRIBE, slowest.getValue().name()) ? slowest.getKey() : "GROUP";
            throw ServiceException.refused("group '" + group + "' is at offset " + at + " of '" + partition.name()
                    + "', and could miss deletes of keys that it has read in other partitions; let it reach offset "
                    + partition.endOffset() + ". To give up the deletes, run 'walnut cursor set " + partition.name()
                    + " " + group + " " + partition.endOffset() + "', and rebuild the group's table");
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
        return replica.stateVersion() >= StateVersion.SOFT_DELETES
                && !first.startsWith(ServiceOperation.INTERNAL_PREFIX)
                && !LogName.isOfRestore(first)
                && !leader.isFull()
                && leader.keepDeletedMs(IntStream.range(0, Math.max(1, series.count()))
                                .mapToObj(number -> replica.find(series.logName(number)))
                                .flatMap(Optional::stream)
                                .anyMatch(log -> !replica.archived(log.id()).isEmpty()))
                        > 0;
    }

    private void prepare(CallContext call, String name, Map<Long, Long> trims) throws ServiceException {
        Duration patience = Duration.ofNanos(
                waits.lookupDeadlineNanos(call) - replica.environment().nanoTime());
        try {
            replica.trims().prepare(trims, patience, command -> {
                LogInfo _ = waits.forChange(call, leader.change(command));
            });
        } catch (TimeoutException e) {
            throw ServiceException.unavailable("the keys of '" + name
                    + "' are still being looked up in the other partitions: " + e.getMessage() + "; try again");
        } catch (LogDeletedException e) {
            throw ServiceException.unavailable("a partition of '" + name + "' was deleted meanwhile; try again");
        } catch (IOException | UncheckedIOException e) {
            if (Throwables.getCausalChain(e).stream()
                            .filter(ArchiveUnavailableException.class::isInstance)
                            .findFirst()
                            .orElse(null)
                    instanceof ArchiveUnavailableException cause) {
                throw ServiceException.archiveUnavailable(
                        "a record that is needed to remove the keys of '" + name + "'", cause);
            }
            throw ServiceException.of(
                    ServiceException.Code.NODE_FAILED,
                    "cannot look up the keys of '" + name + "' in the other partitions: " + e.getMessage());
        }
    }
}
