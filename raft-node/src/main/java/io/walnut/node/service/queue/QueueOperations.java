package io.walnut.node.service.queue;

import com.google.common.collect.Lists;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.cursor.CursorOperations;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicNames;
import io.walnut.node.service.state.CreatedLog;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Creates, describes, moves and deletes queues. A queue of a topic is one in each partition, including those that
 * are added later. {@link JobOperations} uses queues. Thread-safe; the methods block.
 */
public final class QueueOperations {
    private static final String DEAD_LETTER_SUFFIX = ".dead-letters";
    private static final int REQUESTS_AT_ONCE = 1_000;

    private final List<ReentrantLock> settingsLocks =
            Stream.generate(ReentrantLock::new).limit(256).toList();

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final ShareQueues shares;
    private final BoundedWait wait;
    private final CallRunner calls;
    private final LogOperations logs;
    private final TopicOperations topics;
    private final CursorOperations cursors;
    private final TopicNames names;
    private final int entryBytes;

    /** The settings to change. The others keep their values, or get their defaults. An empty name drops dead letters. */
    public record Changes(
            OptionalLong lockMs,
            OptionalLong maxAttempts,
            OptionalLong backoffMs,
            OptionalLong delayMs,
            Optional<String> deadLetterLog,
            Optional<Boolean> paused,
            Optional<Boolean> keepsUnfinished) {
        public static final Changes NONE = new Changes(
                OptionalLong.empty(),
                OptionalLong.empty(),
                OptionalLong.empty(),
                OptionalLong.empty(),
                Optional.empty());

        public Changes(
                OptionalLong lockMs,
                OptionalLong maxAttempts,
                OptionalLong backoffMs,
                OptionalLong delayMs,
                Optional<String> deadLetterLog) {
            this(lockMs, maxAttempts, backoffMs, delayMs, deadLetterLog, Optional.empty(), Optional.empty());
        }

        private boolean onlyPauses() {
            return paused.isPresent()
                    && equals(new Changes(
                            NONE.lockMs,
                            NONE.maxAttempts,
                            NONE.backoffMs,
                            NONE.delayMs,
                            NONE.deadLetterLog,
                            paused,
                            Optional.empty()));
        }

        QueueSettings applyTo(QueueSettings old, String oldDeadLetterLog) throws ServiceException {
            try {
                return new QueueSettings(
                        lockMs.orElse(old.lockMs()),
                        Math.clamp(maxAttempts.orElse(old.maxAttempts()), 0, Integer.MAX_VALUE),
                        backoffMs.orElse(old.backoffMs()),
                        delayMs.orElse(old.delayMs()),
                        deadLetterLog.orElse(oldDeadLetterLog),
                        paused.orElse(old.paused()),
                        keepsUnfinished.orElse(old.keepsUnfinished()));
            } catch (IllegalArgumentException e) {
                throw ServiceException.invalid(String.valueOf(e.getMessage()));
            }
        }
    }

    /** A queue in one log. {@code oldestMs} is the age of its oldest unfinished job. */
    public record Status(String log, QueueInfo queue, long oldestMs) {}

    public QueueOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            ShareQueues shares,
            BoundedWait wait,
            CallRunner calls,
            LogOperations logs,
            TopicOperations topics,
            CursorOperations cursors,
            TopicNames names,
            int entryBytes) {
        this.names = names;
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.shares = shares;
        this.wait = wait;
        this.calls = calls;
        this.logs = logs;
        this.topics = topics;
        this.cursors = cursors;
        this.entryBytes = entryBytes;
    }

    /**
     * Creates a queue, or changes its settings. Also creates its dead-letter log. A call that only pauses or resumes a queue creates
     * nothing.
     *
     * @param start where a new queue begins, unless a cursor of its name exists
     */
    public List<Status> configure(CallContext call, String name, String queue, Changes changes, OffsetSpec start)
            throws ServiceException {
        return calls.run(
                call,
                ServiceOperation.CONFIGURE_QUEUE,
                name,
                () -> changing(name, queue, () -> change(call, name, queue, changes, start)));
    }

    /** A command has all settings of a queue, so a change holds a lock from reading them until it is applied. */
    private <T> T changing(String logOrTopic, String queue, CallRunner.Work<T> change) throws ServiceException {
        String topic = LogName.partitionNumber(logOrTopic) < 0 ? logOrTopic : LogName.parent(logOrTopic);
        ReentrantLock lock = settingsLocks.get(Math.floorMod(Objects.hash(topic, queue), settingsLocks.size()));
        lock.lock(); // each holder waits for Raft only until append.timeout
        try {
            return change.run();
        } finally {
            lock.unlock();
        }
    }

    private List<Status> change(CallContext call, String name, String queue, Changes changes, OffsetSpec start)
            throws ServiceException {
        ArgumentChecks.checkCursorName(queue);
        shares.authorize(call, ServiceOperation.CONFIGURE_QUEUE, queue);
        LogSeries series = lookup.resolveAtLeader(call, TopicName.of(name));
        if (changes.onlyPauses()
                && replica.queues().settings(series.firstLogId(), queue).isEmpty()) {
            lookup.catchUp(call, "knows no queue '" + queue + "'"); // it may have been deposed
        }
        if (changes.paused.orElse(false) || changes.keepsUnfinished.orElse(false)) {
            leader.requireStateVersion(StateVersion.QUEUE_CONTROLS);
        }
        Optional<KnownTopic> topic = series.count() > 0 && replica.topics().areStored()
                ? replica.topics().find(name)
                : Optional.empty();
        Optional<QueueSettings> ofTopic =
                topic.map(found -> found.state().queues().get(queue));
        boolean tooWide = series.count() > TopicState.MAX_QUEUE_PARTITIONS && ofTopic.isEmpty();
        if (queue.startsWith(ConsumerGroup.KAFKA_PREFIX) || tooWide) {
            throw ServiceException.invalid(
                    tooWide
                            ? "topic '" + name + "' has " + series.count() + " partitions; a queue can have at most "
                                    + TopicState.MAX_QUEUE_PARTITIONS
                            : "the names that begin with " + ConsumerGroup.KAFKA_PREFIX
                                    + " belong to Kafka's consumer groups; choose another one");
        }
        if (queue.startsWith(ConsumerGroup.SHARE_PREFIX)
                && (changes.lockMs.isPresent() || changes.maxAttempts.isPresent())) {
            throw ServiceException.invalid(
                    "the next fetch would replace this lock or number of attempts; set share.record.lock.duration.ms or share.delivery.count.limit for the group with Kafka's tools");
        }
        // Needed because dead letters are copies of the records.
        LogCatalog.authorize(call, ServiceOperation.READ, series, 0);
        List<LogOffset> starts =
                topics.offsets(call, ServiceOperation.CONFIGURE_QUEUE, series, start, Consistency.COMMITTED);
        for (LogOffset each : starts) {
            LogLookup.checkWithin(each.log(), each.offset());
        }
        Optional<QueueSettings> old = ofTopic.or(() -> replica.queues().settings(series.firstLogId(), queue));
        if (old.isEmpty() && changes.onlyPauses()) {
            throw notFound(name, queue);
        }
        QueueSettings settings = changes.applyTo(
                old.orElse(QueueSettings.DEFAULT),
                old.map(QueueSettings::deadLetterLog).orElse(name + DEAD_LETTER_SUFFIX));
        if (settings.keepsUnfinished()
                != old.filter(QueueSettings::keepsUnfinished).isPresent()) {
            LogCatalog.authorize(call, ServiceOperation.ALTER, series, 0); // this setting affects retention
        }
        if (topic.isPresent() && !changes.onlyPauses() && !ofTopic.equals(Optional.of(settings))) {
            LogCatalog.authorizeLaterLogs(call, ServiceOperation.CONFIGURE_QUEUE, topic.get());
            LogCatalog.authorizeLaterLogs(call, ServiceOperation.READ, topic.get());
        }
        leader.requireStateVersion(StateVersion.QUEUES);
        if (!settings.deadLetterLog().isEmpty() && !changes.onlyPauses()) {
            authorizeOtherPartitions(call, series);
            prepareDeadLetters(call, settings.deadLetterLog(), starts);
        }
        if (leader.isFull() && allHave(starts, queue, settings)) {
            // Programs declare their queues at each start, which must not use the space that a pause needs.
            lookup.catchUp(call, "may not know the settings of queue '" + queue + "'");
            if (allHave(starts, queue, settings)) {
                return statuses(starts.stream().map(LogOffset::log).toList(), queue);
            }
        }
        if (topic.isPresent() && ofTopic.isEmpty() && changes.onlyPauses()) {
            return pauseEach(call, starts.stream().map(LogOffset::log).toList(), queue, changes);
        }
        if (topic.isPresent()) {
            List<Long> offsets = ofTopic.isPresent()
                    ? List.of()
                    : starts.stream().map(LogOffset::offset).toList();
            Result _ = wait.forChange(
                    call,
                    leader.apply(new Command.ConfigureTopicQueue(leader.nowMs(), series, queue, settings, offsets)));
        } else {
            // In an older state, the partitions that were added since the queue was created have only new jobs.
            apply(
                    call,
                    starts.stream()
                            .<QueueRequest>map(each -> new QueueRequest.Configure(
                                    each.log().id(), queue, settings, old.isPresent() ? 0 : each.offset()))
                            .toList());
        }
        return statuses(starts.stream().map(LogOffset::log).toList(), queue);
    }

    /** Pauses or resumes queues that the logs were given one by one. No other log, and no later one, gets a queue from that. */
    private List<Status> pauseEach(CallContext call, List<LogInfo> logs, String queue, Changes changes)
            throws ServiceException {
        List<LogInfo> owners = new ArrayList<>();
        List<QueueRequest> requests = new ArrayList<>();
        for (LogInfo log : logs) {
            QueueSettings own = settings(log, queue).orElse(null);
            if (own != null) {
                owners.add(log);
                requests.add(new QueueRequest.Configure(log.id(), queue, changes.applyTo(own, own.deadLetterLog()), 0));
            }
        }
        if (owners.isEmpty()) {
            throw notFound(logs.getFirst().name(), queue);
        }
        apply(call, requests);
        return statuses(owners, queue);
    }

    private boolean allHave(List<LogOffset> logs, String queue, QueueSettings wanted) {
        return logs.stream().allMatch(each -> settings(each.log(), queue).equals(Optional.of(wanted)));
    }

    /**
     * If the log is partition 0 of a topic, requires the permission to read the other partitions too. They inherit the settings of its
     * queue, so their records can end up in its dead-letter log.
     */
    private void authorizeOtherPartitions(CallContext call, LogSeries series) throws ServiceException {
        if (series.count() == 0 && LogName.partitionNumber(series.name()) == 0) {
            String topic = LogName.parent(series.name());
            for (int number = 1, count = names.partitions(topic); number < count; number++) {
                call.authorize(ServiceOperation.READ, topic + "/" + number);
            }
        }
    }

    private void prepareDeadLetters(CallContext call, String name, List<LogOffset> sources) throws ServiceException {
        call.authorize(ServiceOperation.APPEND, name);
        if (names.resolve(name).isEmpty()) {
            CreatedLog _ = logs.create(call, name, Map.of(), true);
        }
        for (LogInfo target :
                lookup.logs(call, ServiceOperation.APPEND, lookup.resolveAtLeader(call, TopicName.of(name)))) {
            if (sources.stream().anyMatch(source -> source.log().id() == target.id())) {
                throw ServiceException.invalid("the dead letters would go to '" + target.name()
                        + "', which the queue reads; choose another log");
            }
            DeadLetters.checkTarget(replica, target);
        }
    }

    /** Creates a queue in one log, or changes its settings, for a protocol that keeps those itself. Does not count as a request. */
    public void ensure(
            CallContext call,
            LogInfo log,
            String queue,
            Function<Optional<QueueSettings>, QueueSettings> change,
            long startOffset)
            throws ServiceException {
        call.authorize(ServiceOperation.MOVE_CURSOR, log.name());
        leader.requireStateVersion(StateVersion.QUEUES);
        QueueSettings _ = changing(log.name(), queue, () -> {
            QueueSettings settings = change.apply(settings(log, queue));
            apply(call, List.of(new QueueRequest.Configure(log.id(), queue, settings, startOffset)));
            return settings;
        });
    }

    /** Returns the settings of a queue as this node knows them, without a check of permissions. */
    public Optional<QueueSettings> settings(LogInfo log, String queue) {
        return replica.queues().settings(log.id(), queue);
    }

    /** Returns the offset below which all jobs are finished, or 0, without a check of permissions. */
    public long offset(LogInfo log, String queue) {
        return replica.queues().offset(log.id(), queue).orElse(0L);
    }

    /** Returns the logs of a queue for a take at the leader. In an older state, it first adds the queue to new partitions. */
    List<LogInfo> open(CallContext call, String name, String queue) throws ServiceException {
        ArgumentChecks.checkCursorName(queue);
        shares.authorize(call, ServiceOperation.MOVE_CURSOR, queue);
        LogSeries series = lookup.resolveAtLeader(call, TopicName.of(name));
        LogCatalog.authorize(call, ServiceOperation.READ, series, 0);
        List<LogInfo> found = lookup.logs(call, ServiceOperation.MOVE_CURSOR, series);
        if (settings(found.getFirst(), queue).isEmpty()) {
            lookup.catchUp(call, "does not know queue '" + queue + "'");
        }
        if (replica.topics().areStored()) {
            requireInAll(name, queue, found);
            return found;
        }
        QueueSettings settings = settings(found.getFirst(), queue).orElseThrow(() -> notFound(name, queue));
        apply(
                call,
                found.stream()
                        .filter(log -> settings(log, queue).isEmpty())
                        .<QueueRequest>map(log -> new QueueRequest.Configure(log.id(), queue, settings, 0))
                        .toList());
        return found;
    }

    private void requireInAll(String name, String queue, List<LogInfo> all) throws ServiceException {
        long having =
                all.stream().filter(log -> settings(log, queue).isPresent()).count();
        if (having < all.size()) {
            throw having == 0
                    ? notFound(name, queue)
                    : ServiceException.rejected(new Result.Rejection(
                            Result.Reason.QUEUE_NOT_FOUND,
                            "only " + having + " of the " + all.size() + " partitions of '" + name
                                    + "' have the queue '" + queue
                                    + "', which you can name one by one; the topic has no such queue",
                            0,
                            0,
                            0));
        }
    }

    /** Returns the queue in each log that has it. May read index files. */
    public List<Status> describe(CallContext call, String name, String queue) throws ServiceException {
        ArgumentChecks.checkCursorName(queue);
        LogSeries series = topics.find(call, ServiceOperation.DESCRIBE, TopicName.of(name), Consistency.LINEARIZABLE);
        List<Status> found = statuses(lookup.logs(call, ServiceOperation.DESCRIBE, series), queue);
        if (found.isEmpty()) {
            throw notFound(name, queue);
        }
        return found;
    }

    private List<Status> statuses(List<LogInfo> all, String queue) {
        return all.stream().flatMap(log -> status(log, queue).stream()).toList();
    }

    /** Returns a queue as this node knows it, without a check of permissions. */
    public Optional<Status> status(LogInfo log, String queue) {
        long nowMs = replica.environment().millis();
        return replica.queues()
                .info(log.id(), queue, nowMs)
                .map(info -> new Status(
                        log.name(),
                        info,
                        replica.backlogs().from(log, info.offset()).ageMs(nowMs)));
    }

    /** Deletes a queue, unless it has locked jobs. Keeps the records and the dead letters. */
    public void delete(CallContext call, String name, String queue) throws ServiceException {
        boolean _ = calls.run(call, ServiceOperation.REMOVE_CURSOR, name, () -> {
            ArgumentChecks.checkCursorName(queue);
            LogSeries series = lookup.resolveAtLeader(call, TopicName.of(name));
            lookup.barrier(call, Consistency.LINEARIZABLE);
            List<LogInfo> found = lookup.logs(call, ServiceOperation.REMOVE_CURSOR, series).stream()
                    .filter(log -> settings(log, queue).isPresent())
                    .toList();
            if (found.isEmpty()) {
                throw notFound(name, queue);
            }
            String topic = names.topicOrLog(name);
            if (!queue.startsWith(ConsumerGroup.SHARE_PREFIX)
                    && replica.topics().areStored()
                    && names.partitions(topic) > found.size()
                    && !topic.equals(name)
                    && cursors.coversTopic(topic, queue)) {
                throw CursorOperations.partOfQueue(queue, topic, name);
            }
            cursors.removeAll(call, queue, found);
            return true;
        });
    }

    /**
     * Makes a queue deliver the records from an offset on, and some below it, as if they were new. Does not count as a request.
     *
     * @throws ServiceException if a job is locked
     */
    public void reset(CallContext call, LogInfo log, String queue, long nextOffset, OffsetRanges unfinished)
            throws ServiceException {
        call.authorize(ServiceOperation.SEEK_GROUP, log.name());
        apply(call, List.of(new QueueRequest.Reset(log.id(), queue, nextOffset, unfinished)));
    }

    /** Applies requests that succeed or fail one by one. */
    @ServiceInternal
    public void apply(CallContext call, List<QueueRequest> requests) throws ServiceException {
        for (List<QueueRequest> some : Lists.partition(requests, REQUESTS_AT_ONCE)) {
            List<CompletableFuture<?>> applied = new ArrayList<>();
            for (QueueRequest request : some) {
                applied.add(propose(request));
            }
            wait.forChange(call, CompletableFuture.allOf(applied.toArray(CompletableFuture<?>[]::new)));
        }
    }

    CompletableFuture<?> propose(QueueRequest request) throws ServiceException {
        leader.requireLeader();
        if (request.sizeBytes() > entryBytes) {
            throw ServiceException.tooLarge(
                    "the request takes " + request.sizeBytes() + " bytes; the limit of this cluster is " + entryBytes
                            + " (limits.entry-size): name fewer jobs at once");
        }
        return leader.useQueue(request);
    }

    static ServiceException notFound(String name, String queue) {
        return ServiceException.rejected(new Result.Rejection(
                Result.Reason.QUEUE_NOT_FOUND, "'" + name + "' has no queue '" + queue + "'", 0, 0, 0));
    }
}
