package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.Cursors;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.PendingMarks;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps each {@link TopicState} in step with its partitions, and applies the commands on it. Does nothing before {@link
 * StateVersion#STORED_TOPICS}. Used by the applying thread.
 */
record TopicCommands(
        AppliedPosition applied,
        StateClock clock,
        Catalog catalog,
        TopicTable topicTable,
        TransactionTable transactionTable,
        KeyState keyState,
        CursorCommands cursorCommands,
        QueueCommands queueCommands) {
    /** Stores the guessed topics. Runs once, just before the version rises. */
    void adopt() {
        catalog.byId.inOrder().forEachRemaining(first -> {
            if (LogName.partitionNumber(first.name()) == 0) {
                String name = LogName.parent(first.name());
                store(first, topicTable.guess.atSwitch(name, first));
                if (!first.topic().queues().isEmpty()) {
                    partitionsOf(first).forEach(log -> addCursors(first, log));
                }
            }
        });
    }

    /** Gives every topic all its partitions. Runs once, just before the version rises to {@link StateVersion#WHOLE_TOPICS}. */
    void completeAll() {
        catalog.byId.inOrder().forEachRemaining(first -> {
            if (first.topic().partitions() > 1) {
                List<LogState> _ = partitionsOf(first);
            }
        });
    }

    /**
     * Returns the partitions of a stored topic, after creating those that it lacks. In version 5, a restored topic can replace an empty
     * partition. Release 0.5.0 then throws here, so no member has another result.
     */
    private List<LogState> partitionsOf(LogState first) {
        String name = LogName.parent(first.name());
        List<LogState> partitions = IntStream.range(0, first.topic().partitions())
                .mapToObj(number -> catalog.log(name + "/" + number))
                .filter(Objects::nonNull)
                .toList();
        if (partitions.size() == first.topic().partitions()) {
            return partitions;
        }
        Map<Setting, Long> settings = settingsOfNew(first, partitions);
        long epoch = first.topic().declared()
                ? writerEpoch(partitions)
                : first.topic().writerEpoch();
        for (int number = 1; number < first.topic().partitions(); number++) {
            if (catalog.log(name + "/" + number) == null) {
                LogState log = catalog.newLog(name + "/" + number);
                log.configure(settings);
                equip(first, log, epoch);
                catalog.publish(log);
                wakeReaders(log);
            }
        }
        return partitionsOf(first);
    }

    void store(LogState first, TopicState topic) {
        if (!topic.equals(first.topic())) {
            catalog.byId.beforeChange(first);
            first.setTopic(topic);
        }
    }

    /** Returns partition 0 of the stored topic whose next partition would have this name. */
    private @Nullable LogState firstBefore(String name) {
        int number = topicTable.areStored() ? LogName.partitionNumber(name) : -1;
        LogState first = number < 1 ? null : topicTable.first(LogName.parent(name));
        return first != null && number == first.topic().partitions() ? first : null;
    }

    /** Returns why no log of this name can be created on its own. */
    Optional<Result> refuseCreation(String name, Map<Setting, Long> settings) {
        int number = topicTable.areStored() ? LogName.partitionNumber(name) : -1;
        LogState first = number < 1 ? null : topicTable.first(LogName.parent(name));
        if (first == null) {
            return Optional.empty();
        }
        int partitions = first.topic().partitions();
        if (number == partitions) {
            return refuseGrowth(first, number + 1)
                    .or(() -> refuseJoin(name, null))
                    .or(() -> Results.conflict(null, settingsOfNew(name, settings)));
        }
        return first.topic().declared()
                ? refusal("'" + name + "' would leave a hole in the topic '" + LogName.parent(name)
                        + "', whose next partition is " + partitions + "; add partitions with 'walnut log grow'")
                : Optional.empty();
    }

    /**
     * Returns why a log cannot get this name, if it or the logs that would join the topic with it cannot get the topic's cursors and queues, or if
     * those logs could give a key an older value back.
     *
     * @param existing the log if it has cursors already, or null for a new one
     */
    Optional<Result> refuseJoin(String name, @Nullable LogState existing) {
        LogState replaced = catalog.log(name);
        LogState first = replaced != null ? topicTable.firstOf(replaced) : firstBefore(name);
        TopicState topic =
                first != null ? first.topic() : existing == null ? null : keptAtReturn(existing, existing.name(), name);
        if (topic == null || applied.version() < StateVersion.KEPT_TOPIC_CURSORS) {
            return Optional.empty();
        }
        int number = LogName.partitionNumber(name);
        List<LogState> following = IntStream.range(number + 1, LogSeries.MAX_LOGS)
                .mapToObj(next -> catalog.log(LogName.parent(name) + "/" + next))
                .takeWhile(log -> log != null && replaced == null)
                .toList();
        return refuseGrowth(LogName.parent(name), topic, following.isEmpty() ? 0 : number + 1 + following.size())
                .or(() -> refuseOlderValues(first, following))
                .or(() -> Stream.concat(Stream.ofNullable(existing), following.stream())
                        .flatMap(log -> refuseCursors(LogName.parent(name), topic, log).stream())
                        .findFirst());
    }

    /** No removal from the topic has marked the older values in a log behind a gap. */
    private Optional<Result> refuseOlderValues(@Nullable LogState first, List<LogState> joining) {
        if (first == null || !first.topic().declared() || joining.isEmpty()) {
            return Optional.empty();
        }
        List<LogState> partitions = partitionsOf(first);
        return joining.stream()
                .filter(log -> keyState.metadata.hasForgottenWithout(log, false, partitions))
                .findFirst()
                .flatMap(log -> refusal("log '" + log.name() + "' would join the topic '" + LogName.parent(log.name())
                        + "', and one of the two may have lost records, so a key could get an older value back, or a gap in its history;"
                        + " delete that log first. To keep it, undelete it with --as, or as a partition with --force"));
    }

    /** Returns the writer epoch, cursors and queues that a log {@code NAME/0} gives the numbered logs behind it, if it returns under its own name. */
    @Nullable
    TopicState keptAtReturn(LogState log, String formerName, String name) {
        TopicState old = log.topic();
        return applied.version() >= StateVersion.KEPT_TOPIC_CURSORS
                        && formerName.equals(name)
                        && LogName.partitionNumber(name) == 0
                ? new TopicState(false, List.of(1), Map.of(), keptEpoch(old, name), old.cursors(), old.queues())
                : null;
    }

    /** The logs that follow may be unrelated ones, whose writers must not be fenced. */
    private long keptEpoch(TopicState old, String name) {
        return IntStream.range(1, LogSeries.MAX_LOGS)
                .mapToObj(number -> catalog.log(LogName.parent(name) + "/" + number))
                .takeWhile(Objects::nonNull)
                .mapToLong(LogState::writerEpoch)
                .reduce(old.writerEpoch(), Math::min);
    }

    /** Returns the writer epoch for a log that takes the place of this one. */
    long epochForReplacing(LogState log) {
        LogState first = topicTable.firstOf(log);
        return first != null && first.topic().declared() && applied.version() >= StateVersion.JOINING_EPOCHS
                ? writerEpoch(partitionsOf(first))
                : Command.NO_EPOCH;
    }

    private static Optional<Result> refuseCursors(String name, TopicState topic, LogState log) {
        Set<String> all = new HashSet<>(log.cursors().keySet());
        all.addAll(topic.cursors());
        all.addAll(topic.queues().keySet());
        int limit = Threshold.CURSORS.or(Cursors.MAX);
        return all.size() <= limit
                ? Optional.empty()
                : refusal("log '" + log.name() + "' would have " + all.size() + " cursors with those of the topic '"
                        + name
                        + "', but can have at most " + limit
                        + "; remove cursors first. A deleted or restored log can also get another name");
    }

    Optional<Result> refuseGrowth(LogState first, int partitions) {
        return refuseGrowth(LogName.parent(first.name()), first.topic(), partitions);
    }

    static Optional<Result> refuseGrowth(String name, TopicState topic, int partitions) {
        return topic.queueAgainst(partitions)
                .flatMap(queue -> refusal("topic '" + name + "' would have " + partitions
                        + " partitions, but its queue '" + queue + "' can have at most "
                        + TopicState.MAX_QUEUE_PARTITIONS
                        + "; add fewer, or remove the queue"));
    }

    /** Returns the settings of a log that is created on its own: those that were asked for, and otherwise those of its topic. */
    Map<Setting, Long> settingsOfNew(String name, Map<Setting, Long> asked) {
        LogState first = firstBefore(name);
        if (first == null || !first.topic().declared()) {
            return asked;
        }
        Map<Setting, Long> settings = settingsOfNew(first, partitionsOf(first));
        asked.forEach(
                (setting, value) -> settings.merge(setting, value, (inherited, own) -> own == 0 ? inherited : own));
        return settings;
    }

    /** Returns the settings for a new partition. A value that was set on every partition individually counts as the topic's value. */
    Map<Setting, Long> settingsOfNew(LogState first, List<LogState> partitions) {
        Map<Setting, Long> own = first.policy().values(first.settings());
        Map<Setting, Long> settings = new EnumMap<>(own);
        for (LogState log : first.topic().declared() ? partitions : List.<LogState>of()) {
            if (!log.policy().equals(first.policy()) || !log.settings().equals(first.settings())) {
                log.policy().values(log.settings()).forEach((setting, value) -> {
                    if (!value.equals(own.get(setting))) {
                        settings.put(setting, first.topic().settings().getOrDefault(setting, 0L));
                    }
                });
            }
        }
        return settings;
    }

    /** Returns the lowest writer epoch of the partitions: an epoch that every partition was given individually counts as the topic's. */
    long writerEpoch(List<LogState> partitions) {
        return partitions.stream().mapToLong(LogState::writerEpoch).min().orElseThrow();
    }

    /** Publishes a log that was created on its own. It joins its topic, together with the numbered logs that follow it. */
    void publish(LogState log) {
        LogState first =
                topicTable.areStored() && LogName.partitionNumber(log.name()) == 0 ? log : firstBefore(log.name());
        if (first == null) {
            catalog.publish(log);
            wakeReaders(log);
            return;
        }
        long epoch = first.topic().declared()
                ? writerEpoch(partitionsOf(first))
                : first.topic().writerEpoch();
        equip(first, log, epoch);
        String name = LogName.parent(log.name());
        int count = LogName.partitionNumber(log.name()) + 1;
        for (LogState next; count < LogSeries.MAX_LOGS && (next = catalog.log(name + "/" + count)) != null; count++) {
            addCursors(first, next);
            raise(
                    next,
                    applied.version() >= StateVersion.JOINING_EPOCHS
                            ? epoch
                            : first.topic().writerEpoch());
            keyState.writes.forget(); // the joining log's earlier writes were not recorded for the topic
        }
        if (first.equals(log)) {
            log.setTopic(log.topic().withPartitions(count));
            catalog.publish(log);
        } else {
            if (count > LogName.partitionNumber(log.name()) + 1) {
                keyState.metadata.endVersions(first);
            }
            catalog.publish(log);
            store(first, first.topic().withPartitions(count));
            partitionsChanged(first);
        }
        if (count > LogName.partitionNumber(log.name()) + 1) {
            keyState.historyGaps.joined(log, log.id, false, true);
        }
    }

    private void partitionsChanged(LogState first) {
        if (keepsOrder(first)) {
            addBoundary(first, true);
        }
    }

    /**
     * Returns partition 0 of each topic for which a batch was routed by a number of partitions that it no longer has. A boundary before and
     * after the entry keeps the order of its keys. A refusal would be simpler, but a producer cannot route the batches again that it has
     * in flight.
     */
    Collection<LogState> withOutdatedRoutes(List<Command.AppendItem> items) {
        Set<LogState> found = Set.of();
        for (Command.AppendItem item : items) {
            LogState log = item.keys().routedBy() == 0 ? null : catalog.byId.get(item.logId());
            LogState first = log == null ? null : topicTable.firstOf(log);
            if (first != null && first.topic().partitions() != item.keys().routedBy() && keepsOrder(first)) {
                found = found.isEmpty() ? new LinkedHashSet<>() : found;
                found.add(first);
            }
        }
        return found;
    }

    /** Logs that merely have numbers may be unrelated, so their consumers wait for each other only once they have grown as a topic. */
    private static boolean keepsOrder(LogState first) {
        return first.topic().declared() || first.boundaries().last() > 0;
    }

    /** Returns the offsets of a partition that wait for a trim of any partition of the topic of {@code log}. */
    OffsetRanges pendingIn(LogState log, int partition) {
        return sharingMarks(log).stream()
                .map(each -> each.pendingMarks().of(partition))
                .reduce(log.pendingMarks().of(partition), OffsetRanges::union);
    }

    /** A value that waits for the trims of several partitions is gone after the first. */
    void marksReached(LogState log, PendingMarks reached) {
        if (!reached.list().isEmpty()) {
            for (LogState other : sharingMarks(log)) {
                if (!other.equals(log) && !other.pendingMarks().list().isEmpty()) {
                    catalog.byId.beforeChange(other);
                    other.dropPending(reached);
                }
            }
        }
    }

    private List<LogState> sharingMarks(LogState log) {
        LogState first = applied.version() < StateVersion.KEY_VERSIONS ? null : topicTable.firstOf(log);
        return first == null || !log.equals(catalog.log(log.name()))
                ? List.of()
                : IntStream.range(0, first.topic().partitions())
                        .mapToObj(number -> catalog.log(LogName.parent(first.name()) + "/" + number))
                        .filter(Objects::nonNull)
                        .toList();
    }

    /**
     * Notes where each partition ends, because keys may have other partitions from now on.
     *
     * @param resizes whether the reason is a new size of the topic, and not a late producer
     */
    void addBoundary(LogState first, boolean resizes) {
        if (applied.version() < StateVersion.BOUNDARIES) {
            return;
        }
        List<LogState> partitions = partitionsOf(first);
        long last = partitions.stream()
                .mapToLong(log -> log.boundaries().last())
                .max()
                .orElseThrow();
        partitions.forEach(catalog.byId::beforeChange);
        synchronized (first) { // see TopicTable.boundaries
            for (LogState log : partitions) {
                log.setBoundaries(log.boundaries()
                        .with(new Boundaries.Boundary(last + 1, log.endOffset(), resizes), partitions.size()));
            }
        }
    }

    /**
     * Publishes a single log that has records, cursors and a writer epoch of its own. It gets those of its topic that it lacks.
     *
     * @param replaces whether it takes the place of another log, so that its topic keeps its size
     */
    void join(LogState log, boolean replaces) {
        int number = LogName.partitionNumber(log.name());
        LogState first = number == 0 ? log : replaces ? topicTable.firstOf(log) : firstBefore(log.name());
        if (first == null) {
            catalog.byName.put(log);
            return;
        }
        String name = LogName.parent(log.name());
        boolean extendsTopic = number > 0 && !replaces && first.topic().declared();
        long epoch = extendsTopic && applied.version() >= StateVersion.JOINING_EPOCHS
                ? writerEpoch(partitionsOf(first))
                : first.topic().writerEpoch();
        int count = number;
        for (LogState next = log;
                next != null && count < LogSeries.MAX_LOGS;
                next = replaces ? null : catalog.log(name + "/" + count)) {
            addCursors(first, next);
            raise(next, epoch);
            count++;
        }
        if ((extendsTopic || replaces) && applied.version() >= StateVersion.KEPT_TOPIC_CURSORS) {
            followQueueControls(first, log);
        }
        if (first.equals(log) && !replaces) {
            log.setTopic(log.topic().withPartitions(count));
        }
        catalog.byName.put(log);
        if (!replaces) {
            store(first, first.topic().withPartitions(count));
        }
        if (count > 1 || replaces) {
            partitionsChanged(first);
        }
    }

    /** The queues of a topic may have been paused, or told to hold back retention, since a partition was deleted or backed up. */
    private void followQueueControls(LogState first, LogState log) {
        new TreeMap<>(first.topic().queues()).forEach((name, ofTopic) -> {
            JobQueue queue = log.queues().get(name);
            if (queue != null && !queue.settings().equals(queue.settings().withControlsOf(ofTopic))) {
                Result _ = queueCommands.configure(
                        new QueueRequest.Configure(
                                log.id, name, queue.settings().withControlsOf(ofTopic), 0),
                        clock.timeMs());
            }
        });
    }

    /** Marks partition 0 as changed. Readers that wait for new partitions watch it, and an older state would leave it unchanged. */
    void wakeReaders(LogState added) {
        LogState first =
                LogName.partitionNumber(added.name()) < 1 ? null : topicTable.first(LogName.parent(added.name()));
        if (first != null) {
            catalog.byId.changed.add(first);
        }
    }

    /** Gives a log that is not published yet the cursors and queues of its topic, and a writer epoch. */
    void equip(LogState first, LogState log, long epoch) {
        if (epoch != Command.NO_EPOCH) {
            boolean _ = log.fence(epoch);
        }
        first.topic().cursors().forEach(cursor -> log.commitCursor(cursor, 0));
        first.topic().queues().forEach((queue, settings) -> QueueCommands.create(log, queue, settings, 0));
    }

    /**
     * Gives an existing log the cursors and queues of its topic. A cursor with the name of a queue becomes that queue, and loses its lease.
     * In version 5, the topic instead loses a queue whose name is leased, and whatever the log has no room for.
     */
    private void addCursors(LogState first, LogState log) {
        TopicState topic = first.topic();
        for (String cursor : new TreeSet<>(topic.cursors())) {
            catalog.byId.beforeChange(log);
            if (log.cursors().containsKey(cursor)) {
                continue;
            }
            if (log.commitCursor(cursor, log.startOffset())) {
                cursorCommands.reread(log, cursor, 0);
            } else {
                store(first, first.topic().without(cursor));
            }
        }
        new TreeMap<>(topic.queues()).forEach((queue, settings) -> {
            if (!log.queues().containsKey(queue)) {
                catalog.byId.beforeChange(log);
                CursorState cursor = log.cursors().get(queue);
                if (cursor != null && applied.version() >= StateVersion.KEPT_TOPIC_CURSORS) {
                    log.withCursors(cursors -> {
                        cursors.endLease(queue);
                        return null;
                    });
                }
                if (queueCommands.configure(new QueueRequest.Configure(log.id, queue, settings, 0), clock.timeMs())
                        != null) {
                    store(first, first.topic().without(queue));
                }
            }
        });
    }

    /** Returns why a log cannot be deleted on its own. */
    Optional<Result> refuseDeletion(LogState log) {
        LogState first = topicTable.firstOf(log);
        return first != null
                        && first.topic().declared()
                        && LogName.partitionNumber(log.name()) < first.topic().partitions() - 1
                ? refusal("log '" + log.name() + "' is a partition of a topic, and not its last one; trim it instead")
                : Optional.empty();
    }

    /**
     * Shrinks the topic to the partitions below a log that is about to be deleted on its own.
     *
     * @param searchedLsn see {@link Command.Trim}
     */
    void leave(LogState log, long searchedLsn) {
        LogState first = topicTable.firstOf(log);
        if (first != null && topicTable.isReachedByCommonName(log)) {
            for (int number = LogName.partitionNumber(log.name()) + 1;
                    number < first.topic().partitions();
                    number++) {
                Optional.ofNullable(catalog.log(LogName.parent(log.name()) + "/" + number))
                        .ifPresent(keyState.formerNames::leavesCommonName);
            }
        }
        if (first != null && !first.equals(log)) {
            keyState.historyGaps.deleting(first, log, searchedLsn);
            marksReached(log, log.pendingMarks());
            partitionsChanged(first); // first, so that the log has its place among the others if it is undeleted
            store(first, first.topic().withPartitions(LogName.partitionNumber(log.name())));
            keyState.metadata.partitionDeleted(first, log);
            keyState.regrouped(first);
        }
    }

    /** Numbered logs may belong to different clients, so the queue of one must not become that of the later ones. */
    boolean keepsQueuesApart(LogState first) {
        return applied.version() >= StateVersion.SEPARATE_QUEUES
                && !first.topic().declared();
    }

    /** Returns the topic with the queues that all numbered logs have, for a command that treats them as its partitions. */
    TopicState withCommonQueues(List<LogState> logs) {
        LogState first = logs.getFirst();
        TopicState topic = first.topic();
        if (keepsQueuesApart(first)) {
            for (var queue : new TreeMap<>(first.queues()).entrySet()) {
                QueueSettings settings = queue.getValue().settings();
                boolean isNew = !topic.queues().containsKey(queue.getKey());
                if (logs.stream()
                        .map(log -> log.queues().get(queue.getKey()))
                        .allMatch(own -> own != null && (isNew || own.settings().equals(settings)))) {
                    topic = topic.withQueue(queue.getKey(), settings);
                }
            }
        }
        return topic;
    }

    Result declare(List<LogState> partitions, boolean declared) {
        LogState first = partitions.getFirst();
        if (declared != first.topic().declared()) {
            keyState.historyGaps.outdateSearches(first);
            store(first, withCommonQueues(partitions));
            keyState.metadata.endVersions(first);
            store(
                    first,
                    first.topic()
                            .withDeclared(declared, first.policy().values(first.settings()))
                            .withWriterEpoch(0));
        }
        return Results.done(first);
    }

    Result fence(LogState log, long epoch) {
        if (log.writerEpoch() == Command.NO_EPOCH) {
            transactionTable.fenceWriters(log, clock.lastTimestampMs());
        }
        return log.fence(epoch)
                ? Results.done(log)
                : Results.rejected(
                        Reason.FENCED,
                        "log '" + log.name() + "' has a writer in epoch " + log.writerEpoch()
                                + "; it cannot go back to epoch " + epoch,
                        log,
                        log.writerEpoch());
    }

    Result fence(List<LogState> partitions, long epoch) {
        LogState first = partitions.getFirst();
        long current = writerEpoch(partitions);
        if (epoch < current) {
            return Results.rejected(
                    Reason.FENCED,
                    "topic '" + LogName.parent(first.name()) + "' has a writer in epoch " + current
                            + "; it cannot go back to epoch " + epoch,
                    first,
                    current);
        }
        partitions.forEach(log -> raise(log, epoch));
        store(first, first.topic().withWriterEpoch(epoch));
        return Results.done(first);
    }

    /** Fences the other partitions after a batch that was appended through the name of a declared topic. */
    void appended(LogState log, long epoch) {
        LogState first = epoch == Command.NO_EPOCH ? null : topicTable.firstOf(log);
        if (first != null && first.topic().declared() && epoch > first.topic().writerEpoch()) {
            Result _ = fence(partitionsOf(first), epoch);
        }
    }

    void raise(LogState log, long epoch) {
        if (epoch > log.writerEpoch()) {
            catalog.byId.beforeChange(log);
            Result _ = fence(log, epoch);
        }
    }

    /** Notes that an import has replaced the writer epoch of a log. */
    void epochReplaced(LogState log) {
        LogState first = topicTable.firstOf(log);
        if (first != null && log.writerEpoch() < first.topic().writerEpoch()) {
            store(first, first.topic().withWriterEpoch(log.writerEpoch()));
        }
    }

    static Optional<Result> refusal(String message) {
        return Optional.of(Results.rejected(Reason.TOPIC_CONFLICT, message));
    }
}
