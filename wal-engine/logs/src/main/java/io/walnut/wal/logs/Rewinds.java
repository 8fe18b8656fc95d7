package io.walnut.wal.logs;

import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import java.util.List;
import java.util.stream.Stream;

/**
 * The occasions on which the time of the logs was set back, oldest first. Converts between the timestamps that the state stores,
 * which never decrease, and the times that users see. Without a rewind, both are the same. See ADR 36.
 *
 * <pre>
 *  stored    ---- to ------------ from ---------&gt;
 *  visible   ---- to
 *                 to ---------&gt;
 * </pre>
 *
 * A rewind changes no stored timestamp, so it can be undone if the clock that asked for it turns out to have been behind.
 */
public record Rewinds(List<Step> steps) {
    public static final Rewinds NONE = new Rewinds(List.of());

    /** Maximum number of rewinds that a state keeps. */
    public static final int MAX = 1_000;

    /** The visible time went back from {@code fromMs} to {@code toMs}. Invariant: {@code 0 <= toMs < fromMs}. */
    public record Step(long fromMs, long toMs) {
        public long distanceMs() {
            return fromMs - toMs;
        }

        public long apply(long timeMs) {
            return timeMs <= toMs ? timeMs : Math.max(toMs, timeMs - distanceMs());
        }
    }

    public Rewinds {
        steps = List.copyOf(steps);
    }

    public Rewinds then(Step step) {
        return new Rewinds(Stream.concat(steps.stream(), Stream.of(step)).toList());
    }

    /** Returns the time that users see for a stored timestamp. */
    public long visible(long storedMs) {
        long timeMs = storedMs;
        for (int i = 0; i < steps.size(); i++) {
            timeMs = steps.get(i).apply(timeMs);
        }
        return timeMs;
    }

    /** Returns the lowest stored timestamp that users see as this time or a later one. */
    public long stored(long visibleMs) {
        long timeMs = visibleMs;
        for (int i = steps.size() - 1; i >= 0; i--) {
            Step step = steps.get(i);
            if (timeMs > step.toMs) {
                timeMs += Math.min(step.distanceMs(), Long.MAX_VALUE - timeMs);
            }
        }
        return timeMs;
    }

    /** Returns whether the last rewind can still be undone, because the time has not caught up with where it was before. */
    public boolean isProvisional(long lastStoredMs) {
        return !steps.isEmpty() && visible(lastStoredMs) < steps.getLast().fromMs;
    }

    /**
     * Returns the rewinds that remain when the next command has this time. A provisional one is undone if the clock has leapt
     * over half of its distance: the clock was probably behind, and the records would otherwise age by the leap and expire early.
     */
    public Rewinds at(long lastStoredMs, long nowMs) {
        Rewinds left = this;
        while (left.hasPassed(lastStoredMs, nowMs, 2)) {
            left = new Rewinds(left.steps.subList(0, left.steps.size() - 1));
        }
        return left;
    }

    /** Returns whether a command should carry this time into the state, so that a mere pause is not taken for a leap. */
    public boolean needsTick(long lastStoredMs, long nowMs) {
        return hasPassed(lastStoredMs, nowMs, 8);
    }

    private boolean hasPassed(long lastStoredMs, long nowMs, int divisor) {
        if (!isProvisional(lastStoredMs)) {
            return false;
        }
        long lastMs = visible(lastStoredMs);
        return nowMs > lastMs && nowMs - lastMs >= steps.getLast().distanceMs() / divisor;
    }

    // ---- values that leave the state

    public LogInfo visible(LogInfo log) {
        return steps.isEmpty()
                ? log
                : new LogInfo(
                        log.id(),
                        log.name(),
                        log.startOffset(),
                        log.endOffset(),
                        log.sealed(),
                        visible(log.createdMs()),
                        visible(log.lastAppendMs()));
    }

    public LogDetails visible(LogDetails log) {
        return steps.isEmpty()
                ? log
                : new LogDetails(visible(log.info()), log.settings(), log.bytes(), log.writerEpoch(), log.cursors());
    }

    public List<BatchLocation> visible(List<BatchLocation> batches) {
        return steps.isEmpty() ? batches : batches.stream().map(this::visible).toList();
    }

    public BatchLocation visible(BatchLocation batch) {
        return steps.isEmpty()
                ? batch
                : new BatchLocation(
                        batch.lsn(),
                        batch.slot(),
                        batch.baseOffset(),
                        batch.count(),
                        visible(batch.timestampMs()),
                        batch.bytes(),
                        batch.recordTimes());
    }

    public TransactionInfo visible(TransactionInfo known) {
        return steps.isEmpty()
                ? known
                : new TransactionInfo(
                        known.id(),
                        known.producer(),
                        known.previous(),
                        known.timeoutMs(),
                        known.status(),
                        visible(known.sinceMs()),
                        known.logIds(),
                        known.pinned());
    }

    public Result visible(Result result) {
        if (steps.isEmpty()) {
            return result;
        }
        return switch (result) {
            case Result.Done(LogInfo log) -> new Result.Done(visible(log));
            case Result.Appends(List<AppendOutcome> outcomes) ->
                new Result.Appends(outcomes.stream().map(this::visible).toList());
            case Result.Rejected _, Result.Opened _, Result.Leased _, Result.Initialized _, Result.Queues _ -> result;
        };
    }

    private AppendOutcome visible(AppendOutcome outcome) {
        return outcome instanceof Appended(long firstOffset, long nextOffset, long timestampMs, boolean duplicate)
                ? new Appended(firstOffset, nextOffset, visible(timestampMs), duplicate)
                : outcome;
    }
}
