package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.TransactionInfo.Status;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The transactional ids and their transactions. See docs/reference/transactions.md and docs/internals/format-logs.md. */
public final class ModelTransactions {
    private final Model model;
    private final Map<String, Id> byName = new TreeMap<>();
    private final Map<Long, Id> byProducer = new HashMap<>();
    private final Map<ModelRecord, Consumer<Boolean>> listeners = new HashMap<>();

    private static final class Id {
        final String name;
        final Set<Long> logIds = new LinkedHashSet<>();
        final List<ModelRecord> records = new ArrayList<>();
        ProducerEpoch producer;

        /** The producer instance that may ask for the current epoch, or null. */
        ProducerEpoch previous;

        int timeoutMs;
        Status status = Status.EMPTY;
        long sinceMs;
        long sinceIndex;

        Id(String name) {
            this.name = name;
        }

        @Override
        public String toString() {
            return name + " (" + producer + ", " + status + ")";
        }
    }

    ModelTransactions(Model model) {
        this.model = model;
    }

    /** Tells the listener whether the record's transaction commits, if a request in its epoch ends it. */
    public void whenEnded(ModelRecord record, Consumer<Boolean> listener) {
        listeners.put(record, listener);
    }

    /** Returns the transactional ids, sorted. */
    public List<String> ids() {
        return List.copyOf(byName.keySet());
    }

    /** Checks the description of a transactional id. */
    public void compare(TransactionInfo found) {
        Id id = byName.get(found.id());
        check(
                id != null
                        && found.producer().equals(id.producer)
                        && found.status() == id.status
                        && found.timeoutMs() == id.timeoutMs
                        && found.logIds().equals(List.copyOf(id.logIds)),
                "a transactional id is as its commands have left it",
                () -> found + ", expected " + id);
    }

    public boolean knows(long producerId) {
        return byProducer.containsKey(producerId);
    }

    boolean hasJoined(long producerId, ModelLog log) {
        return byProducer.containsKey(producerId)
                && byProducer.get(producerId).logIds.contains(log.id);
    }

    /** Returns the ids of the logs in which the open transaction of a transactional id has records. */
    Stream<Long> logsOf(String name) {
        return Stream.ofNullable(byName.get(name))
                .flatMap(id -> id.records.stream())
                .map(record -> record.log.id);
    }

    Stream<Long> logsOf(long producerId) {
        return Stream.ofNullable(byProducer.get(producerId)).flatMap(id -> logsOf(id.name));
    }

    int epochOf(long producerId) {
        return byProducer.get(producerId).producer.epoch();
    }

    private static Grounds current(Id id, ProducerEpoch producer) {
        boolean known = id != null && id.producer.producerId() == producer.producerId();
        return new Grounds()
                .must(!known, Reason.UNKNOWN_TRANSACTION)
                .must(known && id.producer.epoch() != producer.epoch(), Reason.FENCED);
    }

    Grounds grounds(Command.AppendItem item, ModelLog log) {
        Grounds grounds = item.transactional()
                ? current(byProducer.get(item.producerId()), new ProducerEpoch(item.producerId(), item.producerEpoch()))
                : new Grounds();
        return grounds.must(item.transactional() != hasJoined(item.producerId(), log), Reason.TRANSACTION_STATE);
    }

    Grounds grounds(Command.InitTransactions init) {
        Id id = byName.get(init.id());
        ProducerEpoch expected = init.expected();
        return new Grounds()
                .must(
                        id != null
                                && expected != null
                                && !expected.equals(id.producer)
                                && !expected.equals(id.previous),
                        Reason.FENCED);
    }

    void init(Command.InitTransactions init, ProducerEpoch result) {
        Id id = byName.computeIfAbsent(init.id(), Id::new);
        if (id.producer == null) {
            check(
                    result.epoch() == 0 && !byProducer.containsKey(result.producerId()),
                    "each epoch is new",
                    result::toString);
            id.producer = result;
            byProducer.put(result.producerId(), id);
        } else if (init.expected() == null || init.expected().equals(id.producer)) {
            abortForLeader(id);
            id.producer = next(id.producer);
        } else {
            check(result.equals(id.producer), "each epoch is new", () -> result + " for a repeat, expected " + id);
            return;
        }
        check(result.equals(id.producer), "each epoch is new", () -> result + ", expected " + id);
        id.previous = init.expected();
        id.timeoutMs = init.timeoutMs();
        enter(id, Status.EMPTY, init.timestampMs());
    }

    private static ProducerEpoch next(ProducerEpoch producer) {
        return new ProducerEpoch(producer.producerId(), producer.epoch() + 1);
    }

    private void enter(Id id, Status status, long timeMs) {
        id.status = status;
        id.sinceMs = timeMs;
        id.sinceIndex = model.index();
    }

    Grounds grounds(Command.JoinTransaction join) {
        return current(byName.get(join.id()), join.producer())
                .must(join.logIds().stream().anyMatch(logId -> !model.log(logId).exists()), Reason.LOG_NOT_FOUND);
    }

    void join(Command.JoinTransaction join) {
        Id id = byName.get(join.id());
        id.logIds.addAll(join.logIds());
        if (id.status != Status.OPEN) {
            enter(id, Status.OPEN, join.timestampMs());
        }
        if (model.version() >= StateVersion.EPOCH_PER_TRANSACTION) {
            id.previous = null;
        }
    }

    void add(long producerId, ModelRecord record) {
        record.open = true;
        record.log.undecided.add(record.offset);
        byProducer.get(producerId).records.add(record);
    }

    /** Whether the request comes from the previous epoch, whose transaction has ended. */
    private boolean isLate(Command.EndTransaction end) {
        Id id = byName.get(end.id());
        return id != null
                && end.producer().equals(id.previous)
                && (end.endsEpoch()
                        ? id.status == Status.COMMITTED || id.status == Status.ABORTED
                        : id.status == Status.ABORTED
                                && !end.commit()
                                && model.version() >= StateVersion.TIMEOUT_RECOVERY);
    }

    Grounds grounds(Command.EndTransaction end) {
        Id id = byName.get(end.id());
        Status outcome = end.commit() ? Status.COMMITTED : Status.ABORTED;
        if (isLate(end)) {
            return new Grounds().must(id.status != outcome, Reason.TRANSACTION_STATE);
        }
        boolean possible =
                id == null || id.status == Status.OPEN || (end.endsEpoch() ? !end.commit() : id.status == outcome);
        return current(id, end.producer()).must(!possible, Reason.TRANSACTION_STATE);
    }

    void end(Command.EndTransaction end, Result result) {
        Id id = byName.get(end.id());
        if (!isLate(end) && (id.status == Status.OPEN || end.endsEpoch())) {
            id.records.forEach(record -> listeners.getOrDefault(record, _ -> {}).accept(end.commit()));
            decide(id, end.commit());
            enter(id, end.commit() ? Status.COMMITTED : Status.ABORTED, end.timestampMs());
            if (end.endsEpoch()) {
                id.previous = id.producer;
                id.producer = next(id.producer);
            }
        }
        check(
                !end.endsEpoch() || result.equals(new Result.Initialized(id.producer)),
                "each epoch is new",
                () -> result + ", expected " + id);
    }

    /** Only a restore uses the idle time 0. */
    void expire(Command.ExpireTransactions expire) {
        for (long producerId : expire.producerIds()) {
            Id id = byProducer.get(producerId);
            TransactionInfo now = id == null
                    ? null
                    : model.replica.transactions().find(id.name).orElse(null);
            if (id != null && (now == null || now.status() != id.status)) {
                long limitMs = id.status == Status.OPEN ? id.timeoutMs : expire.idleMs();
                check(
                        expire.idleMs() == 0 || model.mayHaveReached(id.sinceMs + limitMs, id.sinceIndex),
                        "only a timeout or a newer writer aborts a transaction",
                        id::toString);
                if (id.status == Status.OPEN) {
                    abortAndFence(id, expire.timestampMs());
                } else {
                    byName.remove(id.name);
                    byProducer.remove(producerId);
                }
            }
        }
    }

    /** For a log that gets its first writer epoch. */
    void fence(ModelLog log) {
        if (model.version() >= StateVersion.HIDDEN_RECORDS) {
            for (Id id : byName.values()) {
                if (id.records.stream().anyMatch(record -> record.log.equals(log))) {
                    abortAndFence(id, 0);
                }
            }
            log.leaveHiddenEnd();
        }
    }

    private void abortAndFence(Id id, long timeMs) {
        abortForLeader(id);
        id.previous = model.version() >= StateVersion.TIMEOUT_RECOVERY ? id.producer : null;
        id.producer = next(id.producer);
        enter(id, Status.ABORTED, timeMs);
    }

    private void abortForLeader(Id id) {
        if (id.status == Status.OPEN) {
            model.say("The leader aborts the transaction of " + id.name + ".");
            decide(id, false);
        }
    }

    private void decide(Id id, boolean commit) {
        for (ModelRecord record : id.records) {
            record.open = false;
            record.log.undecided.remove(record.offset);
            record.decidedIndex = model.index();
            if (!commit) {
                record.remove(ModelRecord.Removal.ABORTED, model.index());
            }
        }
        id.records.stream().map(record -> record.log).distinct().forEach(log -> {
            if (commit) {
                log.endWasHidden = model.version() >= StateVersion.HIDDEN_RECORDS;
            } else if (!log.sealed) {
                log.moveEnd(log.end + 1);
            }
        });
        id.records.clear();
        id.logIds.clear();
    }

    /** Checks the ids against the state. */
    void compare() {
        List<TransactionInfo> found = model.replica.transactions().all();
        check(found.size() == byName.size(), "a transactional id is as its commands have left it", found::toString);
        found.forEach(this::compare);
    }
}
