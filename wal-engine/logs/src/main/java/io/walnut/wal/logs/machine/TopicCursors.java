package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Creates, changes and removes the cursors and queues of a topic, in all partitions or none. Used by the applying thread. */
record TopicCursors(
        Catalog catalog,
        TopicTable topicTable,
        CursorCommands cursorCommands,
        QueueCommands queueCommands,
        TopicCommands topicCommands) {
    Result configure(List<LogState> partitions, Command.ConfigureTopicQueue command) {
        LogState first = partitions.getFirst();
        String queue = command.queue();
        TopicState next = first.topic().withQueue(queue, command.settings());
        if (partitions.size() > TopicState.MAX_QUEUE_PARTITIONS
                && !queue.startsWith(TopicState.SHARE_PREFIX)
                && !first.topic().queues().containsKey(queue)) {
            return TopicCommands.refusal("topic '" + command.series().name() + "' has " + partitions.size()
                            + " partitions; a queue can have at most " + TopicState.MAX_QUEUE_PARTITIONS)
                    .orElseThrow();
        }
        for (LogState log : partitions) {
            catalog.byId.beforeChange(log);
            Result refused = QueueCommands.refuseQueue(log, queue, command.timestampMs());
            if (refused != null) {
                return refused;
            }
        }
        for (int number = 0; number < partitions.size(); number++) {
            long start = number < command.startOffsets().size()
                    ? command.startOffsets().get(number)
                    : 0;
            Result _ = queueCommands.configure(
                    new QueueRequest.Configure(partitions.get(number).id, queue, command.settings(), start),
                    command.timestampMs());
        }
        topicCommands.store(first, next);
        return Results.done(first);
    }

    Result move(List<LogState> partitions, Command.MoveTopicCursor command) {
        LogState first = partitions.getFirst();
        String cursor = command.cursor();
        long nowMs = command.timestampMs();
        boolean removes = command.offsets().isEmpty();
        List<Command.CursorMove> moves = new ArrayList<>();
        List<QueueRequest.Reset> resets = new ArrayList<>();
        for (int number = 0; number < partitions.size(); number++) {
            LogState log = partitions.get(number);
            long offset = removes ? Command.NO_CURSOR : command.offsets().get(number);
            if (!removes && command.resetsQueue() && log.queues().containsKey(cursor)) {
                Result locked =
                        CursorCommands.refusal(log, log.withCursors(cursors -> cursors.checkUnlocked(cursor, nowMs)));
                if (locked != null) {
                    return locked;
                }
                resets.add(new QueueRequest.Reset(log.id, cursor, offset, OffsetRanges.NONE));
            } else if (!removes || log.cursors().containsKey(cursor)) {
                moves.add(new Command.CursorMove(log.id, cursor, Command.ANY_OFFSET, offset, Command.NO_EPOCH));
            }
        }
        Result refused = cursorCommands.move(moves, nowMs);
        if (refused != null) {
            return refused;
        }
        resets.forEach(reset -> queueCommands.reset(reset, nowMs));
        topicCommands.store(
                first, removes ? first.topic().without(cursor) : first.topic().withCursor(cursor));
        return Results.done(first);
    }

    /**
     * Adds a queue to the topic once every partition has been given it individually. New settings of a queue are adopted in the same way.
     */
    void queueConfigured(LogState log, String queue) {
        LogState first = topicTable.firstOf(log);
        QueueSettings settings = first == null ? null : settings(first, queue);
        if (first == null
                || settings == null
                || topicCommands.keepsQueuesApart(first)
                || settings.equals(first.topic().queues().get(queue))) {
            return;
        }
        boolean isNew = !first.topic().queues().containsKey(queue);
        String name = LogName.parent(first.name());
        // Search from the end, so that a program that configures the partitions in order causes only one lookup for
        // each.
        for (int number = first.topic().partitions() - 1; number > 0; number--) {
            QueueSettings other = settings(Objects.requireNonNull(catalog.log(name + "/" + number)), queue);
            if (isNew ? other == null : !settings.equals(other)) {
                return;
            }
        }
        topicCommands.store(first, first.topic().withQueue(queue, settings));
    }

    private static @Nullable QueueSettings settings(LogState log, String queue) {
        JobQueue jobs = log.queues().get(queue);
        return jobs == null ? null : jobs.settings();
    }

    /** Makes the cursor of a partition one of its topic, if every partition can have it. */
    void extendToTopic(LogState log, String cursor) {
        LogState first = topicTable.firstOf(log);
        if (first == null || first.topic().cursors().contains(cursor)) {
            return;
        }
        List<LogState> partitions = IntStream.range(0, first.topic().partitions())
                .mapToObj(number -> Objects.requireNonNull(catalog.log(LogName.parent(first.name()) + "/" + number)))
                .toList();
        partitions.forEach(catalog.byId::beforeChange);
        if (partitions.stream()
                .allMatch(each -> !each.queues().containsKey(cursor)
                        && each.withCursors(cursors -> cursors.hasRoomFor(cursor, 0)))) {
            partitions.stream()
                    .filter(each -> !each.cursors().containsKey(cursor))
                    .forEach(each -> {
                        boolean _ = each.commitCursor(cursor, 0);
                        cursorCommands.reread(each, cursor, 0);
                    });
            topicCommands.store(first, first.topic().withCursor(cursor));
        }
    }

    /** Notes that a cursor may have been removed from one log. The other partitions keep it as their own. */
    void removed(long logId, String cursor) {
        LogState log = catalog.byId.get(logId);
        LogState first = log == null || log.cursors().containsKey(cursor) ? null : topicTable.firstOf(log);
        if (first != null) {
            topicCommands.store(first, first.topic().without(cursor));
        }
    }
}
