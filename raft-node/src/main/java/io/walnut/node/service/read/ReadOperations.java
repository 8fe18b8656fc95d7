package io.walnut.node.service.read;

import com.google.common.primitives.Longs;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.read.PageReader;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.state.LogWatch;
import io.walnut.node.service.state.TailWaiters;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads and tails logs, up to their {@linkplain #stableOffset stable offsets} unless the caller gives another end. Any member serves
 * these operations. Thread-safe.
 */
public final class ReadOperations {
    private static final Duration MAX_GROWTH_WAIT = Duration.ofSeconds(5);

    private final LogReplica replica;
    private final LogLookup lookup;
    private final CallRunner calls;
    private final Quotas quotas;
    private final TailWaiters tails;
    private final NodeMetrics metrics;

    public ReadOperations(
            LogReplica replica,
            LogLookup lookup,
            CallRunner calls,
            Quotas quotas,
            TailWaiters tails,
            NodeMetrics metrics) {
        this.replica = replica;
        this.lookup = lookup;
        this.calls = calls;
        this.quotas = quotas;
        this.tails = tails;
        this.metrics = metrics;
    }

    /**
     * Sends the records from an offset up to one of the limits, or up to the end that the log had when the call began. Returns when
     * they are sent or the sink is cancelled.
     *
     * @param maxRecords 0 or less for no limit
     * @param maxBytes 0 or less for no limit
     */
    public void read(CallContext call, ReadSpec spec, long maxRecords, long maxBytes, ReadSink sink)
            throws ServiceException {
        LogInfo log = open(call, spec);
        try (ReadSession session = session(call, spec, sink)) {
            session.read(
                    log,
                    Long.MAX_VALUE,
                    maxRecords > 0 ? maxRecords : Long.MAX_VALUE,
                    maxBytes > 0 ? maxBytes : Long.MAX_VALUE);
        }
    }

    /**
     * Sends the records from an offset on, and then each new batch. Returns when the sink is cancelled or a sealed log is read to its
     * end. A tail that is linearizable or demands freshness fails when it has sent everything and this node's view may be stale, so
     * that the client continues at another node.
     *
     * @param heartbeatMs the longest time without a page; 0 for no limit
     */
    public void tail(CallContext call, ReadSpec spec, long heartbeatMs, ReadSink sink) throws ServiceException {
        LogInfo log = open(call, spec);
        metrics.tails.increment();
        try (ReadSession session = session(call, spec, sink)) {
            session.tail(log, heartbeatMs, tails);
        } finally {
            metrics.tails.decrement();
        }
    }

    /**
     * Begins to read a log or a topic at offsets that {@code TopicOperations.offsets} has returned.
     *
     * @param filter null for all records
     */
    public TopicScan scan(
            CallContext call,
            LogSeries series,
            List<LogOffset> from,
            @Nullable ReadFilter filter,
            Consistency consistency)
            throws ServiceException {
        if (filter != null) {
            filter.check();
        }
        List<LogOffset> checked = new ArrayList<>();
        Consistency afterBarrier = consistency == Consistency.LINEARIZABLE ? Consistency.LOCAL : consistency;
        LogCatalog.authorize(call, ServiceOperation.READ, series, 0);
        for (LogOffset each : from) {
            checked.add(new LogOffset(
                    lookup.findUpTo(call, each.log().name(), each.log().id(), each.offset(), afterBarrier),
                    each.offset()));
        }
        return new TopicScan(replica, this, metrics, call, series, checked, filter, consistency);
    }

    /** Like {@link #read}, for a log that a scan has opened, and at most up to the end of a batch. Does not count as a request. */
    void read(
            CallContext call, LogInfo log, ReadSpec spec, long toOffset, long maxRecords, long maxBytes, ReadSink sink)
            throws ServiceException {
        call.authorize(ServiceOperation.READ, log.name());
        LogLookup.checkWithin(log, spec.fromOffset());
        try (ReadSession session = session(call, spec, sink)) {
            session.read(log, toOffset, maxRecords, maxBytes);
        }
    }

    /** Returns a log for {@link #fetch}. Counts as one request, which includes the fetch. */
    public LogInfo open(CallContext call, String name, Consistency consistency) throws ServiceException {
        return calls.run(
                call, ServiceOperation.READ, name, () -> lookup.find(call, name, Command.ANY_LOG, consistency));
    }

    /**
     * Reads one page, for protocols that answer each request with one response. Skips compacted records, and does not wait for new
     * ones. A page has at least one batch if there is one, even if that exceeds a limit.
     *
     * @param log from {@link #open}
     * @param release takes the tasks that the caller must run when it no longer needs the page, or after a failure
     * @throws ServiceException.Overloaded if a quota would delay the read for too long
     */
    public RecordPage fetch(
            CallContext call, LogInfo log, long fromOffset, long maxRecords, long maxBytes, Consumer<Runnable> release)
            throws ServiceException {
        return fetch(
                call, log, new PageReader.Query(fromOffset, stableOffset(log), maxRecords, maxBytes, null), release);
    }

    /**
     * Like {@link #fetch}, but stops at an offset, and does not translate whole batches that are stored as a Kafka producer sent them.
     * {@link BatchCompression} recognises and expands these.
     *
     * @param patience after this long a wait for the archive, the page ends at {@code fromOffset}, and a later call gets the records
     */
    public RecordPage fetchAsStored(
            CallContext call,
            LogInfo log,
            long fromOffset,
            long toOffset,
            long maxBytes,
            Duration patience,
            Consumer<Runnable> release)
            throws ServiceException {
        return fetch(
                call,
                log,
                new PageReader.Query(fromOffset, toOffset, Long.MAX_VALUE, maxBytes, null, true, patience),
                release);
    }

    /** Returns the offset below which no record of a log belongs to an open transaction. */
    public long stableOffset(LogInfo log) {
        return replica.stableOffset(log);
    }

    /** Returns the number of the last boundary of a partition's topic, or 0. */
    public long lastBoundary(long logId) {
        return replica.logs().boundaries(logId).last();
    }

    /** Starts to watch logs. The caller should then look at them once more before it waits. */
    public LogWatch watch(List<LogInfo> logs) {
        return tails.watch(logs.stream().map(LogInfo::id).toList());
    }

    /**
     * Waits up to five seconds for a topic's number of partitions to differ from {@code partitions}. The caller must already have been
     * authorized to count them.
     */
    public void awaitGrowth(CallContext call, String topic, int partitions, Duration timeout) throws ServiceException {
        Environment environment = replica.environment();
        long endNanos = environment.nanoTime()
                + Longs.min(timeout.toNanos(), MAX_GROWTH_WAIT.toNanos(), call.remainingNanos() / 2);
        call.reserveForWaiting(1);
        try (LogWatch first = tails.watch(
                replica.topics().find(topic).stream().map(KnownTopic::id).toList())) {
            while (replica.topics().partitions(topic) == partitions && environment.nanoTime() - endNanos < 0) {
                boolean _ = first.awaitChange(Duration.ofNanos(endNanos - environment.nanoTime()));
            }
        }
    }

    /** A record's offset, and its own time or else that of its batch. */
    public record TimedOffset(long offset, long timeMs) {}

    /** Returns the first record below {@code toOffset} whose time is at or after a time. Records need not be in the order of their times. */
    public Optional<TimedOffset> findByRecordTime(CallContext call, LogInfo log, long timeMs, long toOffset)
            throws ServiceException {
        call.authorize(ServiceOperation.DESCRIBE, log.name());
        return new RecordTimeScan(replica, call, log, toOffset, replica.environment()).first(timeMs);
    }

    /** Returns the first record with the highest time below {@code toOffset}. */
    public Optional<TimedOffset> findHighestRecordTime(CallContext call, LogInfo log, long toOffset)
            throws ServiceException {
        call.authorize(ServiceOperation.DESCRIBE, log.name());
        return new RecordTimeScan(replica, call, log, toOffset, replica.environment()).highest();
    }

    private RecordPage fetch(CallContext call, LogInfo log, PageReader.Query query, Consumer<Runnable> release)
            throws ServiceException {
        call.authorize(ServiceOperation.READ, log.name());
        LogLookup.checkWithin(log, query.fromOffset());
        if (query.fromOffset() >= query.toOffset()) {
            return RecordPage.empty(query.fromOffset());
        }
        MeteredReader reader = new MeteredReader(replica, quotas, metrics, call);
        RecordPage page = reader.read(log, query, release);
        if (page == null) {
            throw quotas.refuseRead();
        }
        reader.delivered(log, page);
        return page;
    }

    /** Returns the offset of the first record that was appended at or after a time, or the end of the log. */
    public long findOffset(CallContext call, String name, long timestampMs, Consistency consistency)
            throws ServiceException {
        return calls.run(call, ServiceOperation.READ, name, () -> {
            LogInfo log = lookup.find(call, name, Command.ANY_LOG, consistency);
            return LogLookup.fromIndex(name, () -> replica.offsetAt(log.id(), timestampMs));
        });
    }

    /** Returns why this node's view may be stale, as the predicate of a sentence about the node. Empty while it keeps up. */
    public Optional<String> stale() {
        return replica.stale();
    }

    private LogInfo open(CallContext call, ReadSpec spec) throws ServiceException {
        return calls.run(call, ServiceOperation.READ, spec.log(), () -> {
            if (spec.freshness() != null) {
                lookup.require(call, spec.freshness().token(), spec.freshness().maxStalenessMs());
            }
            LogInfo log = lookup.findUpTo(call, spec.log(), spec.logId(), spec.fromOffset(), spec.consistency());
            if (spec.filter() != null) {
                spec.filter().check();
            }
            return log;
        });
    }

    private ReadSession session(CallContext call, ReadSpec spec, ReadSink sink) {
        return new ReadSession(
                replica, new MeteredReader(replica, quotas, metrics, call), call, spec, sink, replica.environment());
    }
}
