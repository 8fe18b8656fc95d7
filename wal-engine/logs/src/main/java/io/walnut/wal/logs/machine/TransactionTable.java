package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.TransactionInfo.Status;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.HeapMeter;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.ProducerState;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/**
 * The transactional ids, and the commands that begin and end their transactions. The offsets of an open transaction are kept by its
 * logs, in {@code LogTransactions}. All times are stored ones. One thread applies commands; any thread may read.
 *
 * <pre>
 *  init --&gt; EMPTY --join--&gt; OPEN --end or timeout--&gt; COMMITTED or ABORTED --join--&gt; OPEN ...
 * </pre>
 *
 * Invariant: an existing log has a transaction of a producer exactly if the producer's id is OPEN and lists that log.
 */
final class TransactionTable {
    static final int MAX_IDS = 100_000;
    static final int MAX_LOGS = LogSeries.MAX_LOGS;

    // Estimates of the heap.
    private static final int ID_BYTES = 180;
    private static final int LOG_BYTES = 28;

    private static final Result DONE = Result.applied();

    private final AppliedPosition applied;
    private final StateClock clock;
    private final Catalog catalog;
    private final IndexState index;
    private final Map<String, TransactionInfo> byId = new ConcurrentSkipListMap<>();
    private final Map<Long, TransactionInfo> byProducer = new ConcurrentHashMap<>();
    private final AtomicLong heapBytes = new AtomicLong();

    TransactionTable(AppliedPosition applied, StateClock clock, Catalog catalog, IndexState index) {
        this.applied = applied;
        this.clock = clock;
        this.catalog = catalog;
        this.index = index;
    }

    Result init(Command.InitTransactions init, long nowMs) {
        TransactionInfo known = byId.get(init.id());
        ProducerEpoch expected = init.expected();
        if (known == null && byProducer.size() >= MAX_IDS) {
            return Results.rejected(
                    Reason.TRANSACTION_LIMIT,
                    "there are " + MAX_IDS + " transactional ids, which is the maximum; reuse ids, or try again later");
        }
        if (known != null && expected != null && !expected.equals(known.producer())) {
            return expected.equals(known.previous())
                    ? new Result.Initialized(known.producer())
                    : new Result.Rejected(fenced(known, expected));
        }
        if (known != null) {
            endInLogs(known, false);
        }
        ProducerEpoch next = successor(known, init.newProducerId());
        put(new TransactionInfo(init.id(), next, expected, init.timeoutMs(), Status.EMPTY, nowMs, List.of()));
        return new Result.Initialized(next);
    }

    private ProducerEpoch successor(@Nullable TransactionInfo known, long newProducerId) {
        return known == null || known.producer().epoch() >= ProducerEpoch.MAX_EPOCH
                ? new ProducerEpoch(unusedProducerId(newProducerId), 0)
                : nextEpoch(known);
    }

    private long unusedProducerId(long proposed) {
        long id = proposed;
        while (byProducer.containsKey(id)) {
            id = id == Long.MAX_VALUE ? 1 : id + 1;
        }
        return id;
    }

    private static ProducerEpoch nextEpoch(TransactionInfo known) {
        return new ProducerEpoch(known.producer().producerId(), known.producer().epoch() + 1);
    }

    Result join(Command.JoinTransaction join, long nowMs) {
        return withCurrent(join.id(), join.producer(), known -> {
            Set<Long> added = new LinkedHashSet<>();
            for (long logId : join.logIds()) {
                LogState log = catalog.byId.get(logId);
                if (log == null) {
                    return Results.rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId);
                }
                if (log.openTransaction(join.producer().producerId()) == null) {
                    added.add(logId);
                }
            }
            List<Long> all = new ArrayList<>(known.logIds());
            all.addAll(added);
            if (all.size() > MAX_LOGS) {
                return Results.rejected(
                        Reason.TRANSACTION_LIMIT,
                        "the transaction would have " + all.size() + " logs, expected at most " + MAX_LOGS
                                + "; commit more often");
            }
            var open = new OpenTransaction(known.producer(), OffsetRanges.NONE);
            added.forEach(logId ->
                    Objects.requireNonNull(catalog.byId.forChange(logId)).join(open));
            // Forget the previous instance: a producer that is using its epoch has no reason to ask for that epoch
            // again.
            ProducerEpoch previous = applied.version() >= StateVersion.EPOCH_PER_TRANSACTION ? null : known.previous();
            put(new TransactionInfo(
                    known.id(),
                    known.producer(),
                    previous,
                    known.timeoutMs(),
                    Status.OPEN,
                    known.status() == Status.OPEN ? known.sinceMs() : nowMs,
                    all,
                    known.pinned()));
            return DONE;
        });
    }

    Result pin(Command.PinTransaction pin) {
        TransactionInfo known = byId.get(pin.id());
        if (known != null && known.status() == Status.OPEN && known.producer().equals(pin.producer())) {
            put(known.withPin());
        }
        return DONE;
    }

    Result end(Command.EndTransaction end, long nowMs) {
        if (end.endsEpoch()) {
            return endEpoch(end, nowMs);
        }
        TransactionInfo last = byId.get(end.id());
        if (applied.version() >= StateVersion.TIMEOUT_RECOVERY
                && !end.commit()
                && last != null
                && last.status() == Status.ABORTED
                && end.producer().equals(last.previous())) {
            return DONE; // the leader has aborted it already
        }
        return withCurrent(end.id(), end.producer(), known -> {
            Status outcome = end.commit() ? Status.COMMITTED : Status.ABORTED;
            if (known.status() == Status.OPEN) {
                endInLogs(known, end.commit());
                put(known.with(outcome, nowMs, List.of()));
            } else if (known.status() != outcome) {
                return notOpen(known, end);
            }
            return DONE;
        });
    }

    /** A request that arrives after this one has the old epoch, so it cannot act on the producer's next transaction. */
    private Result endEpoch(Command.EndTransaction end, long nowMs) {
        Status outcome = end.commit() ? Status.COMMITTED : Status.ABORTED;
        TransactionInfo last = byId.get(end.id());
        if (last != null
                && end.producer().equals(last.previous())
                && (last.status() == Status.COMMITTED || last.status() == Status.ABORTED)) {
            return last.status() == outcome ? new Result.Initialized(last.producer()) : notOpen(last, end);
        }
        return withCurrent(end.id(), end.producer(), known -> {
            if (end.commit() && known.status() != Status.OPEN) {
                return notOpen(known, end);
            }
            endInLogs(known, end.commit());
            ProducerEpoch next = successor(known, end.newProducerId());
            put(new TransactionInfo(known.id(), next, known.producer(), known.timeoutMs(), outcome, nowMs, List.of()));
            return new Result.Initialized(next);
        });
    }

    private static Result notOpen(TransactionInfo known, Command.EndTransaction end) {
        return Results.rejected(
                Reason.TRANSACTION_STATE,
                "cannot " + (end.commit() ? "commit" : "abort") + " a transaction that is "
                        + known.status().name().toLowerCase(Locale.ROOT) + "; expected an open one");
    }

    Result expire(Command.ExpireTransactions expire, long nowMs) {
        for (long producerId : expire.producerIds()) {
            TransactionInfo known = byProducer.get(producerId);
            if (known == null || !known.hasExpired(nowMs, expire.idleMs())) {
                continue;
            }
            if (known.status() == Status.OPEN) {
                abortAndFence(known, nowMs);
            } else {
                byId.remove(known.id());
                byProducer.remove(producerId);
                heapBytes.addAndGet(-heapBytes(known));
            }
        }
        return DONE;
    }

    /**
     * Aborts the transactions that have records in a log that gets its first writer epoch, so that the new writer can read the whole log.
     * Later epochs abort nothing: only the group coordinator writes transactions with an epoch, and its successor continues them.
     */
    void fenceWriters(LogState log, long nowMs) {
        if (applied.version() >= StateVersion.HIDDEN_RECORDS) {
            for (OpenTransaction open : log.openTransactions()) {
                if (open.offsets().size() > 0) {
                    abortAndFence(
                            Objects.requireNonNull(
                                    byProducer.get(open.producer().producerId())),
                            nowMs);
                }
            }
            log.leaveHiddenEnd();
        }
    }

    /** In the same epoch, the producer could join again and commit the second half of its transaction. */
    private void abortAndFence(TransactionInfo known, long nowMs) {
        endInLogs(known, false);
        ProducerEpoch previous = applied.version() >= StateVersion.TIMEOUT_RECOVERY
                        && known.producer().epoch() < ProducerEpoch.MAX_EPOCH
                ? known.producer()
                : null;
        put(new TransactionInfo(
                known.id(), nextEpoch(known), previous, known.timeoutMs(), Status.ABORTED, nowMs, List.of()));
    }

    private void endInLogs(TransactionInfo known, boolean commit) {
        long producerId = known.producer().producerId();
        for (long logId : known.logIds()) {
            LogState log = catalog.byId.recoverable(logId);
            if (log != null) {
                catalog.byId.beforeChange(log);
                if (!commit) {
                    index.abort(log, producerId);
                } else if (log.leave(producerId).size() > 0 && applied.version() >= StateVersion.HIDDEN_RECORDS) {
                    log.markEndAsHidden();
                }
                if (applied.version() >= StateVersion.ANY_SEQUENCE) {
                    log.keepLastBatch(producerId);
                }
            }
        }
    }

    /** Returns the refusal of a transactional batch whose producer is not the current one of an id, and otherwise null. */
    Result.@Nullable NotAppended refuse(Command.AppendItem item) {
        Result.Rejection refusal = item.transactional()
                ? refuse(byProducer.get(item.producerId()), new ProducerEpoch(item.producerId(), item.producerEpoch()))
                : null;
        return refusal == null ? null : new Result.NotAppended(refusal);
    }

    private static Result.@Nullable Rejection refuse(@Nullable TransactionInfo known, ProducerEpoch producer) {
        if (known == null || known.producer().producerId() != producer.producerId()) {
            return new Result.Rejection(
                    Reason.UNKNOWN_TRANSACTION,
                    "the transactional id of producer " + producer.producerId()
                            + " is unknown, has expired, or belongs to another producer",
                    0,
                    0,
                    0);
        }
        return producer.equals(known.producer()) && producer.epoch() <= ProducerEpoch.MAX_EPOCH
                ? null
                : fenced(known, producer);
    }

    private static Result.Rejection fenced(TransactionInfo known, ProducerEpoch producer) {
        return new Result.Rejection(
                Reason.FENCED,
                "epoch " + producer.epoch() + " of producer " + producer.producerId()
                        + " is not the current one: its transaction has timed out, or a newer producer uses its transactional id",
                0,
                0,
                known.producer().epoch());
    }

    private Result withCurrent(String id, ProducerEpoch producer, Function<TransactionInfo, Result> change) {
        TransactionInfo known = byId.get(id);
        Result.Rejection refusal = refuse(known, producer);
        return refusal != null ? new Result.Rejected(refusal) : change.apply(Objects.requireNonNull(known));
    }

    /** Adds or replaces an id. */
    void put(TransactionInfo next) {
        TransactionInfo old = byId.put(next.id(), next);
        byProducer.put(next.producer().producerId(), next);
        if (old != null && old.producer().producerId() != next.producer().producerId()) {
            byProducer.remove(old.producer().producerId());
        }
        heapBytes.addAndGet(heapBytes(next) - (old == null ? 0 : heapBytes(old)));
    }

    private static long heapBytes(TransactionInfo known) {
        return ID_BYTES
                + HeapMeter.stringBytes(known.id())
                + (long) LOG_BYTES * known.logIds().size();
    }

    @Nullable
    TransactionInfo get(String id) {
        return byId.get(id);
    }

    /** Returns whether a producer belongs to a transactional id. */
    boolean knows(long producerId) {
        return byProducer.containsKey(producerId);
    }

    /** Returns whether a log must keep a producer, however long it has been idle. */
    boolean needs(LogState log, ProducerState producer) {
        if (applied.version() >= StateVersion.ANY_SEQUENCE) {
            return log.openTransaction(producer.id) != null;
        }
        TransactionInfo known = byProducer.get(producer.id);
        return known != null && known.producer().epoch() == producer.epoch;
    }

    /** Returns a copy of the table, sorted by id. */
    List<TransactionInfo> all() {
        return List.copyOf(byId.values());
    }

    /** See {@link Transactions#expiry}. */
    List<Command> expiry(long visibleMs, long idleMs, int idsPerCommand) {
        long nowMs = clock.storedTime(visibleMs);
        return byProducer.values().stream()
                .filter(known -> known.hasExpired(nowMs, idleMs))
                .map(known -> known.producer().producerId())
                .gather(Gatherers.windowFixed(idsPerCommand))
                .<Command>map(ids -> new Command.ExpireTransactions(visibleMs, idleMs, ids))
                .toList();
    }

    HeapUsage.Amount heapUsage() {
        return new HeapUsage.Amount(byProducer.size(), heapBytes.get());
    }

    /** @param joined the number of open transactions, added up over all logs */
    void checkInvariants(Violations violations, long joined) {
        long bytes = 0;
        long listed = 0;
        for (TransactionInfo known : byId.values()) {
            long producerId = known.producer().producerId();
            violations.check(known.equals(byProducer.get(producerId)), "a transactional id is found by its producer");
            violations.check(
                    known.status() == Status.OPEN || (known.logIds().isEmpty() && !known.pinned()),
                    "only an open transaction has logs or a pin");
            for (long logId : known.logIds()) {
                LogState log = catalog.byId.recoverable(logId);
                if (log != null) {
                    OpenTransaction open = log.openTransaction(producerId);
                    violations.check(
                            open != null && open.producer().equals(known.producer()),
                            "a log has the transactions that list it");
                    listed++;
                }
            }
            bytes += heapBytes(known);
        }
        violations.checkEqual(joined, listed, "a log has the transactions that list it");
        violations.checkEqual(byProducer.size(), byId.size(), "a transactional id is found by its producer");
        violations.checkEqual(heapBytes.get(), bytes, "the heap of transactional ids is counted");
    }
}
