package io.walnut.node.service.key;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.state.LogWatch;
import io.walnut.node.service.state.TailWaiters;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.node.task.Environment;
import io.walnut.text.Printable;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Reads the records of one key in the order of their appends, from all partitions. Any member serves this. Thread-safe; the methods block. */
public final class HistoryOperations {
    private final LogReplica replica;
    private final LogLookup lookup;
    private final TopicOperations topics;
    private final KeyLookups keys;
    private final BoundedWait wait;
    private final Quotas quotas;
    private final TailWaiters tails;
    private final NodeMetrics metrics;

    public HistoryOperations(
            LogReplica replica,
            LogLookup lookup,
            TopicOperations topics,
            KeyLookups keys,
            BoundedWait wait,
            Quotas quotas,
            TailWaiters tails,
            NodeMetrics metrics) {
        this.replica = replica;
        this.lookup = lookup;
        this.topics = topics;
        this.keys = keys;
        this.wait = wait;
        this.quotas = quotas;
        this.tails = tails;
        this.metrics = metrics;
    }

    /** Returns whether all logs of a series have an index of every record's key. */
    public boolean isIndexed(LogSeries series) {
        return IntStream.range(0, Math.max(1, series.count()))
                .allMatch(number -> replica.find(series.logName(number))
                        .filter(this::isIndexed)
                        .isPresent());
    }

    private boolean isIndexed(LogInfo log) {
        return replica.logs().policy(log.id()).keepsHistory();
    }

    /** Returns a page of the history. {@code cancelled} ends a wait for new records. */
    public HistoryPage read(CallContext call, HistoryQuery query, BooleanSupplier cancelled) throws ServiceException {
        LogSeries series = topics.find(call, ServiceOperation.READ, query.name(), query.consistency());
        query.check();
        if (!quotas.awaitRead(call)) {
            throw quotas.refuseRead();
        }
        if (query.consistency() == Consistency.COMMITTED && !isIndexed(series)) {
            lookup.catchUp(call, "does not know that the keys of '" + series.name() + "' are indexed");
        }
        Environment environment = replica.environment();
        long endNanos = environment.nanoTime() + Math.min(query.patience().toNanos(), call.remainingNanos() / 2);
        HistoryPage page = page(call, series, query, query.start());
        while (isIdle(page)
                && environment.nanoTime() - endNanos < 0
                && !cancelled.getAsBoolean()
                && !tails.isClosed()
                && replica.stale().isEmpty()) {
            List<LogInfo> logs = logs(call, series);
            call.reserveForWaiting(logs.size());
            try (LogWatch watch = tails.watch(logs.stream().map(LogInfo::id).toList())) {
                page = page(call, series, query, new HistoryQuery.Start.Resume(page.position()));
                if (isIdle(page) && page.position().offsets().size() == logs.size()) {
                    boolean _ = watch.awaitChange(Duration.ofNanos(endNanos - environment.nanoTime()));
                }
            }
        }
        long bytes = page.records().stream()
                .mapToLong(found -> found.record().bytes().remaining())
                .sum();
        quotas.chargeRead(call, bytes, false);
        metrics.readBytes.inc(bytes);
        metrics.readRecords.inc(page.records().size());
        call.countRead(metrics.load, series.name(), page.records().size(), bytes);
        return page;
    }

    private static boolean isIdle(HistoryPage page) {
        return page.records().isEmpty() && !page.sealed();
    }

    private HistoryPage page(CallContext call, LogSeries series, HistoryQuery query, HistoryQuery.Start start)
            throws ServiceException {
        List<Long> resumed = start instanceof HistoryQuery.Start.Resume(TopicPosition position)
                ? resume(call, series, position, query)
                : List.of();
        long afterLoss = generationAfterLoss(series);
        KeyVersions.Start begun = keys.versions.start(series);
        long deadlineNanos = wait.lookupDeadlineNanos(call);
        Map<Long, Long> firstLook =
                logs(call, series).stream().collect(Collectors.toMap(LogInfo::id, replica::stableOffset));
        List<LogInfo> logs = logs(call, series);
        long generation = Math.max(afterLoss, lastCompactionEnd(logs));
        var history = new HistoryScan(replica, firstLook, logs, series.count() > 0, query.key(), deadlineNanos);
        List<Long> from = switch (start) {
            case HistoryQuery.Start.Edge() -> query.newestFirst() ? history.beforeLast(0) : history.start();
            case HistoryQuery.Start.Last(long records) -> history.beforeLast(records);
            case HistoryQuery.Start.After(String log, long offset) ->
                history.after(partition(series, logs, log), offset);
            case HistoryQuery.Start.Resume _ -> {
                List<Long> position = IntStream.range(0, logs.size())
                        .mapToObj(number -> number < resumed.size() ? resumed.get(number) : 0L)
                        .toList();
                yield query.newestFirst() ? position : history.resume(position);
            }
        };
        HistoryPage page = history.read(from, query.newestFirst(), query.limit());
        // Check for a compaction and for trimmed records after the read, because the index silently omits what they
        // remove.
        requireIndexed(series, logs);
        boolean continues = !query.newestFirst()
                && (start instanceof HistoryQuery.Start.Resume || start instanceof HistoryQuery.Start.After);
        List<LogInfo> after = new ArrayList<>();
        boolean trimmed = false;
        for (int number = 0; number < logs.size(); number++) {
            LogInfo log =
                    replica.find(logs.get(number).id()).orElseThrow(() -> ServiceException.deleted(series.name()));
            if (continues && from.get(number) < log.startOffset()) {
                throw ServiceException.trimmed(log.name(), from.get(number), log.startOffset(), log.endOffset());
            }
            if (continues && wasCompactedSince(start, log, from.get(number))) {
                throw ServiceException.compactedMeanwhile(log);
            }
            after.add(log);
            trimmed |= log.startOffset() > logs.get(number).startOffset();
        }
        List<GetOperations.Found> records = page.records();
        if (continues && mayHaveLostNext(series, after, start)) {
            throw ServiceException.partitionDeleted(series.name(), after.getFirst());
        }
        if (series.count() > 0) {
            KnownTopic topic = keys.topics.topic(series);
            var gaps = new HistoryGapCheck(replica, keys.topics, topic, after, query.key(), deadlineNanos);
            if (logs.size() > 1) {
                requireNextKept(topic, after, start, query.key());
            }
            if (start instanceof HistoryQuery.Start.After(String log, long offset)) {
                gaps.requireNoGapAfter(after.get(partition(series, after, log)).name(), offset);
            }
            // The page may have older records than one that the trim has removed.
            if (trimmed && !continues && logs.size() > 1) {
                List<Long> kept = new HistoryScan(replica, firstLook, after, true, query.key(), deadlineNanos).start();
                records = records.stream()
                        .filter(found -> found.record().baseOffset() >= kept.get(LogName.partitionNumber(found.log())))
                        .toList();
            }
            int shown = gaps.countShown(records);
            if (shown < records.size()) {
                return page(call, series, query.withLimit(shown), start);
            }
        }
        boolean reachesNewest = query.newestFirst() ? start instanceof HistoryQuery.Start.Edge : page.atEnd();
        List<Long> shown = query.newestFirst() ? from : page.position().offsets();
        return page.with(
                records, generation, reachesNewest ? version(series, begun, query.key(), shown, deadlineNanos) : "");
    }

    /** Returns the generation of the keys of a topic that has lost a partition with records, and otherwise 0. */
    private long generationAfterLoss(LogSeries series) {
        KeyMetadata known = replica.keys().metadata(series.firstLogId());
        boolean hasLost = known.deletedEnd() > 0
                || replica.keys().historyGaps(series.firstLogId()).topic().deletedMs() > 0;
        return series.count() > 0 && hasLost ? known.generation() : 0;
    }

    private long lastCompactionEnd(List<LogInfo> logs) {
        return logs.stream()
                .mapToLong(log -> replica.keys().historyGaps(log.id()).compactionEndLsn())
                .max()
                .orElse(0);
    }

    /** Returns whether a compaction since the reader's last page may have removed the record with which it continues. */
    private boolean wasCompactedSince(HistoryQuery.Start start, LogInfo log, long from) {
        return start instanceof HistoryQuery.Start.Resume(TopicPosition position)
                && replica.keys().historyGaps(log.id()).compactionEndLsn() > position.generation()
                && replica.compaction(log.id()).removedEnd() > from;
    }

    /** Returns whether a deleted partition may have had the record with which a reader continues. */
    private boolean mayHaveLostNext(LogSeries series, List<LogInfo> logs, HistoryQuery.Start start)
            throws ServiceException {
        long generation = generationAfterLoss(series);
        return switch (start) {
            case HistoryQuery.Start.Resume(TopicPosition position) -> generation > position.generation();
            case HistoryQuery.Start.After(String log, long offset) ->
                generation > 0
                        && offset < logs.get(partition(series, logs, log)).startOffset();
            default -> false;
        };
    }

    /** Throws if a reader continues after a trimmed record, and another partition may have trimmed the next one. */
    private void requireNextKept(KnownTopic topic, List<LogInfo> logs, HistoryQuery.Start start, ByteBuffer key)
            throws ServiceException {
        if (start instanceof HistoryQuery.Start.After(String name, long offset)) {
            LogInfo own = logs.get(LogName.partitionNumber(name));
            if (offset < own.startOffset()
                    && logs.stream()
                            .anyMatch(other -> other.id() != own.id()
                                    && other.startOffset() > 0
                                    && keys.topics.possibleEnd(topic, other, key) > 0)) {
                throw ServiceException.trimmed(name, offset, own.startOffset(), own.endOffset());
            }
        }
    }

    /** If the key has a record beyond the offsets that the reader has seen, its version fails every condition. */
    private String version(
            LogSeries series, KeyVersions.Start begun, ByteBuffer key, List<Long> shown, long deadlineNanos)
            throws ServiceException {
        if (!begun.hasVersions()) {
            return "";
        }
        KeyVersions.Lookup now = keys.versions.find(series, begun, key, deadlineNanos);
        TopicKeys.Write newest = now.newest();
        boolean seen = newest == null
                || (newest.partition() < shown.size() && newest.offset() < shown.get(newest.partition()));
        return (seen ? now.version() : now.version().outdated()).text();
    }

    private List<Long> resume(CallContext call, LogSeries series, TopicPosition position, HistoryQuery query)
            throws ServiceException {
        Consistency consistency =
                query.consistency() == Consistency.LINEARIZABLE ? Consistency.LOCAL : query.consistency();
        List<Long> offsets = new ArrayList<>();
        for (LogOffset each : topics.offsets(
                call, ServiceOperation.READ, current(call, series), new OffsetSpec.Resume(position), consistency)) {
            if (each.offset() > each.log().endOffset()) {
                LogInfo _ = lookup.findUpTo(call, each.log().name(), each.log().id(), each.offset(), consistency);
            }
            offsets.add(each.offset());
        }
        return offsets;
    }

    private static int partition(LogSeries series, List<LogInfo> logs, String log) throws ServiceException {
        int number = log.isEmpty() && logs.size() == 1
                ? 0
                : logs.stream().map(LogInfo::name).toList().indexOf(log);
        if (number < 0) {
            throw ServiceException.invalid("the record is said to be in " + Printable.quoted(log)
                    + "; expected the log in which the history of '" + series.name() + "' has shown it, such as '"
                    + logs.getFirst().name() + "'");
        }
        return number;
    }

    /** A topic may have grown since the call began. */
    private LogSeries current(CallContext call, LogSeries series) throws ServiceException {
        return series.count() == 0
                ? series
                : lookup.resolve(call, new TopicName(series.name(), true, series.firstLogId()), Consistency.LOCAL);
    }

    private List<LogInfo> logs(CallContext call, LogSeries series) throws ServiceException {
        LogSeries now = current(call, series);
        if (now.count() > TopicPosition.MAX_PARTITIONS) {
            throw ServiceException.refused("topic '" + series.name() + "' has more than " + TopicPosition.MAX_PARTITIONS
                    + " partitions, too many for one history; name the partition in which a get finds the key");
        }
        List<LogInfo> logs = lookup.logs(call, ServiceOperation.READ, now);
        requireIndexed(series, logs);
        return logs;
    }

    private void requireIndexed(LogSeries series, List<LogInfo> logs) throws ServiceException {
        for (LogInfo log : logs) {
            if (!isIndexed(log)) {
                throw replica.find(log.id()).isEmpty()
                        ? ServiceException.deleted(series.name())
                        : ServiceException.invalid(
                                replica.logs().policy(log.id()).compactByKey()
                                        ? "log '" + log.name()
                                                + "' is compacted by key, so it keeps no history; get the key instead"
                                        : "the keys of log '" + log.name()
                                                + "' are not indexed; turn that on first: walnut log alter "
                                                + series.name() + " --index-keys");
            }
        }
    }
}
