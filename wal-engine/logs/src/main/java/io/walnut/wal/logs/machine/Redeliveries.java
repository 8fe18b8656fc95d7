package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Applies {@link Command.Redeliver}. Used by the applying thread. */
final class Redeliveries {
    private final LogsById byId;
    private final CursorCommands cursors;

    Redeliveries(LogsById byId, CursorCommands cursors) {
        this.byId = byId;
        this.cursors = cursors;
    }

    Result apply(Command.Redeliver command) {
        for (Map.Entry<Long, OffsetRanges> part : command.offsets().entrySet()) {
            LogState log = byId.forChange(part.getKey());
            if (log == null) {
                return Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + part.getKey());
            }
            String problem = problem(log, command.group(), part.getValue());
            if (problem != null) {
                return Results.rejected(Reason.QUEUE_CONFLICT, "log '" + log.name() + "' " + problem, log, 0);
            }
        }
        Result refused = cursors.move(List.of(command.move()), command.timestampMs());
        if (refused != null) {
            return refused;
        }
        command.offsets()
                .forEach((logId, offsets) -> add(
                        Objects.requireNonNull(byId.forChange(logId)),
                        command.group(),
                        offsets,
                        command.timestampMs()));
        return Result.applied();
    }

    private static @Nullable String problem(LogState log, String group, OffsetRanges offsets) {
        if (!log.cursors().containsKey(group)) {
            return "has no cursor or queue '" + group + "'";
        }
        if (log.policy().compactByKey() && !log.queues().containsKey(group)) {
            return "is compacted by key, so workers would get an old value after the newer ones";
        }
        OffsetRanges missing = offsets.minus(withRecords(log, offsets));
        if (missing.size() > 0) {
            return "has no record at offset " + missing.from(0);
        }
        long waiting = log.withCursors(all -> all.waiting(group));
        long limit = Threshold.WAITING_JOBS.or(JobQueue.MAX_WAITING);
        return offsets.offsets() <= limit - waiting
                ? null
                : "has " + waiting + " records that wait for group '" + group + "', and the limit is " + limit
                        + "; deliver the others again when the group has processed these";
    }

    static OffsetRanges withRecords(LogState log, OffsetRanges offsets) {
        return offsets.within(log.startOffset(), log.stableOffset())
                .minus(log.compaction().removed());
    }

    static void add(LogState log, String group, OffsetRanges offsets, long nowMs) {
        log.withCursors(all -> {
            // A cursor that has work to do has not moved, so it may still be stuck.
            CursorState cursor = Objects.requireNonNull(all.all().get(group));
            all.redeliver(group, offsets, cursor.firstUnfinished() < log.endOffset() ? cursor.movedMs() : nowMs);
            return null;
        });
    }
}
