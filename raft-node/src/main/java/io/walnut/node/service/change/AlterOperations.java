package io.walnut.node.service.change;

import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogDescription;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Changes the settings of logs and topics, and declares topics. Thread-safe. */
public final class AlterOperations {
    private static final int LOGS_PER_PAGE = 5_000;

    /** Kafka's settings and those for web hooks share the attributes of a log, so a change of either holds a lock until it is applied. */
    private final List<ReentrantLock> attributeLocks =
            Stream.generate(ReentrantLock::new).limit(256).toList();

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogCatalog catalog;
    private final LogOperations logs;
    private final TopicOperations topics;
    private final CallRunner calls;

    public AlterOperations(
            LogReplica replica,
            LogLeader leader,
            LogCatalog catalog,
            LogOperations logs,
            TopicOperations topics,
            CallRunner calls) {
        this.replica = replica;
        this.leader = leader;
        this.catalog = catalog;
        this.logs = logs;
        this.topics = topics;
        this.calls = calls;
    }

    /** A log as a change has left it, and its description a moment later. */
    public record Altered(LogInfo log, LogDescription description) {}

    /** Changes the given settings of a log, and keeps the others. */
    public Altered alter(CallContext call, String name, long logId, Map<Setting, Long> settings)
            throws ServiceException {
        return calls.run(call, ServiceOperation.ALTER, name, () -> {
            LogOperations.checkSettings(settings);
            LogInfo log = logs.change(
                    call,
                    name,
                    new Command.Configure(
                            leader.nowMs(), name, logId, false, LogCatalog.supported(leader, replica, settings)));
            return new Altered(log, logs.descriptionAfterChange(name));
        });
    }

    /** Changes the given settings of all partitions at once, and keeps the others. */
    public void alter(CallContext call, TopicName name, Map<Setting, Long> settings, WebHook webHook)
            throws ServiceException {
        LogSeries series = topics.findAtLeader(call, ServiceOperation.ALTER, name);
        LogCatalog.authorize(call, ServiceOperation.ALTER, series, 0);
        LogOperations.checkSettings(settings);
        WebHook checked = webHook.normalized();
        if (checked.values().values().stream().anyMatch(value -> !value.isEmpty())) {
            leader.requireStateVersion(StateVersion.WEB_HOOKS);
        }
        alter(call, series, settings, checked::applyTo);
    }

    /** Changes the given settings of all logs, and replaces Kafka's settings. */
    public void alter(CallContext call, LogSeries series, Map<Setting, Long> changes, LogAttributes.Kafka kafka)
            throws ServiceException {
        alter(call, series, changes, before -> before.withKafka(kafka));
    }

    @ServiceInternal
    public void alter(
            CallContext call, LogSeries series, Map<Setting, Long> changes, UnaryOperator<LogAttributes> attributes)
            throws ServiceException {
        ReentrantLock lock = attributeLocks.get(Math.floorMod(series.firstLogId(), attributeLocks.size()));
        lock.lock(); // each holder waits for Raft only until append.timeout
        try {
            LogInfo _ = catalog.change(call, ServiceOperation.ALTER, series, 0, () -> {
                Map<Setting, Long> kept = LogCatalog.supported(leader, replica, changes);
                LogAttributes before = replica.logs().attributes(series.firstLogId());
                LogAttributes after = attributes.apply(before);
                String text = LogCatalog.encode(after);
                Map<Setting, Long> all = prepareWebHook(series, WebHook.in(before), WebHook.in(after), kept);
                return leader.change(new Command.ConfigureSeries(
                        series, all, text, replica.supports(StateVersion.TIMED_SETTINGS) ? leader.nowMs() : 0));
            });
        } finally {
            lock.unlock();
        }
    }

    /**
     * Checks that the state's version supports the new web hook settings. Returns {@code changes}, plus the idempotency window for web
     * hooks if they get an idempotency key and the log has no window set.
     */
    private Map<Setting, Long> prepareWebHook(
            LogSeries series, WebHook before, WebHook after, Map<Setting, Long> changes) throws ServiceException {
        if (!after.equals(before)) {
            leader.requireStateVersion(after.stateVersion());
        }
        Map<Setting, Long> all = new HashMap<>(changes);
        if (before.get(WebHook.Field.IDEMPOTENCY_KEY).isEmpty()
                && !after.get(WebHook.Field.IDEMPOTENCY_KEY).isEmpty()
                && replica.logs().policy(series.firstLogId()).idempotencyWindowMs() == 0) {
            all.putIfAbsent(Setting.IDEMPOTENCY_WINDOW_MS, WebHook.IDEMPOTENCY_WINDOW.toMillis());
        }
        return all;
    }

    /**
     * Declares whether numbered logs form a topic. If they do not, they can have gaps and be deleted one by one, and they share no settings
     * or writer epoch.
     */
    public void declare(CallContext call, String name, boolean isTopic) throws ServiceException {
        LogSeries series;
        try {
            series = topics.findAtLeader(call, ServiceOperation.ALTER, new TopicName(name, true, Command.ANY_LOG));
        } catch (ServiceException e) {
            throw e.code() == ServiceException.Code.LOG_NOT_FOUND
                    ? ServiceException.of(
                            e.code(), "there is no log '" + name + "/0'; expected logs that are numbered from 0 on")
                    : e;
        }
        if (series.count() == 0) {
            throw ServiceException.refused("'" + name + "' is a single log, and there is no log '" + name
                    + "/0'; expected the name that numbered logs have in common, without a number");
        }
        TopicOperations.requireOrdinary(series);
        if (isTopic
                && replica.topics()
                        .find(name)
                        .filter(topic -> topic.state().declared())
                        .isEmpty()) {
            requireNoGap(call, series);
            KnownTopic numbered = replica.topics().find(name).orElse(null);
            if (numbered != null) {
                LogCatalog.authorizeLaterLogs(call, ServiceOperation.ALTER, numbered);
            }
        }
        declare(call, series, isTopic);
    }

    /** Throws if the numbers of the logs have a gap. The topic would omit the logs after the gap, and could not grow up to them. */
    private void requireNoGap(CallContext call, LogSeries series) throws ServiceException {
        String prefix = series.name() + "/";
        for (List<LogInfo> page = replica.list(prefix, "", LOGS_PER_PAGE);
                !page.isEmpty();
                page = replica.list(prefix, page.getLast().name(), LOGS_PER_PAGE)) {
            for (LogInfo log : page) {
                if (LogName.partitionNumber(log.name()) > series.count()
                        && LogName.parent(log.name()).equals(series.name())
                        && call.may(ServiceOperation.DESCRIBE, log.name())) {
                    throw ServiceException.refused(
                            "there is a log '" + log.name() + "', but no log '" + prefix + series.count()
                                    + "'; a topic has no holes, so first create the missing logs, or delete those after them");
                }
            }
        }
    }

    /**
     * Declares whether a series is a topic. A state that does not store topics yet keeps the declaration in the attributes, where the
     * switch to a newer version finds it.
     */
    private void declare(CallContext call, LogSeries series, boolean isTopic) throws ServiceException {
        if (!replica.topics().areStored()) {
            leader.requireStateVersion(StateVersion.TOPIC_DECLARATIONS);
            alter(call, series, Map.of(), before -> before.withDeclared(isTopic));
        }
        if (replica.topics().areStored()) { // the state may have been upgraded in the meantime
            LogInfo _ = catalog.change(
                    call,
                    ServiceOperation.ALTER,
                    series,
                    0,
                    () -> leader.change(new Command.DeclareTopic(series, isTopic)));
        }
    }
}
