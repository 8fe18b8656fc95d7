package io.walnut.node.service.log;

import io.walnut.node.security.Scope;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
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
    private final TopicNames names;

    public LogCatalog(
            LogReplica replica,
            LogLeader leader,
            BoundedWait wait,
            Quotas quotas,
            PartitionGuard guard,
            TopicNames names) {
        this.names = names;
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

    public TopicNames names() {
        return names;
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

    /** Returns the settings of a log or a topic, in time linear in the number of partitions. */
    public SettingValues.OfTopic settings(LogSeries series) {
        return SettingValues.of(replica, series);
    }

    /** Waits until the state's version supports series. A new cluster may not have chosen its version yet. */
    public void requireSeries() throws ServiceException {
        leader.requireStateVersion(StateVersion.SERIES);
    }

    /** Throws unless the state has at least this version. For versions that only a finalized upgrade, or a new cluster, switches to. */
    public void requireStateVersion(int version) throws ServiceException {
        leader.requireStateVersion(version);
    }

    /** See {@code LogStateMachine.supports}. */
    public boolean supports(int feature) {
        return replica.supports(feature);
    }

    public int stateVersion() {
        return replica.stateVersion();
    }

    /** Returns the writer epoch of a log; 0 if it has none or is gone. */
    public long writerEpoch(long logId) {
        return replica.logs().writerEpoch(logId);
    }

    /** Returns the name of a log that exists or can be brought back. */
    public Optional<String> keptName(long logId) {
        return replica.deletedLogs().keptName(logId);
    }

    /** See {@code Logs.isRenamed}. */
    public boolean isRenamed(long logId) {
        return replica.logs().isRenamed(logId);
    }

    /** Returns what protocols have stored with a log, or with the topic whose partition 0 it is. */
    public LogAttributes attributes(long logId) {
        return replica.logs().attributes(logId);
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

    /** For a change that later numbered logs would inherit. They may be those of other clients, so the caller needs its permission on all of them. */
    public static void authorizeLaterLogs(CallContext call, ServiceOperation operation, KnownTopic logs)
            throws ServiceException {
        if (!coversLaterLogs(call, operation, logs)) {
            throw ServiceException.refused("the logs that are created later as '" + logs.name()
                    + "/NUMBER' would inherit this change, but the caller's permission does not cover them; name a single log, or ask for the permission on '"
                    + logs.name() + "'");
        }
    }

    public static boolean coversLaterLogs(CallContext call, ServiceOperation operation, KnownTopic logs) {
        return logs.state().declared()
                || call.assumingPartitions(true).may(operation, logs.partition(LogSeries.MAX_LOGS - 1));
    }

    /** Creates {@code count} numbered logs, and returns the first. Only that one gets the attributes. */
    public LogInfo create(
            CallContext call, String name, int count, Map<Setting, Long> settings, LogAttributes attributes)
            throws ServiceException {
        return change(call, ServiceOperation.CREATE, new LogSeries(name, Command.ANY_LOG, count), 0, () -> {
            Map<Setting, Long> kept = supported(leader, replica, settings);
            guard.checkNewPartitions(name, 0, count);
            return guard.createSeries(
                    name, () -> add(new Command.CreateSeries(leader.nowMs(), name, count, kept, encode(attributes))));
        });
    }

    /** Switches to the version of the state that the settings need. A value of 0 needs none, because an older state has no other. */
    @ServiceInternal
    public static Map<Setting, Long> supported(LogLeader leader, LogReplica replica, Map<Setting, Long> settings)
            throws ServiceException {
        leader.checkConfigured(settings);
        Map<Setting, Long> kept = new HashMap<>(settings);
        for (var setting : settings.entrySet()) {
            int needed = setting.getKey().stateVersion();
            if (needed > StateVersion.SETTINGS) {
                if (setting.getValue() != 0) {
                    leader.requireStateVersion(needed);
                } else if (!replica.supports(needed)) {
                    kept.remove(setting.getKey());
                }
            }
        }
        return kept;
    }

    /** Adds partitions. */
    public void grow(CallContext call, LogSeries series, int newCount) throws ServiceException {
        LogInfo _ = change(
                call,
                ServiceOperation.CREATE,
                new LogSeries(series.name(), series.firstLogId(), newCount),
                series.count(),
                () -> {
                    guard.checkNewPartitions(series.name(), series.count(), newCount);
                    KnownTopic numbered = replica.topics().find(series.name()).orElse(null);
                    if (numbered != null) {
                        authorizeLaterLogs(call, ServiceOperation.CREATE, numbered);
                    }
                    return add(new Command.GrowSeries(leader.nowMs(), series, newCount));
                });
        try {
            if (!replica.topics().areStored()) {
                extendQueues(call, series, newCount);
            }
        } catch (ServiceException e) {
            // The topic has grown despite this failure. The next take adds the queue to the new partitions.
        }
    }

    /**
     * Adds the queues of partition 0 to the new partitions, starting at offset 0. Needed only if the state does not store topics. Skips
     * Kafka's share groups, which choose their own start.
     */
    private void extendQueues(CallContext call, LogSeries old, int newCount) throws ServiceException {
        for (String cursor : replica.cursors(old.logName(0)).keySet()) {
            Optional<QueueSettings> settings = replica.queues().settings(old.firstLogId(), cursor);
            if (settings.isPresent()
                    && !cursor.startsWith(ConsumerGroup.SHARE_PREFIX)
                    && newCount <= TopicPosition.MAX_PARTITIONS) {
                List<CompletableFuture<?>> applied = new ArrayList<>();
                for (int number = old.count(); number < newCount; number++) {
                    Optional<LogInfo> log = replica.find(old.logName(number));
                    if (log.isPresent()) {
                        applied.add(leader.useQueue(
                                new QueueRequest.Configure(log.get().id(), cursor, settings.get(), 0)));
                    }
                }
                wait.forChange(call, CompletableFuture.allOf(applied.toArray(CompletableFuture<?>[]::new)));
            }
        }
    }

    @ServiceInternal
    public static String encode(LogAttributes attributes) throws ServiceException {
        String text = attributes.encode();
        if (text.length() > LogSeries.MAX_ATTRIBUTE_BYTES) {
            throw ServiceException.invalid("Kafka's settings and those for web hooks take " + text.length()
                    + " bytes; expected at most " + LogSeries.MAX_ATTRIBUTE_BYTES + ", so remove some");
        }
        return text;
    }

    private CompletableFuture<LogInfo> add(Command command) throws ServiceException {
        return leader.apply(command).thenApply(result -> ((Result.Done) result).log());
    }

    /** Checks the permission on the logs of a series from a number on, and then submits and audits a change. */
    @ServiceInternal
    public LogInfo change(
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

    @ServiceInternal
    public LogInfo audited(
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
