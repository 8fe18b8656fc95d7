package io.walnut.node.service;

import io.walnut.node.security.Scope;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Operations for protocols whose requests are about many logs at once. A request calls {@link #admit} once; no other method counts
 * towards a quota. A change needs its permission on every log of the {@link LogSeries}, and is one line in the audit log.
 *
 * <p>The lookups return what this node has applied. They read no file and check no permission, so the protocol must call {@link
 * CallContext#authorize} before it reveals a result. Thread-safe.
 */
public final class LogCatalog {
    private static final int PAGE = 1_000;

    private final LogReplica replica;
    private final LogLeader leader;
    private final BoundedWait wait;
    private final Quotas quotas;
    private final PartitionGuard guard;

    LogCatalog(LogReplica replica, LogLeader leader, BoundedWait wait, Quotas quotas, PartitionGuard guard) {
        this.replica = replica;
        this.leader = leader;
        this.wait = wait;
        this.quotas = quotas;
        this.guard = guard;
    }

    /** Counts one request towards the caller's quota. May block briefly. */
    public void admit(CallContext call) throws ServiceException {
        quotas.admit(call, List.of());
    }

    /** Returns when this node has applied everything that any node had acknowledged before the call. */
    public void barrier(CallContext call) throws ServiceException {
        wait.forBarrier(call, replica.readBarrier());
    }

    /** Like {@link #barrier}, but returns false if it fails or takes longer than {@code timeout}. */
    public boolean tryBarrier(CallContext call, Duration timeout) {
        try {
            new BoundedWait(timeout, replica.environment()).forBarrier(call, replica.readBarrier());
            return true;
        } catch (ServiceException e) {
            return false;
        }
    }

    public Optional<LogInfo> find(String name) {
        return replica.find(name);
    }

    public Optional<LogInfo> find(long logId) {
        return replica.find(logId);
    }

    /**
     * Counts the logs {@code name/0}, {@code name/1} and so on, in logarithmic time. If one of them was deleted on its own, the count may
     * go beyond it.
     */
    public int countPartitions(String name) {
        int last = -1;
        int end = 0;
        while (end < LogSeries.MAX_LOGS && find(name + "/" + end).isPresent()) {
            last = end;
            end = Math.clamp(2L * end, 1, LogSeries.MAX_LOGS);
        }
        while (end - last > 1) {
            int middle = (last + end) >>> 1;
            if (find(name + "/" + middle).isPresent()) {
                last = middle;
            } else {
                end = middle;
            }
        }
        return end;
    }

    /** Returns the logs of a scope, lazily and sorted by name. */
    public Stream<LogInfo> list(Scope scope) {
        if (!scope.isPrefix()) {
            return find(scope.name()).stream();
        }
        return Stream.iterate(
                        replica.list(scope.name(), "", PAGE),
                        page -> !page.isEmpty(),
                        page -> replica.list(scope.name(), page.getLast().name(), PAGE))
                .flatMap(List::stream);
    }

    /** Returns the settings of a log for retention by age and size, compaction, archiving and compression; all 0 if the log is gone. */
    public Map<Setting, Long> storageSettings(long logId) {
        LogSettings retention = replica.settings(logId);
        LogPolicy policy = replica.policy(logId);
        return Map.of(
                Setting.MAX_AGE_MS,
                retention.maxAgeMs(),
                Setting.MAX_BYTES,
                retention.maxBytes(),
                Setting.COMPACT_BY_KEY,
                policy.compactByKey() ? 1L : 0L,
                Setting.KEEP_DELETES_MS,
                policy.keepDeletesMs(),
                Setting.MIN_COMPACTION_LAG_MS,
                policy.minCompactionLagMs(),
                Setting.KEEP_LOCAL_MS,
                policy.keepLocalMs(),
                Setting.KEEP_LOCAL_BYTES,
                policy.keepLocalBytes(),
                Setting.COMPRESSION,
                policy.codec());
    }

    /** Returns when the state has a version with series. A new cluster may not have chosen its version yet. */
    public void requireSeries() throws ServiceException {
        leader.requireStateVersion(StateVersion.SERIES);
    }

    public int stateVersion() {
        return replica.stateVersion();
    }

    /** Returns the writer epoch of a log; 0 if it has none or is gone. */
    public long writerEpoch(long logId) {
        return replica.writerEpoch(logId);
    }

    /** Returns the text that a protocol has stored with a log; empty if the log is gone. */
    public String attributes(long logId) {
        return replica.attributes(logId);
    }

    /** Returns the size of a log's batches, or empty if there is no such log. Unlike the other lookups, it may read index files. */
    public Optional<Long> sizeBytes(String name) throws ServiceException {
        return LogLookup.fromIndex(name, () -> Optional.of(replica.details(name)))
                .map(LogDetails::bytes);
    }

    /** Throws unless the caller may perform an operation on each log of a series, from the number {@code from} on. */
    public static void authorize(CallContext call, ServiceOperation operation, LogSeries series, int from)
            throws ServiceException {
        if (series.count() == 0) {
            call.authorize(operation, series.name());
        }
        for (int number = from; number < series.count(); number++) {
            call.authorize(operation, series.name() + "/" + number);
        }
    }

    /** Creates {@code count} numbered logs, and returns the first. Only that one gets the attributes. */
    public LogInfo create(CallContext call, String name, int count, Map<Setting, Long> settings, String attributes)
            throws ServiceException {
        return change(call, ServiceOperation.CREATE, new LogSeries(name, Command.ANY_LOG, count), 0, () -> {
            leader.checkConfigured(settings);
            return guard.createSeries(
                    name, () -> add(new Command.CreateSeries(leader.nowMs(), name, count, settings, attributes)));
        });
    }

    /** Adds logs with the settings of the first one. */
    public void grow(CallContext call, LogSeries series, int newCount) throws ServiceException {
        LogInfo _ = change(
                call,
                ServiceOperation.CREATE,
                new LogSeries(series.name(), series.firstLogId(), newCount),
                series.count(),
                () -> add(new Command.GrowSeries(leader.nowMs(), series, newCount)));
    }

    /** Changes the given settings of all logs, and replaces the attributes of the first one. */
    public void configure(CallContext call, LogSeries series, Map<Setting, Long> changes, String attributes)
            throws ServiceException {
        LogInfo _ = change(call, ServiceOperation.ALTER, series, 0, () -> {
            leader.checkConfigured(changes);
            return leader.change(new Command.ConfigureSeries(series, changes, attributes));
        });
    }

    public void delete(CallContext call, LogSeries series) throws ServiceException {
        LogInfo _ =
                change(call, ServiceOperation.DELETE, series, 0, () -> leader.change(new Command.DeleteSeries(series)));
    }

    /** Removes the records of one log below an offset. */
    public LogInfo trim(CallContext call, LogInfo log, long beforeOffset) throws ServiceException {
        call.authorize(ServiceOperation.TRIM, log.name());
        return audited(
                call,
                ServiceOperation.TRIM,
                log.name(),
                () -> leader.change(new Command.Trim(log.name(), log.id(), beforeOffset)));
    }

    private CompletableFuture<LogInfo> add(Command command) throws ServiceException {
        return leader.apply(command).thenApply(result -> ((Result.Done) result).log());
    }

    private LogInfo change(
            CallContext call,
            ServiceOperation operation,
            LogSeries series,
            int from,
            CallRunner.Work<CompletableFuture<LogInfo>> submit)
            throws ServiceException {
        authorize(call, operation, series, from);
        return audited(call, operation, series.count() == 0 ? series.name() : series.name() + "/*", () -> {
            requireSeries();
            return submit.run();
        });
    }

    private LogInfo audited(
            CallContext call,
            ServiceOperation operation,
            String logs,
            CallRunner.Work<CompletableFuture<LogInfo>> submit)
            throws ServiceException {
        LogInfo first;
        try {
            leader.requireLeader();
            first = wait.forChange(call, submit.run());
        } catch (ServiceException e) {
            call.audit(operation, logs, e.code());
            throw e;
        }
        call.audit(operation, logs, null);
        return first;
    }
}
