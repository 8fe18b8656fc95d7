package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import io.walnut.wal.logs.Result.NotAppended;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Append;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.Command.AtomicAppend;
import io.walnut.wal.logs.command.Command.OpenProducer;
import io.walnut.wal.logs.command.Command.ResolveProducer;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.ProducerState;
import io.walnut.wal.logs.state.Producers;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/** Applies the commands that append batches, and those of their producers. Used by the applying thread. */
final class BatchCommands {
    private static final int MOST_UNPACKED = 4096;

    /** The ids of the logs whose producers were unpacked last. */
    private final Queue<Long> unpacked = new ArrayDeque<>();

    private final int mostUnpacked = Threshold.UNPACKED_LOGS.or(MOST_UNPACKED);

    private final AppliedPosition applied;
    private final LogsById byId;
    private final IndexState index;
    private final TransactionTable transactionTable;
    private final KeyState keyState;
    private final CursorCommands cursorCommands;
    private final QueueCommands queueCommands;
    private final TopicCommands topicCommands;
    private final TopicCursors topicCursors;

    BatchCommands(
            AppliedPosition applied,
            LogsById byId,
            IndexState index,
            TransactionTable transactionTable,
            KeyState keyState,
            CursorCommands cursorCommands,
            QueueCommands queueCommands,
            TopicCommands topicCommands,
            TopicCursors topicCursors) {
        this.applied = applied;
        this.byId = byId;
        this.index = index;
        this.transactionTable = transactionTable;
        this.keyState = keyState;
        this.cursorCommands = cursorCommands;
        this.queueCommands = queueCommands;
        this.topicCommands = topicCommands;
        this.topicCursors = topicCursors;
    }

    Result append(long lsn, Append append, long timestampMs) {
        leaveHiddenEnds(append.items());
        Map<Long, AppendOutcome> byKeys = append.allOrNone() ? checkKeys(append.items(), timestampMs) : null;
        Result refused = byKeys != null ? refuseAll(append.items(), byKeys) : null;
        return refused != null ? refused : append(lsn, append.items(), timestampMs, byKeys);
    }

    Result appendAtomically(long lsn, AtomicAppend atomic, long timestampMs) {
        leaveHiddenEnds(atomic.items());
        Map<Long, AppendOutcome> byKeys = checkKeys(atomic.items(), timestampMs);
        Result refused = refuseAll(atomic.items(), byKeys);
        if (refused != null) {
            return refused;
        }
        long repeated = atomic.items().stream().filter(this::isRepeated).count();
        if (repeated > 0 && repeated + byKeys.size() < atomic.items().size()) {
            return Results.rejected(
                    Reason.MALFORMED,
                    repeated + " of " + atomic.items().size()
                            + " batches were appended before; expected all or none: repeat a request unchanged");
        }
        if (repeated == 0) {
            refused = atomic.settlements().isEmpty()
                    ? cursorCommands.move(atomic.moves(), atomic.timestampMs())
                    : queueCommands.settle(atomic.settlements(), !atomic.items().isEmpty(), atomic.timestampMs());
            if (refused != null) {
                return refused;
            }
            atomic.moves().stream()
                    .filter(move -> move.offset() == Command.NO_CURSOR)
                    .forEach(move -> topicCursors.removed(move.logId(), move.cursor()));
        }
        return append(lsn, atomic.items(), timestampMs, byKeys);
    }

    /**
     * Calls {@link LogState#leaveHiddenEnd} on the log of each item with an expected offset. A batch that expects a hidden end is then
     * refused.
     */
    private void leaveHiddenEnds(List<AppendItem> items) {
        for (AppendItem item : items) {
            LogState log = item.expectedOffset() < 0 ? null : byId.forChange(item.logId());
            if (log != null) {
                log.leaveHiddenEnd();
            }
        }
    }

    /** Returns, by the id of its log, the outcome of each batch of an atomic append that is not appended because of its keys. */
    private Map<Long, AppendOutcome> checkKeys(List<AppendItem> items, long timestampMs) {
        Map<Long, AppendOutcome> outcomes = new HashMap<>();
        for (AppendItem item : items) {
            LogState log = byId.get(item.logId());
            AppendOutcome outcome = log == null ? null : keyState.check(log, item, timestampMs);
            if (outcome != null) {
                outcomes.put(item.logId(), outcome);
            }
        }
        return outcomes;
    }

    private boolean isRepeated(AppendItem item) {
        return Objects.requireNonNull(byId.get(item.logId())).check(item, applied.version()) instanceof Appended;
    }

    /** @param byKeys from {@link #checkKeys}, so that no batch of an atomic append can change the outcome of another; otherwise null */
    private Result append(
            long lsn, List<AppendItem> items, long timestampMs, @Nullable Map<Long, AppendOutcome> byKeys) {
        var outcomes = new ArrayList<AppendOutcome>(items.size());
        List<LogState> fenced = new ArrayList<>();
        List<Runnable> topicFences = new ArrayList<>();
        Collection<LogState> outdated = topicCommands.withOutdatedRoutes(items);
        outdated.forEach(first -> topicCommands.addBoundary(first, false));
        for (int slot = 0; slot < items.size(); slot++) {
            AppendItem item = items.get(slot);
            LogState log = byId.forChange(item.logId());
            if (log == null) {
                outcomes.add(noLog(item));
                continue;
            }
            NotAppended stale = transactionTable.refuse(item);
            if (stale != null) {
                outcomes.add(stale);
                continue;
            }
            AppendOutcome skipped = byKeys != null ? byKeys.get(log.id) : keyState.check(log, item, timestampMs);
            if (skipped != null) {
                outcomes.add(skipped);
                continue;
            }
            if (item.producerId() != 0 && log.unpack()) {
                unpacked.add(log.id);
            }
            boolean firstEpoch = item.writerEpoch() != Command.NO_EPOCH && log.writerEpoch() == Command.NO_EPOCH;
            boolean hadBatches;
            AppendOutcome outcome;
            synchronized (log) {
                // Batches in files do not count, because the maintenance may be about to find that all are dead.
                hadBatches = log.hasBatchesInHeap();
                outcome = log.append(lsn, slot, item, timestampMs, applied.version());
            }
            LogState oldest = unpacked.size() > mostUnpacked ? byId.forChange(unpacked.remove()) : null;
            if (oldest != null) {
                oldest.pack();
            }
            if (outcome instanceof Appended appended && !appended.duplicate()) {
                index.batchesInHeap.incrementAndGet();
                keyState.appended(log, item, appended);
                if (firstEpoch) {
                    fenced.add(log);
                }
                if (item.keys().fencesTopic()) {
                    topicFences.add(() -> topicCommands.appended(log, item.writerEpoch()));
                }
                if (!hadBatches) {
                    index.needed.update(log);
                }
            }
            outcomes.add(outcome);
            // Fence now, because the next batch of the entry may come from the former writer.
            if (byKeys == null) {
                topicFences.forEach(Runnable::run);
                topicFences.clear();
            }
        }
        topicFences.forEach(Runnable::run);
        outdated.forEach(first -> topicCommands.addBoundary(first, false));
        // Do this last, because an abort changes other logs, which an atomic append has already checked.
        fenced.forEach(log -> transactionTable.fenceWriters(log, timestampMs));
        return new Result.Appends(outcomes);
    }

    /**
     * Returns the result of an all-or-none append if one of its items is refused, otherwise null. Duplicates are not refused.
     */
    private @Nullable Result refuseAll(List<AppendItem> items, Map<Long, AppendOutcome> byKeys) {
        var seen = HashSet.<Long>newHashSet(items.size());
        boolean refused = false;
        for (AppendItem item : items) {
            if (!seen.add(item.logId())) {
                return Results.rejected(
                        Reason.MALFORMED, "all-or-none append: log id " + item.logId() + " occurs twice");
            }
            refused |= check(item, byKeys) instanceof NotAppended;
        }
        if (!refused) {
            return null;
        }
        return new Result.Appends(items.stream()
                .map(item -> Objects.requireNonNullElseGet(
                        check(item, byKeys),
                        () -> Objects.requireNonNull(byId.get(item.logId())).abandoned()))
                .toList());
    }

    /** Returns the outcome of a batch that is refused or a duplicate, or null if it may be appended. Changes nothing. */
    private @Nullable AppendOutcome check(AppendItem item, Map<Long, AppendOutcome> byKeys) {
        LogState log = byId.get(item.logId());
        if (log == null) {
            return noLog(item);
        }
        NotAppended stale = transactionTable.refuse(item);
        return stale != null ? stale : byKeys.getOrDefault(log.id, log.check(item, applied.version()));
    }

    private static NotAppended noLog(AppendItem item) {
        return new NotAppended(
                new Rejection(Reason.LOG_NOT_FOUND, "there is no log with the id " + item.logId(), 0, 0, 0));
    }

    Result open(OpenProducer open) {
        return withProducers(open.logId(), (log, producers) -> {
            ProducerState known = producers.get(open.producerId());
            if (open.remove()) {
                var before = known == null
                        ? new Result.Opened(0, 0)
                        : new Result.Opened(known.epoch, known.isOpened() ? known.appended : 0);
                producers.remove(open.producerId(), log.endOffset(), applied.version());
                return before;
            }
            if (known != null && open.epoch() != 0) {
                long current = Integer.toUnsignedLong(known.epoch);
                long wanted = Integer.toUnsignedLong(open.epoch());
                if (wanted < current || (wanted == current && known.nextSequence > 0)) {
                    String message = "producer %016x of log '%s' cannot begin epoch %d; expected one above %d"
                            .formatted(known.id, log.name(), wanted, current);
                    return Results.rejected(Reason.FENCED, message, log, current);
                }
            }
            ProducerState opened = producers.open(open.producerId(), open.epoch());
            if (opened == null) {
                String message = "log '" + log.name() + "' has " + Producers.MAX_OPENED
                        + " named producers, which is the maximum; remove those that are no longer used";
                return Results.rejected(Reason.TOO_MANY_PRODUCERS, message, log, 0);
            }
            return new Result.Opened(opened.epoch, opened.appended);
        });
    }

    Result resolve(ResolveProducer resolve) {
        return withProducers(resolve.logId(), (log, producers) -> {
            long records = producers.resolve(
                    resolve.producerId(), resolve.epoch(), resolve.beganAt(), log.endOffset(), applied.version());
            if (records == ProducerState.FORGOTTEN) {
                String message =
                        "log '%s' may have forgotten epoch %s of producer %016x; read the log to see what it appended"
                                .formatted(log.name(), Integer.toUnsignedString(resolve.epoch()), resolve.producerId());
                return Results.rejected(Reason.OUT_OF_SEQUENCE, message, log, 0);
            }
            return new Result.Opened(resolve.epoch(), records);
        });
    }

    /** The times are stored ones. */
    Result forgetIdle(List<Long> logIds, long beforeMs, long nowMs) {
        Result done = Result.applied();
        for (long logId : logIds) {
            Result _ = withProducers(logId, (log, producers) -> {
                producers.forgetIdle(
                        beforeMs, nowMs, log.endOffset(), producer -> transactionTable.needs(log, producer));
                return done;
            });
        }
        return done;
    }

    private Result withProducers(long logId, BiFunction<LogState, Producers, Result> action) {
        LogState log = byId.forChange(logId);
        return log == null
                ? Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId)
                : log.withProducers(producers -> action.apply(log, producers));
    }
}
