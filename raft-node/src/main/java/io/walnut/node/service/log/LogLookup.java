package io.walnut.node.service.log;

import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.RequestMemory;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds logs by name. This node's view may be stale, so it reports a log or an offset as missing only after a read barrier, unless
 * the consistency is {@link Consistency#LOCAL}. If the barrier fails, it reports that it cannot know. Thread-safe; the methods block.
 */
public final class LogLookup {
    private final Environment environment;
    private final LogReplica replica;
    private final LogLeader leader;
    private final BoundedWait wait;
    private final TopicNames names;

    /** When the last successful read barrier began. */
    private volatile @Nullable Moment confirmed;

    /** Uses both clocks, because the wall clock can be set back, and the monotonic one stops while the machine is suspended. */
    private record Moment(long millis, long nanos) {
        long ageMs(Environment environment) {
            return Math.max(
                    environment.millis() - millis, TimeUnit.NANOSECONDS.toMillis(environment.nanoTime() - nanos));
        }
    }

    public LogLookup(LogReplica replica, LogLeader leader, BoundedWait wait, TopicNames names) {
        this.environment = replica.environment();
        this.names = names;

        this.replica = replica;
        this.leader = leader;
        this.wait = wait;
    }

    /** Returns when this node's view satisfies the consistency. */
    public void barrier(CallContext call, Consistency consistency) throws ServiceException {
        if (consistency == Consistency.LINEARIZABLE) {
            confirm(call);
        }
    }

    private void confirm(CallContext call) throws ServiceException {
        Moment begin = new Moment(environment.millis(), environment.nanoTime());
        wait.forBarrier(call, replica.readBarrier());
        confirmed = begin;
    }

    /**
     * Waits until this node has reached {@code token} and is at most {@code limitMs} behind; a limit of 0 means no limit. Contacts the
     * leader only if one of these conditions may not hold.
     */
    public void require(CallContext call, long token, long limitMs) throws ServiceException {
        Moment last = confirmed;

        if (Long.compareUnsigned(token, Math.max(0, replica.appliedIndex())) > 0) {
            catchUp(call, "has not reached token " + Long.toUnsignedString(token));
            if (Long.compareUnsigned(token, replica.appliedIndex()) > 0) {
                // Retryable, because the barrier can complete a moment before the index is published.
                throw ServiceException.unavailable("token " + Long.toUnsignedString(token)
                        + " is ahead of this cluster, which is at " + replica.appliedIndex()
                        + "; expected a token from one of its acknowledgements");
            }
        } else if (limitMs > 0 && (last == null || last.ageMs(environment) >= limitMs)) {
            catchUp(call, "may be more than " + limitMs + " ms behind");
        }
    }

    /** Returns a log that is to be changed, if this node is the leader. */
    public LogInfo atLeader(CallContext call, String name, long logId) throws ServiceException {
        ArgumentChecks.checkLogName(name);
        leader.requireLeader();
        Optional<LogInfo> log = findLocally(name, logId);
        if (log.isEmpty()) {
            confirm(call); // a leader that has been deposed without knowing it does not know logs created since then
            log = findLocally(name, logId);
        }
        return log.orElseThrow(() -> notFound(call, name));
    }

    /**
     * Returns the failure with which the leader answers a change. If a refusal is {@linkplain ServiceException#dueToState due to the state},
     * and this node cannot confirm that it still leads, that is a failure which clients retry: its successor may have changed the state.
     */
    public ServiceException confirmed(CallContext call, ServiceException failure) {
        try {
            if (failure.isDueToState()) {
                wait.forBarrierBeforeRefusal(call, replica.readBarrier());
                leader.requireLeader();
            }
            return failure;
        } catch (ServiceException unconfirmed) {
            return unconfirmed;
        }
    }

    /** Returns the log with that name and id, where {@link Command#ANY_LOG} matches every id. */
    public LogInfo find(CallContext call, String name, long logId, Consistency consistency) throws ServiceException {
        ArgumentChecks.checkLogName(name);
        barrier(call, consistency);
        Optional<LogInfo> log = findLocally(name, logId);
        if (log.isEmpty() && consistency == Consistency.COMMITTED) {
            catchUp(call, "does not know log '" + name + "'");
            log = findLocally(name, logId);
        }
        return log.orElseThrow(() -> logId == Command.ANY_LOG ? notFound(call, name) : ServiceException.deleted(name));
    }

    ServiceException notFound(CallContext call, String name) {
        int partitions = call.may(ServiceOperation.DESCRIBE, name + "/0") ? names.partitions(name) : 0;
        return partitions > 0 ? new ServiceException.IsTopic(name, partitions) : missing(call, name);
    }

    /** Returns the error for a name that is not in use. It mentions a deleted log only to a caller that could list that log. */
    public ServiceException missing(CallContext call, String name) {
        return replica.deletedLogs()
                .recoverableAs(name)
                .filter(log -> DeletedLogOperations.maySee(replica, call, log))
                .findFirst()
                .map(log -> ServiceException.recoverable(name, log.name()))
                .orElseGet(() -> ServiceException.notFound(name));
    }

    /** Returns the log or the partitions that a name stands for. */
    public LogSeries resolve(CallContext call, TopicName name, Consistency consistency) throws ServiceException {
        ArgumentChecks.checkLogName(name.name());
        barrier(call, consistency);
        Optional<LogSeries> found = resolveLocally(name);
        if (found.isEmpty() && consistency == Consistency.COMMITTED) {
            catchUp(call, "does not know log '" + name.name() + "'");
            found = resolveLocally(name);
        }
        return found.orElseThrow(() -> missing(call, name.name()));
    }

    /** Returns the log or the partitions that are to be changed, if this node is the leader. */
    public LogSeries resolveAtLeader(CallContext call, TopicName name) throws ServiceException {
        ArgumentChecks.checkLogName(name.name());
        leader.requireLeader();
        return resolve(call, name, Consistency.COMMITTED);
    }

    /** Like {@link #resolveAtLeader}, for a call that may find nothing to change. A deposed leader would then report a success. */
    public LogSeries resolveAtConfirmedLeader(CallContext call, TopicName name) throws ServiceException {
        ArgumentChecks.checkLogName(name.name());
        leader.requireLeader();
        return resolve(call, name, Consistency.LINEARIZABLE);
    }

    private Optional<LogSeries> resolveLocally(TopicName name) {
        return (name.partitionsFirst() ? names.partitionsOf(name.name()) : Optional.<LogSeries>empty())
                .or(() -> names.resolve(name.name()))
                .filter(series -> name.firstLogId() == Command.ANY_LOG || series.firstLogId() == name.firstLogId());
    }

    /** Returns the logs of a series, if the caller may perform an operation on each of them. */
    public List<LogInfo> logs(CallContext call, ServiceOperation operation, LogSeries series) throws ServiceException {
        LogCatalog.authorize(call, operation, series, 0);
        call.reserve((long) RequestMemory.PARTITION_BYTES * series.count());
        List<LogInfo> logs = new ArrayList<>();
        for (int number = 0; number < Math.max(1, series.count()); number++) {
            logs.add(log(series, number));
        }
        return logs;
    }

    public LogInfo log(LogSeries series, int number) throws ServiceException {
        return findLocally(series.logName(number), number == 0 ? series.firstLogId() : Command.ANY_LOG)
                .orElseThrow(() -> ServiceException.deleted(series.name()));
    }

    private Optional<LogInfo> findLocally(String name, long logId) {
        return replica.find(name).filter(log -> logId == Command.ANY_LOG || log.id() == logId);
    }

    /** Returns the log after this node has applied it at least up to the offset. */
    public LogInfo findUpTo(CallContext call, String name, long logId, long offset, Consistency consistency)
            throws ServiceException {
        ArgumentChecks.checkOffset(offset);
        LogInfo log = find(call, name, logId, consistency);
        if (offset > log.endOffset() && consistency == Consistency.COMMITTED) {
            // A reader that was connected to another node before may be ahead of this one.
            catchUp(call, "knows log '" + name + "' only up to offset " + log.endOffset() + ", not " + offset);
            log = findLocally(name, log.id()).orElseThrow(() -> ServiceException.deleted(name));
        }
        checkWithin(log, offset);
        return log;
    }

    /** Throws unless the keys of a log are indexed. */
    public void requireKeyIndex(CallContext call, LogInfo log, Consistency consistency) throws ServiceException {
        if (!replica.logs().policy(log.id()).findsKeys() && consistency == Consistency.COMMITTED) {
            catchUp(call, "does not know that the keys of log '" + log.name() + "' are indexed");
        }
        requireKeyIndex(replica, log);
    }

    /**
     * Returns whether a log is compacted by key. Throws if the log has been deleted since its lookup: it then has no settings, and would
     * wrongly be reported as not compacted.
     */
    static boolean isCompacted(LogReplica replica, LogInfo log) throws ServiceException {
        boolean compacted = replica.logs().policy(log.id()).compactByKey();
        if (!compacted && replica.find(log.id()).isEmpty()) {
            throw ServiceException.deleted(log.name());
        }
        return compacted;
    }

    public static void requireKeyIndex(LogReplica replica, LogInfo log) throws ServiceException {
        if (!replica.logs().policy(log.id()).findsKeys()) {
            throw replica.find(log.id()).isEmpty()
                    ? ServiceException.deleted(log.name())
                    : ServiceException.invalid(
                                    "log '" + log.name()
                                            + "' is not compacted by key, and its keys are not indexed; turn on the setting index-keys, which keeps all records, or read the log with a filter for the key")
                            .dueToState();
        }
    }

    /**
     * Throws unless the records below an offset are readable. The state machine checks only the end of the log, and the records of an open
     * transaction may have moved that end by the time the command is applied.
     */
    public void requireReadable(CallContext call, LogInfo seen, long offset) throws ServiceException {
        if (offset <= replica.stableOffset(seen)) {
            return;
        }
        confirm(call); // another node may have applied an append or the end of the transaction first
        LogInfo log = replica.find(seen.id()).orElseThrow(() -> ServiceException.notFound(seen.name()));
        long stable = replica.stableOffset(log);
        if (offset > stable) {
            boolean beyondEnd = offset > log.endOffset();
            throw ServiceException.rejected(new Result.Rejection(
                    Result.Reason.OFFSET_BEYOND_END,
                    beyondEnd
                            ? "log '" + log.name() + "' has no offset " + offset + ": it ends at " + log.endOffset()
                            : hidden(log, stable)
                                    + "; use an offset up to that one, or wait until the transaction has ended",
                    log.startOffset(),
                    beyondEnd ? log.endOffset() : stable,
                    0));
        }
    }

    public static String hidden(LogInfo log, long stableOffset) {
        return "an open Kafka transaction hides the records of log '" + log.name() + "' from offset " + stableOffset
                + " on";
    }

    /** Throws unless a read can begin at the offset. */
    public static void checkWithin(LogInfo log, long offset) throws ServiceException {
        if (offset > log.endOffset()) {
            throw ServiceException.beyondEnd(log.name(), offset, log.startOffset(), log.endOffset());
        }
        if (offset < log.startOffset()) {
            throw ServiceException.trimmed(log.name(), offset, log.startOffset(), log.endOffset());
        }
    }

    /** Runs a query that may read index files. If this node cannot read them, another one can. */
    public static <T> T fromIndex(String log, Supplier<Optional<T>> query) throws ServiceException {
        try {
            return query.get().orElseThrow(() -> ServiceException.notFound(log));
        } catch (UncheckedIOException e) {
            if (e.getCause() instanceof ArchiveUnavailableException cause) {
                throw ServiceException.archiveUnavailable("a part of log '" + log + "'", cause);
            }
            throw ServiceException.of(
                    Code.NODE_FAILED,
                    "this node cannot read its index of log '" + log + "': "
                            + Objects.requireNonNull(e.getCause()).getMessage());
        }
    }

    public void catchUp(CallContext call, String state) throws ServiceException {
        try {
            confirm(call);
        } catch (ServiceException e) {
            throw ServiceException.unavailable("this node " + state + ", and cannot ask the leader for more: "
                    + (e.code() == Code.NOT_LEADER ? ServiceException.NO_LEADER : e.getMessage()));
        }
    }
}
