package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** The records that workers are to get again. See "Delivering dead letters again" in docs/develop/consumers.md. */
public final class ModelRedeliveries {
    private final Model model;
    private final Map<Key, NavigableSet<Long>> waiting = new HashMap<>();

    private record Key(long logId, String group) {}

    ModelRedeliveries(Model model) {
        this.model = model;
    }

    /** Returns the offsets that wait for the workers of a group, in order. */
    public List<Long> of(ModelLog log, String group) {
        return List.copyOf(waiting(log.id, group));
    }

    private NavigableSet<Long> waiting(long logId, String group) {
        return waiting.computeIfAbsent(new Key(logId, group), _ -> new TreeSet<>());
    }

    private static List<Long> offsets(OffsetRanges ranges) {
        return IntStream.range(0, ranges.size())
                .boxed()
                .flatMap(i -> LongStream.range(ranges.from(i), ranges.to(i)).boxed())
                .toList();
    }

    /** Bug: redelivery-into-a-compacted-log. */
    Grounds grounds(Command.Redeliver command) {
        String group = command.group();
        Grounds grounds = model.cursors.grounds(command.move(), command.timestampMs());
        command.offsets().forEach((logId, ranges) -> {
            ModelLog log = model.log(logId);
            boolean isQueue = model.queues.of(log).contains(group);
            long open = isQueue ? model.queues.open(log, group) : of(log, group).size();
            boolean overLimit = open + ranges.offsets() > model.limits.maxWaitingJobs;
            grounds.must(!log.exists(), Reason.LOG_NOT_FOUND)
                    .must(!log.cursors.containsKey(group), Reason.QUEUE_CONFLICT)
                    .must(log.isCompacted() && !isQueue, Reason.QUEUE_CONFLICT)
                    .must(!offsets(ranges).stream().allMatch(offset -> isReadable(log, offset)), Reason.QUEUE_CONFLICT)
                    .must(overLimit && !isQueue, Reason.QUEUE_CONFLICT)
                    .may(overLimit, Reason.QUEUE_CONFLICT); // the locked jobs of a queue do not wait
        });
        return grounds;
    }

    private static boolean isReadable(ModelLog log, long offset) {
        return offset < log.stableOffset() && log.live().anyMatch(record -> record.offset == offset);
    }

    /** Bug: redelivery-repeats-an-unfinished-job. */
    void add(Command.Redeliver command) {
        model.cursors.move(command.move());
        command.offsets().forEach((logId, ranges) -> {
            ModelLog log = model.log(logId);
            for (long offset : offsets(ranges)) {
                if (model.queues.of(log).contains(command.group())) {
                    model.queues.redeliver(log, command.group(), offset);
                } else if (offset < log.cursors.get(command.group())) {
                    waiting(logId, command.group()).add(offset);
                }
            }
        });
    }

    /** Bug: redelivery-finished-twice. */
    Grounds grounds(Settlement finished, long timeMs) {
        return model.cursors
                .leased(finished.logId(), finished.queue(), finished.receipt(), timeMs)
                .must(!model.log(finished.logId()).exists(), Reason.LOG_NOT_FOUND)
                .must(!waiting(finished.logId(), finished.queue()).contains(finished.from()), Reason.CURSOR_MOVED);
    }

    void finish(Settlement finished) {
        waiting(finished.logId(), finished.queue())
                .subSet(finished.from(), finished.to())
                .clear();
    }

    /** "A seek cancels the redeliveries that are waiting." A worker that moves back gets the later records anyway. */
    void moved(Command.CursorMove move) {
        if (move.offset() >= 0
                && move.offset() < model.log(move.logId()).cursors.getOrDefault(move.cursor(), Long.MAX_VALUE)) {
            movedBack(move.logId(), move.cursor(), move.offset());
        }
        waiting(move.logId(), move.cursor())
                .removeIf(offset -> move.leaseEpoch() == Command.NO_EPOCH || offset >= move.offset());
    }

    /** A letter is refused "if the group has been moved back over a record since its letter, or removed and started again". Bug: seek-leaves-letters-valid. */
    private void movedBack(long logId, String group, long offset) {
        long lastAppendMs = model.replica.logs().describe(logId).orElseThrow().lastAppendMs();
        List<Reread> found = model.replica.backlogs().rereads(logId, group);
        check(
                model.version() < StateVersion.REDELIVERIES
                        || found.stream()
                                .anyMatch(reread -> !reread.assumed()
                                        && reread.offset() <= offset
                                        && (reread.timeMs() >= lastAppendMs || model.clocks.totalSlack() > 0)),
                "a move back outdates the letters that it passes",
                () -> group + " has " + found + " after a move to " + offset);
    }

    void becameQueue(ModelLog log, String group) {
        of(log, group).forEach(offset -> model.queues.redeliver(log, group, offset));
        waiting.remove(new Key(log.id, group));
    }

    /** Bug: worker-passes-its-redeliveries. */
    void compare(ModelLog log) {
        model.replica
                .logs()
                .cursors(log.name)
                .forEach((group, found) -> check(
                        offsets(found.redeliveries()).equals(of(log, group)),
                        "a redelivery waits until it is finished",
                        () -> log.name + " has " + found + " for " + group + ", expected " + of(log, group)));
    }
}
