package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.LongPredicate;
import java.util.function.Supplier;

/** Reads the state of queues. Does no I/O. Thread-safe. */
public final class Queues {
    private final StateClock clock;
    private final LogsById byId;
    private final Schedules schedules;
    private final Supplier<HeapUsage> heapUsage;

    /**
     * What a take would find.
     *
     * @param due the number of jobs that are due again, counted up to a limit
     * @param nextOffset the first record that has never been delivered
     * @param fresh how many jobs from there on may be delivered. Gaps can make this an overestimate, but not when it is 1
     * @param dueMs when the next job is due again; {@link Long#MAX_VALUE} for never
     * @param unfinished the number of jobs that were delivered and are not finished
     */
    public record Supply(QueueSettings settings, long due, long nextOffset, long fresh, long dueMs, long unfinished) {}

    /** A queue in one log. */
    public record Id(long logId, String queue) {}

    /** Jobs of one queue that are to become dead letters. */
    public record Dead(long logId, String queue, QueueSettings settings, List<JobRange> ranges) {}

    Queues(StateClock clock, LogsById byId, Schedules schedules, Supplier<HeapUsage> heapUsage) {
        this.clock = clock;
        this.byId = byId;
        this.schedules = schedules;
        this.heapUsage = heapUsage;
    }

    private <T> Optional<T> read(long logId, String name, BiFunction<LogState, JobQueue, T> reader) {
        LogState log = byId.get(logId);
        if (log == null) {
            return Optional.empty();
        }
        synchronized (log) {
            return Optional.ofNullable(log.queues().get(name)).map(queue -> reader.apply(log, queue));
        }
    }

    /** Returns the settings of a queue. This method and the following ones return empty if the log or the queue does not exist. */
    public Optional<QueueSettings> settings(long logId, String name) {
        return read(logId, name, (_, queue) -> queue.settings());
    }

    /** Returns the lowest unfinished offset. */
    public Optional<Long> offset(long logId, String name) {
        return read(logId, name, (_, queue) -> queue.offset());
    }

    /** Describes a queue, in time linear in the number of unfinished ranges. */
    public Optional<QueueInfo> info(long logId, String name, long nowMs) {
        return read(logId, name, (log, queue) -> {
            long gaps = log.compaction()
                    .removed()
                    .within(queue.nextOffset(), log.endOffset())
                    .offsets();
            return queue.info(nowMs, log.endOffset() - queue.nextOffset() - gaps);
        });
    }

    /** Returns the jobs that were delivered and are not finished, sorted by offset. */
    public List<JobRange> unfinished(long logId, String name) {
        return read(logId, name, (_, queue) -> queue.ranges()).orElse(List.of());
    }

    public Optional<Supply> supply(long logId, String name, long nowMs, long mostDue) {
        return read(logId, name, (log, queue) -> {
            long next = log.compaction().removed().skip(queue.nextOffset());
            if (queue.settings().paused()) {
                return new Supply(queue.settings(), 0, next, 0, Long.MAX_VALUE, queue.unfinished());
            }
            return new Supply(
                    queue.settings(),
                    queue.dueJobs(nowMs, mostDue),
                    next,
                    Math.clamp(log.stableOffset() - next, 0, queue.room()),
                    queue.retryDueMs(),
                    queue.unfinished());
        });
    }

    /** Returns whether a take with this request id still has jobs. */
    public boolean hasRequest(long logId, String name, long requestId) {
        return read(logId, name, (_, queue) -> queue.hasRequest(requestId)).orElse(false);
    }

    /** Returns the queues that have a lock whose expiry time, past or future, matches {@code expiryMs}. Scans all logs. */
    public List<Id> withLocks(LongPredicate expiryMs) {
        List<Id> found = new ArrayList<>();
        byId.inOrder().forEachRemaining(log -> {
            synchronized (log) {
                log.queues().forEach((name, queue) -> {
                    if (queue.hasLock(expiryMs)) {
                        found.add(new Id(log.id, name));
                    }
                });
            }
        });
        return found;
    }

    /** Returns whether any queue has an unfinished job that was delivered. */
    public boolean hasJobs() {
        return heapUsage.get().jobs().count() > 0;
    }

    /** Returns up to {@code limit} ranges of each queue that has dead jobs. Does not look at the other logs. */
    public List<Dead> dead(long nowMs, int limit) {
        List<Dead> found = new ArrayList<>();
        if (heapUsage.get().cursors().count() == 0) {
            return found;
        }
        for (long logId : schedules.deadLetters.search(nowMs, clock.rewinds(), LogState::deadLetterDueMs)) {
            LogState log = byId.get(logId);
            if (log != null) {
                synchronized (log) {
                    log.queues()
                            .forEach((name, queue) ->
                                    found.add(new Dead(logId, name, queue.settings(), queue.dead(nowMs, limit))));
                }
            }
        }
        found.removeIf(dead -> dead.ranges.isEmpty());
        return found;
    }
}
