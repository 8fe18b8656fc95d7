package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import io.walnut.node.keys.KeyPartitions;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** What belongs to a topic as a whole, from version 5 of the state on. See docs/develop/partitions.md. */
public final class ModelTopics {
    private final Model model;

    /** By the id of partition 0. */
    private final Map<ModelLog, Topic> topics = new LinkedHashMap<>();

    /** The records that are appended through a topic's name, in a way that keeps the order of their keys. */
    public final Set<WrittenRecord> ordered = new HashSet<>();

    private final List<Growth> growths = new ArrayList<>();

    /** An entry that has added partitions to a topic, and all its partitions after that. */
    private record Growth(long index, List<ModelLog> partitions) {}

    private static final class Topic {
        boolean declared;

        /** The last entry with which {@code log declare} has changed it. */
        long declaredIndex = -1;

        boolean wasUndeclared;

        long epoch;
        final Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        final Set<String> cursors = new TreeSet<>();
        final Map<String, QueueSettings> queues = new TreeMap<>();

        void remove(String cursor) {
            cursors.remove(cursor);
            queues.remove(cursor);
        }
    }

    ModelTopics(Model model) {
        this.model = model;
    }

    public boolean areStored() {
        return model.version() >= StateVersion.STORED_TOPICS;
    }

    /** Returns the last entry with which a topic has become numbered logs or a topic again, or -1. */
    public long redeclaredIndex(ModelLog log) {
        return of(log).filter(topic -> topic.wasUndeclared).isPresent() ? declaredIndex(log) : -1;
    }

    /** Like {@link #redeclaredIndex}, but also for logs that were created one by one, and have become a topic for the first time. */
    public long declaredIndex(ModelLog log) {
        return of(log).map(topic -> topic.declaredIndex).orElse(-1L);
    }

    /** False before topics are stored. */
    public boolean isDeclared(ModelLog log) {
        return of(log).filter(topic -> topic.declared).isPresent();
    }

    /** Returns the epoch that a log's topic was given by its name. */
    public long epoch(ModelLog log) {
        return of(log).map(topic -> topic.epoch).orElse(0L);
    }

    public boolean hasQueue(ModelLog log, String queue) {
        return of(log).filter(topic -> topic.queues.containsKey(queue)).isPresent();
    }

    private static String parent(String log) {
        return log.replaceFirst("/\\d+$", "");
    }

    private List<ModelLog> numbered(String name) {
        return IntStream.iterate(0, number -> number + 1)
                .mapToObj(number -> model.find(name + "/" + number))
                .takeWhile(Optional::isPresent)
                .map(Optional::orElseThrow)
                .toList();
    }

    /** Returns all partitions of the topic of a log, or none. */
    public List<ModelLog> partitionsWith(ModelLog log) {
        List<ModelLog> all = numbered(parent(log.name));
        return all.contains(log) ? all : List.of();
    }

    private Optional<Topic> of(ModelLog log) {
        return partitionsWith(log).stream().findFirst().filter(_ -> areStored()).map(this::entry);
    }

    private Topic entry(ModelLog first) {
        return topics.computeIfAbsent(first, _ -> new Topic());
    }

    /**
     * The manual leaves the guess to the leader, with two exceptions: logs that were created as a topic in version 4, and a queue that exists
     * in all partitions.
     */
    void switched(Set<ModelLog> createdAsTopics) {
        for (ModelLog first : model.logs()) {
            if (first.name.endsWith("/0")) {
                List<ModelLog> partitions = partitionsWith(first);
                TopicState guess = model.replica
                        .topics()
                        .find(parent(first.name))
                        .orElseThrow()
                        .state();
                check(
                        guess.declared() || !createdAsTopics.contains(first),
                        "the switch stores each topic",
                        () -> first.name);
                declare(first, guess.declared());
                for (String queue : model.queues.of(first)) {
                    if (guess.queues().containsKey(queue) || allHave(partitions, queue)) {
                        entry(first).queues.put(queue, model.queues.settings(first, queue));
                    }
                }
                partitions.forEach(log -> addCursors(entry(first), log));
            }
        }
    }

    void declareByHand(ModelLog first, boolean declared) {
        Topic topic = entry(first);
        if (topic.declared != declared) {
            adoptQueues(first);
            topic.declaredIndex = model.index();
            topic.wasUndeclared |= !declared;
            declare(first, declared);
        }
    }

    void declare(ModelLog first, boolean declared) {
        Topic topic = entry(first);
        if (topic.declared != declared) {
            topic.declared = declared;
            topic.epoch = 0;
            topic.settings.clear();
            topic.settings.putAll(first.settings);
        }
    }

    /** Returns the grounds for refusing to create a log on its own. */
    Grounds creation(String name, Map<Setting, Long> asked) {
        List<ModelLog> before = numbered(parent(name));
        boolean declared = !parent(name).equals(name)
                && !before.isEmpty()
                && isDeclared(before.getFirst())
                && model.find(name).isEmpty();
        boolean next = name.equals(parent(name) + "/" + before.size());
        return new Grounds()
                .must(declared && !next, Result.Reason.TOPIC_CONFLICT)
                .must(declared && next && mustRefuseLogsBehindGap(before), Result.Reason.TOPIC_CONFLICT)
                .may(declared && next && mayRefuseLogsBehindGap(before), Result.Reason.TOPIC_CONFLICT)
                .must(
                        declared && next && LogRules.conflict(withOwn(inherited(before), asked)),
                        Result.Reason.SETTINGS_CONFLICT);
    }

    /**
     * partitions.md: a compacted or indexed topic refuses a log behind a gap "if it or the topic has ever lost records", and if the topic "was
     * compacted or indexed before state 6".
     */
    public boolean mayRefuseLogsBehindGap(List<ModelLog> partitions) {
        boolean isOld = model.versionAt(partitions.getFirst().createdIndex) < StateVersion.KEY_VERSIONS;
        return withRecordsBehindGap(partitions)
                .anyMatch(log -> isOld || hasRemovedRecords(partitions) || log.mayHaveLostRecords());
    }

    private boolean mustRefuseLogsBehindGap(List<ModelLog> partitions) {
        return withRecordsBehindGap(partitions)
                .anyMatch(log -> partitions.stream()
                        .anyMatch(partition -> partition.start > 0 || (partition.end > 0 && log.start > 0)));
    }

    private Stream<ModelLog> withRecordsBehindGap(List<ModelLog> partitions) {
        String prefix = parent(partitions.getFirst().name) + "/";
        return Stream.iterate(partitions.size() + 1, number -> number + 1)
                .map(number -> model.find(prefix + number))
                .takeWhile(Optional::isPresent)
                .map(Optional::orElseThrow)
                .filter(log -> log.start < log.end && guardsKeys(partitions.getFirst()));
    }

    /** Returns whether a log with this name would be a partition of a topic that can refuse its records. */
    boolean guardsKeysAt(String name) {
        return model.find(parent(name) + "/0").filter(this::guardsKeys).isPresent();
    }

    private boolean guardsKeys(ModelLog first) {
        return model.version() >= StateVersion.KEY_VERSIONS && isDeclared(first) && first.findsKeys();
    }

    private boolean hasRemovedRecords(List<ModelLog> partitions) {
        String prefix = parent(partitions.getFirst().name) + "/";
        return partitions.stream().anyMatch(ModelLog::mayHaveLostRecords)
                || model.allLogs().stream()
                        .anyMatch(log -> log.end > 0
                                && log.deletions()
                                        .anyMatch(index -> log.nameAt(index).startsWith(prefix)));
    }

    public boolean isOutsideItsKeysPartition(ModelRecord record) {
        int partitions = partitionsWith(record.log).size();
        return partitions > 1 && !isInItsKeysPartition(record, partitions);
    }

    private static boolean isInItsKeysPartition(ModelRecord record, int partitions) {
        return record.log.name.endsWith(
                "/" + KeyPartitions.home(StandardCharsets.UTF_8.encode(record.payload.key()), partitions));
    }

    Grounds deletion(ModelLog log) {
        return new Grounds()
                .must(isDeclared(log) && !log.equals(partitionsWith(log).getLast()), Result.Reason.TOPIC_CONFLICT);
    }

    /** Returns the settings of a partition that is added to these. */
    Map<Setting, Long> inherited(List<ModelLog> partitions) {
        ModelLog first = partitions.getFirst();
        return Stream.of(Setting.values())
                .collect(Collectors.toMap(
                        setting -> setting,
                        setting -> !isDeclared(first)
                                        || partitions.stream()
                                                .allMatch(log -> log.setting(setting) == first.setting(setting))
                                ? first.setting(setting)
                                : entry(first).settings.getOrDefault(setting, 0L)));
    }

    private static Map<Setting, Long> withOwn(Map<Setting, Long> inherited, Map<Setting, Long> asked) {
        Map<Setting, Long> settings = new HashMap<>(inherited);
        asked.forEach((setting, value) -> settings.put(setting, value == 0 ? inherited.get(setting) : value));
        return settings;
    }

    /** For a log that was created on its own. The logs with the following numbers may join the topic together with it. */
    void created(ModelLog log) {
        List<ModelLog> all = areStored() ? partitionsWith(log) : List.of();
        int number = all.indexOf(log);
        if (number > 0) {
            Topic topic = entry(all.getFirst());
            if (topic.declared) {
                log.settings.putAll(withOwn(inherited(all.subList(0, number)), log.settings));
                log.writerEpoch = lowestEpoch(all.subList(0, number));
                noteGrowth(all);
            }
            for (ModelLog joined : all.subList(number, all.size())) {
                raise(joined, topic.epoch);
                if (topic.declared && model.version() >= StateVersion.JOINING_EPOCHS) {
                    raise(joined, log.writerEpoch);
                }
                addCursors(topic, joined);
            }
        }
    }

    /**
     * Like {@link #created}, but the log keeps its own settings. If other logs follow a partition 0, they are numbered logs. They get its
     * topic's epoch, cursors and queues if it has kept its name.
     */
    void undeleted(ModelLog log) {
        List<ModelLog> all = partitionsWith(log);
        int number = all.indexOf(log);
        if (number > 0 && isDeclared(log)) {
            noteGrowth(all);
        }
        if (number == 0 && all.size() > 1) {
            Topic old = topics.remove(log);
            if (old != null
                    && model.version() >= StateVersion.KEPT_TOPIC_CURSORS
                    && !log.renames().contains(model.index())) {
                entry(log).epoch = Math.min(old.epoch, lowestEpoch(all));
                entry(log).cursors.addAll(old.cursors);
                entry(log).queues.putAll(old.queues);
            }
        }
        for (ModelLog joined : number < 0 ? all : all.subList(number, all.size())) {
            boolean inherits = number > 0 && isDeclared(log) && model.version() >= StateVersion.JOINING_EPOCHS;
            raise(joined, inherits ? lowestEpoch(all.subList(0, number)) : entry(all.getFirst()).epoch);
            addCursors(entry(all.getFirst()), joined);
        }
        // partitions.md: "its queues follow a pause of the topic, and get its `--keep-unfinished`."
        if (number > 0 && isDeclared(log) && model.version() >= StateVersion.KEPT_TOPIC_CURSORS) {
            entry(all.getFirst()).queues.forEach((queue, ofTopic) -> {
                QueueSettings own = model.queues.settings(log, queue);
                if (own.paused() != ofTopic.paused() || (ofTopic.keepsUnfinished() && !own.keepsUnfinished())) {
                    model.queues.configure(new QueueRequest.Configure(log.id, queue, own.withControlsOf(ofTopic), 0));
                }
            });
        }
    }

    void grown(List<ModelLog> before, ModelLog added) {
        if (areStored()) {
            added.writerEpoch = lowestEpoch(before);
            addCursors(entry(before.getFirst()), added);
            noteGrowth(partitionsWith(added));
        }
    }

    private void noteGrowth(List<ModelLog> partitions) {
        if (model.version() >= StateVersion.BOUNDARIES) {
            growths.add(new Growth(model.index(), partitions));
        }
    }

    /** Returns whether the topic of two records has grown between their appends, so that a consumer must get them in this order. */
    public boolean grewBetween(ModelRecord older, ModelRecord newer) {
        return growths.stream()
                .anyMatch(growth -> older.appendedIndex < growth.index
                        && growth.index < newer.appendedIndex
                        && growth.partitions.contains(older.log)
                        && growth.partitions.contains(newer.log));
    }

    /**
     * Returns whether a consumer must get two records of a topic in this order because of their key. partitions.md: "An append through the
     * topic's name keeps its order even if its producer has not noticed the growth yet."
     */
    public boolean keepsOrderOfKey(ModelRecord older, ModelRecord newer) {
        return older.appendedIndex < newer.appendedIndex
                && older.payload.key() != null
                && older.payload.key().equals(newer.payload.key())
                && Stream.of(older, newer).allMatch(record -> ordered.contains(record.payload) && !record.redundant)
                && Stream.of(older, newer).noneMatch(this::isDeliveredCopy)
                && isDeclared(older.log)
                && declaredIndex(older.log) < older.appendedIndex;
    }

    /**
     * The copy of a delete is delivered if a writer has put a value into another partition. partitions.md: "If producers disagree on the
     * partition of a key, the last record of it that you read may not be its newest." Bug: outdated-append-gets-no-boundaries.
     */
    private boolean isDeliveredCopy(ModelRecord record) {
        long size = model.allLogs().stream()
                .filter(log -> log.existsAt(record.appendedIndex)
                        && parent(log.nameAt(record.appendedIndex))
                                .equals(parent(record.log.nameAt(record.appendedIndex))))
                .count();
        return record.payload.value() == null
                && !isInItsKeysPartition(record, (int) size)
                && partitionsWith(record.log).stream()
                        .filter(other -> !other.equals(record.log))
                        .flatMap(other -> other.records.values().stream())
                        .anyMatch(copy -> copy.appendedIndex == record.appendedIndex
                                && copy.payload.equals(record.payload)
                                && !copy.redundant);
    }

    private static long lowestEpoch(List<ModelLog> partitions) {
        return partitions.stream().mapToLong(log -> log.writerEpoch).min().orElseThrow();
    }

    /**
     * upgrades.md: before version 6, "the topic loses the cursors and queues for which that log has no room, and each queue whose name is
     * leased". Bug: joining-log-drops-a-queue.
     */
    private void addCursors(Topic topic, ModelLog log) {
        Set<String> found = model.replica.logs().cursors(log.name).keySet();
        if (log.createdIndex < model.index() && model.version() < StateVersion.KEPT_TOPIC_CURSORS) {
            boolean full = found.size() == model.limits.maxCursors;
            topic.cursors.removeIf(cursor -> full && !found.contains(cursor));
            topic.queues
                    .keySet()
                    .removeIf(queue -> (full || found.contains(queue))
                            && model.replica.queues().settings(log.id, queue).isEmpty());
        }
        topic.cursors.forEach(cursor -> log.cursors.putIfAbsent(cursor, log.start));
        topic.queues.forEach((queue, settings) -> {
            if (!model.queues.of(log).contains(queue)) {
                model.queues.configure(new QueueRequest.Configure(log.id, queue, settings, 0));
                log.inheritedQueues.add(queue);
            }
        });
    }

    void altered(ModelLog first, Map<Setting, Long> changes) {
        of(first).ifPresent(topic -> topic.settings.putAll(changes));
    }

    Grounds fencing(List<ModelLog> partitions, long epoch) {
        return new Grounds().must(epoch < lowestEpoch(partitions), Result.Reason.FENCED);
    }

    void fence(List<ModelLog> partitions, long epoch) {
        partitions.forEach(log -> raise(log, epoch));
        entry(partitions.getFirst()).epoch = epoch;
    }

    void appendedThroughTopic(ModelLog log, long epoch) {
        if (of(log).filter(topic -> topic.declared && epoch > topic.epoch).isPresent()) {
            fence(partitionsWith(log), epoch);
        }
    }

    void imported(ModelLog log) {
        of(log).ifPresent(topic -> topic.epoch = Math.min(topic.epoch, log.writerEpoch));
    }

    private void raise(ModelLog log, long epoch) {
        if (epoch > log.writerEpoch) {
            model.fence(log, epoch);
        }
    }

    Grounds grounds(List<ModelLog> partitions, Command.ConfigureTopicQueue command) {
        var grounds = new Grounds();
        partitions.forEach(log -> grounds.and(model.cursors.unleased(log.id, command.queue(), command.timestampMs()))
                .may(model.limits.lacksRoom(log, command.queue()), Result.Reason.TOO_MANY_CURSORS));
        return grounds;
    }

    void configure(List<ModelLog> partitions, Command.ConfigureTopicQueue command) {
        for (ModelLog log : partitions) {
            long start = command.startOffsets().isEmpty()
                    ? 0
                    : command.startOffsets().get(partitions.indexOf(log));
            model.queues.configure(new QueueRequest.Configure(log.id, command.queue(), command.settings(), start));
        }
        entry(partitions.getFirst()).cursors.remove(command.queue());
        entry(partitions.getFirst()).queues.put(command.queue(), command.settings());
    }

    /** A queue, or a change of its settings, belongs to the topic when the last partition gets it. */
    void queueConfigured(ModelLog log, String queue) {
        if (!keepsQueuesApart(log)) {
            adoptQueue(log, queue);
        }
    }

    private boolean keepsQueuesApart(ModelLog log) {
        return model.version() >= StateVersion.SEPARATE_QUEUES && !isDeclared(log);
    }

    /** partitions.md: numbered logs pass on the queues that each has got "only from a `log grow` or `log declare` on". */
    void adoptQueues(ModelLog first) {
        if (keepsQueuesApart(first)) {
            List.copyOf(model.queues.of(first)).forEach(queue -> adoptQueue(first, queue));
        }
    }

    private void adoptQueue(ModelLog log, String queue) {
        List<ModelLog> all = partitionsWith(log);
        of(log).filter(_ -> allHave(all, queue)).ifPresent(topic -> {
            if (!topic.queues.containsKey(queue)
                    || all.stream()
                                    .map(each -> model.queues.settings(each, queue))
                                    .distinct()
                                    .count()
                            == 1) {
                topic.cursors.remove(queue);
                topic.queues.put(queue, model.queues.settings(all.getFirst(), queue));
            }
        });
    }

    private boolean allHave(List<ModelLog> partitions, String queue) {
        return partitions.stream().allMatch(log -> model.queues.of(log).contains(queue));
    }

    Grounds grounds(List<ModelLog> partitions, Command.MoveTopicCursor command) {
        var grounds = new Grounds();
        for (ModelLog log : partitions) {
            grounds.and(
                    resets(log, command)
                            ? model.queues.unlocked(log.id, command.cursor(), command.timestampMs())
                            : model.cursors.grounds(moveOf(partitions, log, command), command.timestampMs()));
        }
        return grounds;
    }

    void move(List<ModelLog> partitions, Command.MoveTopicCursor command) {
        for (ModelLog log : partitions) {
            Command.CursorMove move = moveOf(partitions, log, command);
            if (resets(log, command)) {
                model.queues.reset(new QueueRequest.Reset(log.id, command.cursor(), move.offset(), OffsetRanges.NONE));
            } else {
                model.cursors.move(move);
            }
        }
        Topic topic = entry(partitions.getFirst());
        if (!command.offsets().isEmpty() && !topic.queues.containsKey(command.cursor())) {
            topic.cursors.add(command.cursor());
        }
    }

    private boolean resets(ModelLog log, Command.MoveTopicCursor command) {
        return command.resetsQueue()
                && !command.offsets().isEmpty()
                && model.queues.of(log).contains(command.cursor());
    }

    private static Command.CursorMove moveOf(List<ModelLog> partitions, ModelLog log, Command.MoveTopicCursor command) {
        long offset = command.offsets().isEmpty()
                ? Command.NO_CURSOR
                : command.offsets().get(partitions.indexOf(log));
        return new Command.CursorMove(log.id, command.cursor(), Command.ANY_OFFSET, offset, Command.NO_EPOCH);
    }

    /**
     * consumers.md: the workers of a topic have a cursor in each partition, "also in one that is added while they are stopped". Bug:
     * new-partition-hides-its-lag.
     */
    void extend(ModelLog log, String cursor) {
        List<ModelLog> all = partitionsWith(log);
        if (all.stream()
                .noneMatch(each -> model.limits.lacksRoom(each, cursor)
                        || model.queues.of(each).contains(cursor))) {
            all.forEach(each -> each.cursors.putIfAbsent(cursor, 0L));
            of(log).ifPresent(topic -> topic.cursors.add(cursor));
        }
    }

    void cursorRemoved(ModelLog log, String cursor) {
        of(log).ifPresent(topic -> topic.remove(cursor));
    }

    void compare() {
        topics.keySet().removeIf(first -> !first.exists() && !first.recoverable);
        for (ModelLog log : model.logs()) {
            check(
                    model.replica.logs().writerEpoch(log.id) == log.writerEpoch,
                    "a fenced writer stays out of the topic",
                    () -> log.name + " should have epoch " + log.writerEpoch);
            if (log.createdIndex == model.index()) {
                Map<Setting, Long> found = model.replica
                        .logs()
                        .policy(log.id)
                        .values(model.replica.logs().settings(log.id));
                check(
                        found.entrySet().stream().allMatch(each -> each.getValue() == log.setting(each.getKey()))
                                && model.replica
                                        .logs()
                                        .cursors(log.name)
                                        .keySet()
                                        .containsAll(log.cursors.keySet()),
                        "a new partition has the settings of its topic",
                        () -> log.name + " has " + found + ", expected " + log.settings + " and " + log.cursors);
            }
        }
        Maps.filterKeys(topics, ModelLog::exists).forEach((first, topic) -> {
            TopicState found = model.replica
                    .topics()
                    .find(parent(first.name))
                    .orElseThrow()
                    .state();
            check(
                    found.declared() == topic.declared
                            && found.partitions() == partitionsWith(first).size()
                            && found.cursors().equals(topic.cursors)
                            && found.queues().equals(topic.queues),
                    "a queue or cursor of a topic belongs to the topic",
                    () -> first.name + " has " + found + ", expected " + topic.cursors + " and " + topic.queues);
        });
    }
}
