package io.walnut.node.service.cursor;

import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.append.ExpectedLogs;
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
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicNames;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Moves, removes and leases cursors. A {@code logId} of {@link Command#ANY_LOG} matches every log of the name. Thread-safe. */
public final class CursorOperations {
    private static final int MAX_OWNER_BYTES = 255;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final ExpectedLogs expected;
    private final ShareQueues shares;
    private final BoundedWait wait;
    private final CallRunner calls;
    private final TopicOperations topics;
    private final TopicNames names;
    private final int entryBytes;
    private volatile RemovalCheck removalCheck = (_, _) -> {};

    /** Throws if the cursors of a name must not be removed now. */
    public interface RemovalCheck {
        void check(CallContext call, String cursor) throws ServiceException;
    }

    public CursorOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            ShareQueues shares,
            BoundedWait wait,
            CallRunner calls,
            TopicOperations topics,
            TopicNames names,
            int entryBytes) {
        this.names = names;
        this.topics = topics;
        this.entryBytes = entryBytes;
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.expected = new ExpectedLogs(replica, lookup);
        this.shares = shares;
        this.wait = wait;
        this.calls = calls;
    }

    @ServiceInternal
    public void checkRemovalsWith(RemovalCheck check) {
        removalCheck = check;
    }

    /** Creates or moves a cursor, and returns its log. */
    public LogInfo commit(CallContext call, long logId, CursorUpdate update) throws ServiceException {
        return calls.run(call, ServiceOperation.MOVE_CURSOR, update.log(), () -> {
            LogInfo log = expected.find(call, update.log(), logId);
            lookup.requireReadable(call, log, update.offset());
            return move(call, log, update.toMove(log));
        });
    }

    /** Removes a cursor under the conditions of an update, whose offset is ignored. Returns the log, or partition 0 of a topic. */
    public LogInfo remove(CallContext call, long logId, CursorUpdate update) throws ServiceException {
        return calls.run(call, ServiceOperation.REMOVE_CURSOR, update.log(), () -> {
            if (logId == Command.ANY_LOG && !update.isConditional() && names.partitions(update.log()) > 0) {
                List<LogInfo> partitions = partitions(call, update.log());
                removeAll(call, update.cursor(), partitions);
                return partitions.getFirst();
            }
            LogInfo log = expected.find(call, update.log(), logId);
            refusePartOfQueue(update.cursor(), List.of(log));
            removalCheck.check(call, update.cursor());
            return move(call, log, update.toRemoval(log));
        });
    }

    /** Sets a cursor in each partition of a topic. */
    public void commit(CallContext call, String name, String cursor, OffsetSpec target) throws ServiceException {
        leader.requireLeader();
        LogSeries series = topics.find(call, ServiceOperation.MOVE_CURSOR, TopicName.of(name), Consistency.COMMITTED);
        moveAll(
                call,
                cursor,
                topics.offsets(call, ServiceOperation.MOVE_CURSOR, series, target, Consistency.COMMITTED));
    }

    /** Removes a cursor from each partition of a topic. */
    public void remove(CallContext call, String name, String cursor) throws ServiceException {
        boolean _ = calls.run(call, ServiceOperation.REMOVE_CURSOR, name, () -> {
            removeAll(call, cursor, partitions(call, name));
            return true;
        });
    }

    private List<LogInfo> partitions(CallContext call, String name) throws ServiceException {
        return lookup.logs(call, ServiceOperation.REMOVE_CURSOR, lookup.resolveAtLeader(call, TopicName.of(name)));
    }

    /** Sets a cursor in all partitions of a topic. Returns false, and does nothing, unless the updates ask for exactly that. */
    public boolean commitInTopic(CallContext call, String topic, List<CursorUpdate> updates) throws ServiceException {
        if (topic.isEmpty()
                || updates.isEmpty()
                || !IntStream.range(0, updates.size())
                        .allMatch(number -> updates.get(number).log().equals(topic + "/" + number)
                                && updates.get(number)
                                        .cursor()
                                        .equals(updates.getFirst().cursor())
                                && !updates.get(number).isConditional())) {
            return false;
        }
        return calls.run(call, ServiceOperation.MOVE_CURSOR, updates.getFirst().log(), () -> {
            List<LogOffset> targets = new ArrayList<>();
            for (CursorUpdate update : updates) {
                call.authorize(ServiceOperation.MOVE_CURSOR, update.log());
                ArgumentChecks.checkOffset(update.offset());
                targets.add(new LogOffset(expected.find(call, update.log(), update.logId()), update.offset()));
            }
            moveAll(call, updates.getFirst().cursor(), targets);
            return true;
        });
    }

    /** Returns the stored topic whose partitions are exactly these logs, in order, if the caller may make the cursor one of that topic. */
    @ServiceInternal
    public Optional<LogSeries> wholeTopic(CallContext call, String cursor, List<LogInfo> logs) {
        return logs.stream()
                .findFirst()
                .filter(first -> replica.topics().areStored() && Long.BYTES * (long) logs.size() <= entryBytes)
                .flatMap(first -> replica.topics().of(first.name()).filter(topic -> topic.id() == first.id()))
                .filter(topic -> topic.partitions() == logs.size()
                        && IntStream.range(0, logs.size())
                                .allMatch(number -> logs.get(number).name().equals(topic.partition(number))))
                .filter(topic -> topic.state().cursors().contains(cursor)
                        || topic.state().queues().containsKey(cursor)
                        || LogCatalog.coversLaterLogs(call, ServiceOperation.MOVE_CURSOR, topic))
                .map(topic -> new LogSeries(topic.name(), topic.id(), topic.partitions()));
    }

    /** Moves a cursor in all partitions with one command. An empty list of offsets removes the cursor. */
    @ServiceInternal
    public void moveInTopic(CallContext call, LogSeries topic, String cursor, List<Long> offsets, boolean resetsQueue)
            throws ServiceException {
        Result _ = wait.forChange(
                call, leader.apply(new Command.MoveTopicCursor(leader.nowMs(), topic, cursor, offsets, resetsQueue)));
    }

    @ServiceInternal
    public void moveAll(CallContext call, String cursor, List<LogOffset> targets) throws ServiceException {
        for (LogOffset target : targets) {
            lookup.requireReadable(call, target.log(), target.offset());
        }
        applyAll(call, ServiceOperation.MOVE_CURSOR, cursor, targets);
    }

    @ServiceInternal
    public void removeAll(CallContext call, String cursor, List<LogInfo> logs) throws ServiceException {
        refusePartOfQueue(cursor, logs);
        removalCheck.check(call, cursor);
        applyAll(
                call,
                ServiceOperation.DELETE_GROUP,
                cursor,
                logs.stream().map(log -> new LogOffset(log, Command.NO_CURSOR)).toList());
    }

    /**
     * Refuses to remove a topic's queue from only some partitions. There are two exceptions. A removal that includes partition 0 is
     * allowed, because the command line of release 0.4.0 removes a cursor one partition at a time. Queues of share groups are exempt,
     * because Kafka's coordinator may name single partitions.
     */
    private void refusePartOfQueue(String cursor, List<LogInfo> logs) throws ServiceException {
        if (cursor.startsWith(ConsumerGroup.SHARE_PREFIX)) {
            return;
        }
        Predicate<LogInfo> hasQueue =
                log -> replica.queues().settings(log.id(), cursor).isPresent();
        Set<String> removed = logs.stream().map(LogInfo::name).collect(Collectors.toSet());
        for (LogInfo log : logs) {
            String topic = hasQueue.test(log) ? names.topicOrLog(log.name()) : log.name();
            if (!topic.equals(log.name()) && !removed.contains(topic + "/0") && coversTopic(topic, cursor)) {
                throw partOfQueue(cursor, topic, log.name());
            }
        }
    }

    /**
     * Returns whether a queue covers a whole topic. If the state does not store topics yet, a queue in partition 0 counts, because a take
     * adds it to the other partitions.
     */
    @ServiceInternal
    public boolean coversTopic(String name, String queue) {
        return replica.topics()
                .find(name)
                .filter(topic -> replica.topics().areStored()
                        ? topic.state().queues().containsKey(queue)
                        : replica.queues().settings(topic.id(), queue).isPresent())
                .isPresent();
    }

    public static ServiceException partOfQueue(String queue, String topic, String log) {
        return ServiceException.refused("queue '" + queue + "' covers all partitions of topic '" + topic
                + "'; remove it from the topic instead of '" + log + "'");
    }

    /**
     * Moves or removes a cursor in all target logs. This is atomic for a stored topic. For other logs, it is atomic up to the number that a
     * {@code TopicScan} can read, unless {@code limits.entry-size} is very small.
     */
    private void applyAll(CallContext call, ServiceOperation onGroup, String cursor, List<LogOffset> targets)
            throws ServiceException {
        ArgumentChecks.checkCursorName(cursor);
        shares.authorize(call, onGroup, cursor);
        Optional<LogSeries> topic =
                wholeTopic(call, cursor, targets.stream().map(LogOffset::log).toList());
        if (topic.isPresent()) {
            moveInTopic(
                    call,
                    topic.get(),
                    cursor,
                    targets.stream()
                            .map(LogOffset::offset)
                            .filter(offset -> offset != Command.NO_CURSOR)
                            .toList(),
                    false);
            return;
        }
        int perEntry =
                Math.clamp(entryBytes / (CursorUpdate.MOVE_BYTES + cursor.length()), 1, TopicPosition.MAX_PARTITIONS);
        for (int done = 0; done < targets.size(); done += perEntry) {
            List<Command.CursorMove> moves = targets.subList(done, Math.min(targets.size(), done + perEntry)).stream()
                    .map(each -> new Command.CursorMove(
                            each.log().id(), cursor, Command.ANY_OFFSET, each.offset(), Command.NO_EPOCH))
                    .toList();
            try {
                Result _ =
                        wait.forChange(call, leader.apply(new Command.AtomicAppend(leader.nowMs(), List.of(), moves)));
            } catch (ServiceException e) {
                throw done > 0 ? e.afterPartialChange() : e;
            }
        }
    }

    private LogInfo move(CallContext call, LogInfo log, Command.CursorMove move) throws ServiceException {
        shares.authorize(
                call,
                move.offset() == Command.NO_CURSOR ? ServiceOperation.DELETE_GROUP : ServiceOperation.MOVE_CURSOR,
                move.cursor());
        boolean conditional = move.expectedOffset() != Command.ANY_OFFSET || move.leaseEpoch() != Command.NO_EPOCH;
        if (!conditional && !replica.supports(StateVersion.SETTINGS)) {
            return wait.forChange(
                    call, leader.change(new Command.CommitCursor(log.name(), log.id(), move.cursor(), move.offset())));
        }
        Result _ =
                wait.forChange(call, leader.apply(new Command.AtomicAppend(leader.nowMs(), List.of(), List.of(move))));
        return replica.find(log.name()).orElse(log);
    }

    /**
     * Acquires, renews or ends the lease of a cursor.
     *
     * @param durationMs 0 to end the lease
     * @param epoch the epoch of the lease to renew or end, or {@link Command#NO_EPOCH}
     */
    public Result.Leased lease(
            CallContext call, String name, long logId, String cursor, String owner, long durationMs, long epoch)
            throws ServiceException {
        return lease(call, name, logId, cursor, owner, durationMs, epoch, false);
    }

    /** Like the other overload. With {@code wholeTopic}, the other partitions get the cursor too, now and when they are added. */
    public Result.Leased lease(
            CallContext call,
            String name,
            long logId,
            String cursor,
            String owner,
            long durationMs,
            long epoch,
            boolean wholeTopic)
            throws ServiceException {
        return calls.run(call, ServiceOperation.LEASE_CURSOR, name, () -> {
            LogInfo log = lookup.atLeader(call, name, logId);
            int ownerBytes = owner.getBytes(StandardCharsets.UTF_8).length;
            if (ownerBytes == 0 || ownerBytes > MAX_OWNER_BYTES || durationMs < 0) {
                throw ServiceException.invalid("the owner has " + ownerBytes + " bytes, and the lease takes "
                        + Long.toUnsignedString(durationMs) + " ms; expected 1 to " + MAX_OWNER_BYTES
                        + " bytes and at most " + Long.MAX_VALUE + " ms");
            }
            long nowMs = leader.nowMs();
            ArgumentChecks.checkCursorName(cursor);
            shares.authorize(call, ServiceOperation.LEASE_CURSOR, cursor);
            ArgumentChecks.checkLeaseEpoch(epoch);
            if (wholeTopic && mayExtendToTopic(call, log, cursor)) {
                try {
                    Command forTopic = new Command.Lease(nowMs, log.id(), cursor, owner, durationMs, epoch, true);
                    return (Result.Leased) wait.forChange(call, leader.apply(forTopic));
                } catch (ServiceException e) {
                    if (e.code() != ServiceException.Code.HEAP_FULL) { // a full heap must not stop a running worker
                        throw e;
                    }
                }
            }
            Command lease = new Command.Lease(nowMs, log.id(), cursor, owner, durationMs, epoch);
            return (Result.Leased) wait.forChange(call, leader.apply(lease));
        });
    }

    private boolean mayExtendToTopic(CallContext call, LogInfo log, String cursor) {
        return replica.supports(StateVersion.TOPIC_LEASES)
                && replica.topics()
                        .of(log.name())
                        .filter(topic -> !topic.state().cursors().contains(cursor)
                                && LogCatalog.coversLaterLogs(call, ServiceOperation.LEASE_CURSOR, topic)
                                && IntStream.range(0, topic.partitions())
                                        .allMatch(number ->
                                                call.may(ServiceOperation.LEASE_CURSOR, topic.partition(number))))
                        .isPresent();
    }
}
