package io.walnut.node.service;

import static io.walnut.node.service.append.LetterLogs.ROSTER_PREFIX;

import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.change.DeleteOperations;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.coordinator.KafkaGroups;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.cursor.CursorOperations;
import io.walnut.node.service.cursor.UnseenMoves;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.text.Printable;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.Backlogs;
import io.walnut.wal.logs.state.CursorState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lists, describes, moves and deletes consumer groups of all kinds. Unless it is Kafka's, a group is the cursors of one name in all logs.
 * Finding them takes time linear in the number of logs with cursors or settings. Thread-safe.
 */
public final class GroupOperations {
    public static final int MAX_LISTED = 200;

    private static final Comparator<LogInfo> BY_PARTITION = Comparator.comparing(
                    (LogInfo log) -> LogName.partitionNumber(log.name()) < 0 ? log.name() : LogName.parent(log.name()))
            .thenComparingLong(log -> LogName.partitionNumber(log.name()));

    private final LogReplica replica;
    private final LogLeader leader;
    private final LogLookup lookup;
    private final ShareQueues shares;
    private final LogCatalog catalog;
    private final TopicOperations topics;
    private final CursorOperations cursors;
    private final QueueOperations queues;
    private final DeleteOperations deletes;
    private volatile @Nullable KafkaGroups kafka;

    /** A part of a listing. {@code nextAfter} is the value of {@code after} for the next page, or empty. */
    public record Listed(List<ConsumerGroup> groups, String nextAfter) {}

    /** A move in one log. {@code from} is empty if the group had no position there. */
    public record Move(String log, OptionalLong from, long to, long lag) {}

    GroupOperations(
            LogReplica replica,
            LogLeader leader,
            LogLookup lookup,
            ShareQueues shares,
            LogCatalog catalog,
            TopicOperations topics,
            CursorOperations cursors,
            QueueOperations queues,
            DeleteOperations deletes) {
        this.deletes = deletes;
        this.queues = queues;
        this.replica = replica;
        this.leader = leader;
        this.lookup = lookup;
        this.shares = shares;
        this.catalog = catalog;
        this.topics = topics;
        this.cursors = cursors;
    }

    public void include(KafkaGroups groups) {
        kafka = groups;
        shares.include(groups);
        deletes.include(groups);
        cursors.checkRemovalsWith((call, cursor) -> requireNoShareMembers(call, ServiceOperation.DELETE_GROUP, cursor));
    }

    /** Lists the groups whose names come after {@code after}, sorted by name. */
    public Listed list(CallContext call, String after) throws ServiceException {
        admit(call);
        NavigableSet<String> names = new TreeSet<>();
        Consumer<String> add = name -> {
            if (name.compareTo(after) > 0 && names.add(name) && names.size() > MAX_LISTED + 1) {
                names.pollLast();
            }
        };
        forEachCursor(
                call,
                (log, cursor, _) -> add.accept(isRoster(log) ? log.name().substring(ROSTER_PREFIX.length()) : cursor));
        KafkaGroups coordinator = kafka;
        if (coordinator != null) {
            coordinator.list(call).keySet().forEach(group -> add.accept(ConsumerGroup.KAFKA_PREFIX + group));
        }
        boolean more = names.size() > MAX_LISTED;
        if (more) {
            names.pollLast();
        }
        return new Listed(find(call, names), more ? names.last() : "");
    }

    public ConsumerGroup describe(CallContext call, String name) throws ServiceException {
        admit(call);
        return require(call, name);
    }

    /** Returns what a caller must know, beyond the description of a group, before it uses the group's letters in a log. */
    public UnseenMoves unseenMoves(CallContext call, String group, String letters) throws ServiceException {
        call.authorize(ServiceOperation.MOVE_CURSOR, letters);
        admit(call);
        return UnseenMoves.find(replica, group, letters, log -> call.may(ServiceOperation.DESCRIBE, log));
    }

    private void admit(CallContext call) throws ServiceException {
        call.authorize(ServiceOperation.LIST, "");
        catalog.admit(call);
        leader.requireLeader();
        catalog.barrier(call);
    }

    private ConsumerGroup require(CallContext call, String name) throws ServiceException {
        return find(call, Set.of(name)).stream()
                .findFirst()
                .orElseThrow(() -> ServiceException.of(
                        Code.LOG_NOT_FOUND,
                        "there is no group '" + Printable.of(name) + "'; 'walnut group ls' lists the groups"));
    }

    private List<ConsumerGroup> find(CallContext call, Set<String> names) throws ServiceException {
        Map<String, Map<LogInfo, CursorState>> byName = new HashMap<>();
        forEachCursor(call, (log, cursor, state) -> {
            if (names.contains(cursor) && !isRoster(log)) {
                byName.computeIfAbsent(cursor, _ -> new TreeMap<>(BY_PARTITION)).put(log, state);
            }
        });
        List<ConsumerGroup> groups = new ArrayList<>();
        KafkaGroups coordinator = kafka;
        for (String name : names) {
            Optional<KafkaGroups.State> state = coordinator != null && name.startsWith(ConsumerGroup.KAFKA_PREFIX)
                    ? coordinator.describe(call, kafkaName(name))
                    : Optional.empty();
            ConsumerGroup group = state.isPresent()
                    ? fromKafka(name, state.get())
                    : withShareMembers(call, fromCursors(call, name, byName.getOrDefault(name, Map.of())));
            if (state.isPresent()
                    || !group.positions().isEmpty()
                    || !group.members().isEmpty()) {
                groups.add(group);
            }
        }
        return groups;
    }

    private interface CursorVisitor {
        void visit(LogInfo log, String cursor, CursorState state);
    }

    /** Leaves out the copies of Kafka's offsets if the coordinator has the originals. */
    private void forEachCursor(CallContext call, CursorVisitor visitor) {
        Backlogs backlogs = replica.backlogs();
        backlogs.logsWithCursors()
                .forEach(logId -> backlogs.log(logId)
                        .filter(log -> call.may(ServiceOperation.DESCRIBE, log.name()))
                        .ifPresent(log -> backlogs.cursors(logId).forEach((cursor, state) -> {
                            if (kafka == null || !cursor.startsWith(ConsumerGroup.KAFKA_PREFIX)) {
                                visitor.visit(log, cursor, state);
                            }
                        })));
    }

    /** Returns whether the cursors of a log stand for workers, and not for consumers of its records. */
    public static boolean isRoster(LogInfo log) {
        return log.name().startsWith(ROSTER_PREFIX) && log.endOffset() == 0;
    }

    private Optional<LogInfo> roster(CallContext call, String group) {
        return replica.find(ROSTER_PREFIX + group)
                .filter(log -> isRoster(log) && call.may(ServiceOperation.DESCRIBE, log.name()));
    }

    private ConsumerGroup fromCursors(CallContext call, String name, Map<LogInfo, CursorState> states)
            throws ServiceException {
        long nowMs = leader.nowMs();
        Optional<LogInfo> roster = roster(call, name);
        Map<String, Boolean> alive = new TreeMap<>();
        roster.ifPresent(log ->
                replica.cursors(log.name()).forEach((worker, state) -> alive.put(worker, state.isLeased(nowMs))));
        List<ConsumerGroup.Position> positions = new ArrayList<>();
        states.forEach((log, state) -> {
            if (!state.owner().isEmpty()) {
                alive.merge(state.owner(), state.isLeased(nowMs), Boolean::logicalOr);
            }
            positions.add(queues.status(log, name)
                    .map(queue -> position(log, name, queue))
                    .orElseGet(() -> position(log, name, state, state.isLeased(nowMs) ? state.owner() : "")));
        });
        ConsumerGroup.Kind kind = name.startsWith(ConsumerGroup.KAFKA_PREFIX)
                ? ConsumerGroup.Kind.KAFKA
                : positions.stream().anyMatch(position -> position.queue() != null)
                        ? ConsumerGroup.Kind.QUEUE
                        : roster.isPresent() ? ConsumerGroup.Kind.WORKER : ConsumerGroup.Kind.CURSOR;
        return new ConsumerGroup(
                name,
                kind,
                alive.entrySet().stream()
                        .map(member -> new ConsumerGroup.Member(member.getKey(), member.getValue(), ""))
                        .toList(),
                positions);
    }

    private ConsumerGroup withShareMembers(CallContext call, ConsumerGroup group) throws ServiceException {
        String name = group.name();
        return name.startsWith(ConsumerGroup.SHARE_PREFIX)
                        && group.kind() == ConsumerGroup.Kind.QUEUE
                        && call.may(ServiceOperation.DESCRIBE, shares.resource(call, name))
                ? new ConsumerGroup(name, group.kind(), shares.members(call, name), group.positions())
                : group;
    }

    /** The next fetch of a member would create a removed queue again, without its dead-letter log. */
    private void requireNoShareMembers(CallContext call, ServiceOperation operation, String cursor)
            throws ServiceException {
        if (cursor.startsWith(ConsumerGroup.SHARE_PREFIX)) {
            shares.authorize(call, operation, cursor);
            requireNoMembers(cursor, shares.members(call, cursor).size());
        }
    }

    private static void requireNoMembers(String group, long alive) throws ServiceException {
        if (alive > 0) {
            throw ServiceException.refused(
                    "group '" + Printable.of(group) + "' has " + alive
                            + " live members, which would keep their positions; stop them first. A member that was killed counts until its lease or session ends");
        }
    }

    private ConsumerGroup fromKafka(String name, KafkaGroups.State state) {
        return new ConsumerGroup(
                name,
                ConsumerGroup.Kind.KAFKA,
                state.members(),
                state.offsets().keySet().stream()
                        .flatMap(log -> replica.find(log).stream())
                        .sorted(BY_PARTITION)
                        .map(log -> position(
                                log,
                                name,
                                CursorState.at(state.offsets().getOrDefault(log.name(), 0L)),
                                state.owners().getOrDefault(log.name(), "")))
                        .toList());
    }

    private ConsumerGroup.Position position(LogInfo log, String name, CursorState cursor, String member) {
        Backlogs.Unread unread = replica.backlogs().of(log, cursor);
        return new ConsumerGroup.Position(
                log.name(),
                catalog.names().topicOrLog(log.name()),
                cursor.offset(),
                log.endOffset(),
                unread.records(),
                unread.ageMs(replica.environment().millis()),
                member,
                null,
                unread.records(),
                cursor.redeliveries().offsets(),
                replica.backlogs().rereads(log.id(), name));
    }

    private ConsumerGroup.Position position(LogInfo log, String name, QueueOperations.Status status) {
        return new ConsumerGroup.Position(
                log.name(),
                catalog.names().topicOrLog(log.name()),
                status.queue().offset(),
                log.endOffset(),
                status.queue().depth(),
                status.oldestMs(),
                "",
                status.queue(),
                replica.backlogs()
                        .dueJobs(
                                log, name, status.queue(), replica.environment().millis())
                        .records(),
                0,
                replica.backlogs().rereads(log.id(), name));
    }

    /** A Kafka group has no offset in a partition that it has not read yet, but would read it from wherever its client chooses. */
    private List<String> scopes(ConsumerGroup group, OffsetSpec target) {
        boolean topics = group.kind() == ConsumerGroup.Kind.KAFKA && !(target instanceof OffsetSpec.Exact);
        return group.positions().stream()
                .map(ConsumerGroup.Position::log)
                .map(log -> replica.topics()
                        .of(log)
                        .filter(topic -> topics && topic.state().declared())
                        .map(KnownTopic::name)
                        .orElse(log))
                .distinct()
                .toList();
    }

    /**
     * Moves a group that has no live members.
     *
     * @param only a log or topic, which the group need not have read before; empty for all of the group's logs
     * @param dryRun only returns the moves, even if the group has live members
     */
    public List<Move> seek(CallContext call, String name, String only, OffsetSpec target, boolean dryRun)
            throws ServiceException {
        admit(call);
        ConsumerGroup group = require(call, name);

        // Even a dry run needs the permission to read, because the offset for a time reveals as much as a read.
        ServiceOperation needed = dryRun ? ServiceOperation.READ : ServiceOperation.SEEK_GROUP;
        List<LogOffset> targets = new ArrayList<>();
        if (only.isEmpty()) {
            if (target instanceof OffsetSpec.Exact && group.positions().size() > 1) {
                throw ServiceException.invalid("an offset belongs to one log, but group '" + Printable.of(name)
                        + "' reads " + group.positions().size() + " logs; name one of them, as with --log");
            }
            for (String read : scopes(group, target)) {
                LogSeries log = lookup.resolve(call, TopicName.of(read), Consistency.LOCAL);
                targets.addAll(topics.offsets(call, needed, log, target, Consistency.LOCAL));
            }
        } else {
            call.authorize(needed, only);
            var scope = new TopicName(only, group.kind() == ConsumerGroup.Kind.KAFKA, Command.ANY_LOG);
            targets.addAll(topics.offsets(
                    call, needed, lookup.resolve(call, scope, Consistency.LOCAL), target, Consistency.LOCAL));
        }
        Map<String, Long> before = new HashMap<>();
        group.positions().forEach(position -> before.put(position.log(), position.offset()));
        List<Move> moves = new ArrayList<>();
        for (LogOffset each : targets) {
            LogLookup.checkWithin(each.log(), each.offset());
            lookup.requireReadable(call, each.log(), each.offset());
            Long from = before.get(each.log().name());
            moves.add(new Move(
                    each.log().name(),
                    from == null ? OptionalLong.empty() : OptionalLong.of(from),
                    each.offset(),
                    replica.recordsFrom(each.log(), each.offset())));
        }
        if (!dryRun) {
            change(call, ServiceOperation.SEEK_GROUP, group, () -> {
                if (group.kind() == ConsumerGroup.Kind.KAFKA) {
                    coordinator()
                            .commit(
                                    call,
                                    kafkaName(group.name()),
                                    moves.stream().collect(Collectors.toMap(Move::log, Move::to)));
                } else {
                    moveCursorsAndQueues(call, group, targets);
                }
            });
        }
        return moves;
    }

    private void moveCursorsAndQueues(CallContext call, ConsumerGroup group, List<LogOffset> targets)
            throws ServiceException {
        shares.authorize(call, ServiceOperation.SEEK_GROUP, group.name());
        Optional<LogSeries> topic = cursors.wholeTopic(
                call, group.name(), targets.stream().map(LogOffset::log).toList());
        List<LogOffset> plain = new ArrayList<>();
        List<QueueRequest> resets = new ArrayList<>();
        for (LogOffset each : targets) {
            Optional<QueueOperations.Status> status = queues.status(each.log(), group.name());
            if (status.isEmpty()) {
                plain.add(each);
            } else if (status.get().queue().locked() == 0) {
                resets.add(new QueueRequest.Reset(each.log().id(), group.name(), each.offset(), OffsetRanges.NONE));
            } else {
                throw ServiceException.refused("queue '" + group.name() + "' has locked jobs in log '"
                        + each.log().name() + "'; stop its consumers, and wait until their locks have expired");
            }
        }
        if (topic.isPresent()) {
            cursors.moveInTopic(
                    call,
                    topic.get(),
                    group.name(),
                    targets.stream().map(LogOffset::offset).toList(),
                    true);
            return;
        }
        queues.apply(call, resets);
        cursors.moveAll(call, group.name(), plain);
    }

    /** Deletes the positions of a group that has no live members. */
    public void delete(CallContext call, String name) throws ServiceException {
        admit(call);
        ConsumerGroup group = require(call, name);

        change(call, ServiceOperation.REMOVE_CURSOR, group, () -> {
            if (group.kind() == ConsumerGroup.Kind.KAFKA) {
                coordinator().delete(call, kafkaName(group.name()));
                return;
            }
            List<LogInfo> logs = group.positions().stream()
                    .flatMap(position -> replica.find(position.log()).stream())
                    .toList();
            List<LogInfo> roster = roster(call, group.name()).stream().toList();
            for (LogInfo log : Stream.concat(logs.stream(), roster.stream()).toList()) {
                call.authorize(ServiceOperation.REMOVE_CURSOR, log.name());
            }
            cursors.removeAll(call, group.name(), logs);
            for (LogInfo log : roster) {
                for (String worker : replica.cursors(log.name()).keySet()) {
                    cursors.removeAll(call, worker, roster);
                }
            }
        });
    }

    private interface Change {
        void run() throws ServiceException;
    }

    private void change(CallContext call, ServiceOperation operation, ConsumerGroup group, Change change)
            throws ServiceException {
        requireNoMembers(group.name(), group.aliveMembers());
        try {
            // The description lacks the members that the caller may not see.
            boolean removes = operation == ServiceOperation.REMOVE_CURSOR;
            requireNoShareMembers(call, removes ? ServiceOperation.DELETE_GROUP : operation, group.name());
            change.run();
        } catch (ServiceException e) {
            call.audit(operation, group.name(), e.code());
            throw e;
        }
        call.audit(operation, group.name(), null);
    }

    private KafkaGroups coordinator() throws ServiceException {
        KafkaGroups coordinator = kafka;
        if (coordinator == null) {
            throw ServiceException.refused(
                    "the leader has no Kafka port, so it cannot change a Kafka group; set kafka.port on every member");
        }
        return coordinator;
    }

    private static String kafkaName(String group) {
        return group.substring(ConsumerGroup.KAFKA_PREFIX.length());
    }

    /** Returns the names of Kafka's groups by the names of their cursors, which cannot have all characters. Empty on a follower. */
    public Map<String, String> kafkaNames(CallContext call) {
        Map<String, String> names = new HashMap<>();
        KafkaGroups coordinator = kafka;
        if (coordinator != null) {
            membersOfKafka(call, coordinator)
                    .keySet()
                    .forEach(group -> names.put(coordinator.cursorName(group), ConsumerGroup.KAFKA_PREFIX + group));
        }
        return names;
    }

    /** Returns the name of the cursors of a group. */
    public String cursorName(String group) {
        KafkaGroups coordinator = kafka;
        return coordinator != null && group.startsWith(ConsumerGroup.KAFKA_PREFIX)
                ? coordinator.cursorName(kafkaName(group))
                : group;
    }

    private Map<String, Boolean> membersOfKafka(CallContext call, KafkaGroups coordinator) {
        try {
            leader.requireLeader();
            return coordinator.list(call.withTimeout(Duration.ofSeconds(1)));
        } catch (ServiceException e) {
            return Map.of();
        }
    }

    /**
     * Returns, for the name of each group, whether it has a live member, as far as this node knows without a long wait. The result omits
     * cursors that programs move themselves. On a follower, it also omits Kafka groups.
     */
    public Map<String, Boolean> activity(CallContext call, Set<String> names) {
        Map<String, Boolean> active = new HashMap<>();
        long nowMs = bestKnownTime();
        for (String name : names) {
            roster(call, name)
                    .ifPresent(log -> active.put(
                            name,
                            replica.cursors(log.name()).values().stream().anyMatch(state -> state.isLeased(nowMs))));
        }
        KafkaGroups coordinator = kafka;
        if (coordinator != null && names.stream().anyMatch(name -> name.startsWith(ConsumerGroup.KAFKA_PREFIX))) {
            membersOfKafka(call, coordinator)
                    .forEach((group, hasMembers) -> active.put(ConsumerGroup.KAFKA_PREFIX + group, hasMembers));
        }
        return active;
    }

    /** Only the leader knows the time of the cluster. */
    private long bestKnownTime() {
        try {
            leader.requireLeader();
            return leader.nowMs();
        } catch (ServiceException e) {
            return replica.environment().millis();
        }
    }
}
