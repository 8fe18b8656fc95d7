package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Applies what commands ask of queues. Used by the applying thread. Like leases, locks go by the timestamp of their command. */
final class QueueCommands {
    private static final Comparator<Settlement> BY_JOB = Comparator.comparingLong(Settlement::logId)
            .thenComparing(Settlement::queue)
            .thenComparingLong(Settlement::from);

    private final LogsById byId;
    private final BiConsumer<LogState, String> configured;
    private final CursorCommands cursorCommands;

    QueueCommands(LogsById byId, CursorCommands cursorCommands, BiConsumer<LogState, String> configured) {
        this.cursorCommands = cursorCommands;
        this.configured = configured;
        this.byId = byId;
    }

    Result apply(Command.UseQueues command, int version) {
        List<Result.QueueOutcome> outcomes = new ArrayList<>();
        for (QueueRequest request : command.requests()) {
            List<JobRange> taken = new ArrayList<>();
            long nowMs = command.timestampMs();
            Result refused = switch (request) {
                case QueueRequest.Configure configure -> {
                    Result outcome = configure(configure, nowMs);
                    if (outcome == null) {
                        configured.accept(Objects.requireNonNull(byId.get(configure.logId())), configure.queue());
                    }
                    yield outcome;
                }
                case QueueRequest.Reset reset -> reset(reset, nowMs);
                case QueueRequest.Take take ->
                    change(
                            take.logId(),
                            take.queue(),
                            nowMs,
                            (log, queue) -> taken.addAll(queue.take(
                                    version >= StateVersion.SINGLE_ATTEMPTS
                                                    && queue.settings().maxAttempts() == 1
                                            ? take.atMost(1)
                                            : take,
                                    nowMs,
                                    log.compaction().removed(),
                                    Math.min(take.belowOffset(), log.stableOffset()))));
                case QueueRequest.Settle settle -> settle(settle.settlements(), false, nowMs);
                case QueueRequest.RenewLocks renew ->
                    change(renew.logId(), renew.queue(), nowMs, (_, queue) -> queue.renewLocks(nowMs));
            };
            outcomes.add(new Result.QueueOutcome(
                    refused instanceof Result.Rejected(Result.Rejection why) ? why : null, taken));
        }
        return new Result.Queues(outcomes);
    }

    /** Renews the locks in all queues of a log that exists. */
    void renewLocks(LogState log, long nowMs) {
        for (String name : log.queues().keySet()) {
            Result _ = change(log.id, name, nowMs, (_, queue) -> queue.renewLocks(nowMs));
        }
    }

    /** For a restored log. It has a new id, so no receipt can settle its locked jobs. */
    static void excuseLocks(LogState log) {
        synchronized (log) {
            log.queues().values().forEach(JobQueue::excuseLocks);
        }
    }

    // The following methods return a rejection if they have changed nothing, or null on success.

    @Nullable
    Result configure(QueueRequest.Configure configure, long nowMs) {
        String name = configure.queue();
        LogState log = byId.forChange(configure.logId());
        Result refused =
                log == null ? CursorCommands.refuse(configure.logId(), null, name, 0) : refuseQueue(log, name, nowMs);
        if (refused != null || log == null) {
            return refused;
        }
        synchronized (log) {
            if (!log.queues().containsKey(name)) {
                CursorState cursor = CursorCommands.find(log, name);
                create(log, name, configure.settings(), cursor != null ? cursor.offset() : configure.startOffset());
                if (cursor == null) {
                    cursorCommands.reread(log, name, 0);
                } else if (cursor.redeliveries().size() > 0) {
                    Redeliveries.add(log, name, Redeliveries.withRecords(log, cursor.redeliveries()), nowMs);
                }
            }
            return change(log.id, name, nowMs, (_, queue) -> queue.configure(configure.settings()));
        }
    }

    static @Nullable Result refuseQueue(LogState log, String name, long nowMs) {
        Result refused = CursorCommands.refuse(log.id, log, name, 0);
        CursorState cursor = refused != null || log.queues().containsKey(name) ? null : CursorCommands.find(log, name);
        return cursor != null && cursor.isLeased(nowMs)
                ? Results.rejected(
                        Reason.CURSOR_LEASED,
                        "cursor '" + name + "' of log '" + log.name() + "' is leased, and cannot become a queue",
                        log,
                        0)
                : refused;
    }

    static void create(LogState log, String name, QueueSettings settings, long startOffset) {
        var queue = new JobQueue(
                settings,
                Math.clamp(startOffset, log.startOffset(), log.stableOffset()),
                QueueInfo.Totals.NONE,
                List.of());
        log.withCursors(cursors -> {
            cursors.addQueue(name, queue);
            return null;
        });
    }

    @Nullable
    Result reset(QueueRequest.Reset reset, long nowMs) {
        LogState log = byId.get(reset.logId());
        if (log == null || !log.queues().containsKey(reset.queue())) {
            return missing(reset.logId(), reset.queue());
        }
        Result refused =
                CursorCommands.refusal(log, log.withCursors(cursors -> cursors.checkUnlocked(reset.queue(), nowMs)));
        if (refused != null) {
            return refused;
        }
        long next = Math.clamp(reset.nextOffset(), log.startOffset(), log.stableOffset());
        OffsetRanges wanted = reset.unfinished().within(log.startOffset(), next);
        if (wanted.offsets() > JobQueue.MAX_LOCKED + JobQueue.MAX_WAITING) {
            return Results.rejected(Reason.MALFORMED, "a queue cannot have " + wanted.offsets() + " unfinished jobs");
        }
        OffsetRanges gaps = log.compaction().removed();
        List<JobRange> unfinished = new ArrayList<>();
        for (int i = 0; i < wanted.size(); i++) {
            for (long from = gaps.skip(wanted.from(i));
                    from < wanted.to(i);
                    from = gaps.skip(unfinished.getLast().to())) {
                unfinished.add(JobRange.fresh(from, Math.min(wanted.to(i), gaps.next(from))));
            }
        }
        return change(log.id, reset.queue(), nowMs, (changed, queue) -> {
            if (next < queue.nextOffset()) {
                cursorCommands.reread(changed, reset.queue(), next);
            }
            queue.reset(next, unfinished);
            CursorCommands.used(changed, reset.queue());
        });
    }

    /**
     * Applies all settlements or none.
     *
     * @param withResults if false, jobs whose records are gone are skipped. If true they are refused, because it is no longer known whether
     *     another consumer has stored results for them
     */
    @Nullable
    Result settle(List<Settlement> settlements, boolean withResults, long nowMs) {
        Settlement before = null;
        for (Settlement each : settlements.stream().sorted(BY_JOB).toList()) {
            if (before != null
                    && before.logId() == each.logId()
                    && before.queue().equals(each.queue())
                    && before.to() > each.from()) {
                return Results.rejected(
                        Reason.MALFORMED, "the job at offset " + each.from() + " occurs twice; settle it once");
            }
            Result refused = refuse(each, withResults, nowMs);
            if (refused != null) {
                return refused;
            }
            before = each;
        }
        for (Settlement each : settlements) {
            if (each.endsRedelivery()) {
                Objects.requireNonNull(byId.forChange(each.logId())).withCursors(cursors -> {
                    cursors.finish(each, nowMs);
                    return null;
                });
            } else {
                Result _ = change(each.logId(), each.queue(), nowMs, (_, queue) -> queue.settle(each, nowMs));
                CursorCommands.used(Objects.requireNonNull(byId.get(each.logId())), each.queue());
            }
        }
        return null;
    }

    private @Nullable Result refuse(Settlement settlement, boolean withResults, long nowMs) {
        if (settlement.endsRedelivery()) {
            LogState log = byId.forChange(settlement.logId());
            return log == null
                    ? missing(settlement.logId(), settlement.queue())
                    : CursorCommands.refusal(log, log.withCursors(cursors -> cursors.check(settlement)));
        }
        LogState log = byId.get(settlement.logId());
        JobQueue queue = log == null ? null : log.queues().get(settlement.queue());
        if (log == null || queue == null) {
            return missing(settlement.logId(), settlement.queue());
        }
        long from = Math.clamp(log.startOffset(), settlement.from(), settlement.to());
        long live = settlement.to()
                - from
                - log.compaction().removed().within(from, settlement.to()).offsets();
        long named = settlement.to() - settlement.from();
        if (queue.matches(settlement, nowMs) == (withResults ? named : live)) {
            return null;
        }
        String why = live < named
                ? "the log no longer has its record"
                : "it has been settled, was delivered again, has become a dead letter, or belongs to another queue";
        return Results.rejected(
                Reason.LOCK_LOST,
                "the receipt for the job at offset " + settlement.from() + " of log '" + log.name()
                        + "' is no longer valid: " + why,
                log,
                0);
    }

    private @Nullable Result change(long logId, String name, long nowMs, BiConsumer<LogState, JobQueue> change) {
        LogState log = byId.forChange(logId);
        JobQueue queue = log == null ? null : log.queues().get(name);
        if (log == null || queue == null) {
            return missing(logId, name);
        }
        return log.<@Nullable Result>withCursors(cursors -> {
            change.accept(log, queue);
            cursors.follow(name, nowMs);
            return null;
        });
    }

    private Result missing(long logId, String name) {
        LogState log = byId.get(logId);
        return log == null
                ? Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId)
                : Results.rejected(
                        Reason.QUEUE_NOT_FOUND,
                        LogName.problem(name).orElse("log '" + log.name() + "' has no queue '" + name + "'"));
    }
}
