package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/** What one log knows of its producers. See "Appending exactly once" in docs/develop/protocol.md, and "Idle producers" in docs/reference/errors.md. */
public final class ModelProducers {
    private static final int REMEMBERED_BATCHES = 32;
    private static final int REMEMBERED_EPOCHS = 8;

    private final Model model;
    private final ModelLog log;
    private final boolean isFromVersionOne;

    /** Ordered by last use, the most recent last. */
    private final Map<Long, Producer> byId = new LinkedHashMap<>();

    /** The producers that the log has ever forgotten because it had too many. */
    public final Set<Long> evicted = new HashSet<>();

    /** The last entry with which the log has forgotten each producer. */
    private final Map<Long, Long> forgotten = new HashMap<>();

    /** The end of the log when it last forgot one. */
    private long forgottenEnd;

    private static final class Producer {
        final List<Batch> batches = new ArrayList<>();
        final Map<Integer, Long> recordsByEpoch = new HashMap<>();
        int epoch;
        long next;
        boolean named;

        /** The number of records since the producer was first opened, and the number in the epoch that this opening has ended. */
        long total;

        long usedMs;
        long usedIndex;

        /** Whether the log may have known it before. */
        boolean mayHaveReturned;

        /** The epoch in which the last rename has left it. */
        int renamedEpoch = -1;

        void begin(int newEpoch) {
            if (next > 0) {
                recordsByEpoch.put(epoch, next);
            }
            epoch = newEpoch;
            next = 0;
            batches.clear();
        }
    }

    private record Batch(long sequence, int count, long offset) {}

    ModelProducers(Model model, ModelLog log) {
        this.model = model;
        this.log = log;
        this.isFromVersionOne = model.version() == 1;
    }

    public Set<Long> ids() {
        return Set.copyOf(byId.keySet());
    }

    public boolean hasForgottenSince(long id, long index) {
        return forgotten.getOrDefault(id, -1L) >= index;
    }

    void compare() {
        Map<Long, Integer> found = new HashMap<>();
        model.replica
                .producers()
                .of(log.id)
                .forEach(info ->
                        found.put(info.producer().producerId(), info.producer().epoch()));
        Map<Long, Integer> expected = Maps.transformValues(byId, producer -> producer.epoch);
        check(
                found.equals(expected),
                "a log remembers its recent producers",
                () -> log.name + " has the epochs " + found + ", expected " + expected);
    }

    /** Returns the offset of the batch that an item repeats. */
    Optional<Long> original(Command.AppendItem item) {
        Producer known = byId.get(item.producerId());
        return known == null || known.epoch != item.producerEpoch()
                ? Optional.empty()
                : known.batches.stream()
                        .filter(batch -> batch.sequence == item.sequence() && batch.count == item.count())
                        .map(Batch::offset)
                        .filter(offset -> !item.transactional() || log.records.get(offset).open)
                        .findAny();
    }

    /** For an item that is not a repeat. */
    Grounds grounds(Command.AppendItem item) {
        Producer known = byId.get(item.producerId());
        if (known == null) {
            boolean anySequence =
                    item.expectedOffset() == Command.ANY_SEQUENCE && model.version() >= StateVersion.ANY_SEQUENCE;
            // log_service.proto, began_at: "If it has forgotten any that appended since this offset, it may refuse the
            // first
            // batch". Bug: evicted-producer-looks-new.
            return new Grounds()
                    .must(item.producerId() != 0 && item.sequence() != 0 && !anySequence, Reason.OUT_OF_SEQUENCE)
                    .must(
                            model.transactions.logsOf(item.producerId()).anyMatch(id -> id == log.id),
                            Reason.OUT_OF_SEQUENCE)
                    .may(item.producerId() != 0 && item.beganAt() < forgottenEnd, Reason.OUT_OF_SEQUENCE);
        }
        return new Grounds()
                .must(item.producerEpoch() < known.epoch, Reason.FENCED)
                .must(
                        item.sequence() != (item.producerEpoch() == known.epoch ? known.next : 0),
                        Reason.OUT_OF_SEQUENCE);
    }

    void appended(Command.AppendItem item, Result.Appended batch) {
        if (item.producerId() != 0) {
            Producer producer = use(item.producerId(), item.producerEpoch());
            if (producer.epoch != item.producerEpoch()) {
                producer.begin(item.producerEpoch());
            }
            producer.batches.add(new Batch(item.sequence(), item.count(), batch.firstOffset()));
            if (producer.batches.size() > REMEMBERED_BATCHES) {
                producer.batches.removeFirst();
            }
            model.returns.appended(log, item);
            producer.next = item.sequence() + item.count();
            producer.total += item.count();
            producer.usedMs = batch.timestampMs();
            producer.usedIndex = model.index();
            evict();
        }
    }

    /**
     * Follows the table in errors.md: "Each such rename ends one epoch". Version 5 of the state keeps the producers, and the leader refuses
     * them. Bug: first-rename-ends-epochs.
     */
    void renamed() {
        if (model.version() < StateVersion.RETURNED_LOGS) {
            return;
        }
        byId.forEach((id, producer) -> {
            if (!producer.named && !model.transactions.hasJoined(id, log)) {
                boolean again = model.returns.wasRenamed(log)
                        || (producer.next > 0 && model.returns.precedesSwitch(producer.usedIndex));
                producer.begin(producer.epoch + (again && !model.transactions.knows(id) ? 1 : 0));
                producer.recordsByEpoch.clear();
                producer.renamedEpoch = producer.epoch;
                producer.mayHaveReturned = true;
            }
        });
    }

    /** Returns whether a rename has made an epoch of a producer begin at sequence 0. */
    public boolean hasRestarted(long id, int epoch) {
        return byId.containsKey(id) && epoch <= byId.get(id).renamedEpoch;
    }

    boolean hasEndedAtRename(long id, int epoch) {
        return byId.containsKey(id) && epoch < byId.get(id).renamedEpoch;
    }

    private Producer use(long id, int epoch) {
        Producer producer = byId.remove(id);
        if (producer == null) {
            producer = new Producer();
            producer.epoch = epoch;
            producer.mayHaveReturned = !forgotten.isEmpty();
        }
        byId.put(id, producer);
        return producer;
    }

    Grounds grounds(Command.OpenProducer open) {
        Producer known = byId.get(open.producerId());
        return new Grounds()
                .must(!log.exists(), Reason.LOG_NOT_FOUND)
                .must(
                        !open.remove() && (known == null || !known.named) && named() == model.limits.maxNamedProducers,
                        Reason.TOO_MANY_PRODUCERS)
                .must(
                        !open.remove()
                                && open.epoch() != 0
                                && known != null
                                && (known.epoch > open.epoch() || (known.epoch == open.epoch() && known.next > 0)),
                        Reason.FENCED);
    }

    long named() {
        return byId.values().stream().filter(producer -> producer.named).count();
    }

    void open(Command.OpenProducer open, Result.Opened result) {
        if (open.remove()) {
            if (byId.containsKey(open.producerId()) && byId.get(open.producerId()).named) {
                Producer producer = use(open.producerId(), 0);
                producer.named = false;
                producer.begin(producer.epoch + 1);
                if (mayLackRoom(1)
                        && model.replica
                                .producers()
                                .position(log.id, open.producerId())
                                .isEmpty()) {
                    evict(open.producerId());
                }
                evict();
            }
            return;
        }
        Producer producer = use(open.producerId(), 0);
        producer.total = producer.named ? producer.total : producer.next;
        producer.named = true;
        producer.begin(open.epoch() == 0 ? producer.epoch + 1 : open.epoch());
        check(
                result.equals(new Result.Opened(producer.epoch, producer.total)),
                "a named producer resumes exactly",
                () -> result + ", expected epoch " + producer.epoch + " and " + producer.total + " records");
    }

    Grounds grounds(Command.ResolveProducer resolve) {
        Producer known = byId.get(resolve.producerId());
        boolean forgettable = known == null
                ? !forgotten.isEmpty() || mayLackRoom(0)
                : known.mayHaveReturned
                        || known.recordsByEpoch.size() >= REMEMBERED_EPOCHS
                        || (isFromVersionOne && model.version() > 1);
        return new Grounds().must(!log.exists(), Reason.LOG_NOT_FOUND).may(forgettable, Reason.OUT_OF_SEQUENCE);
    }

    /** The result is null if the log no longer knows the epoch. It ends the epoch all the same. */
    void resolve(Command.ResolveProducer resolve, Result.Opened result) {
        if (result == null
                && (!log.exists()
                        || model.replica
                                .producers()
                                .position(log.id, resolve.producerId())
                                .isEmpty())) {
            return;
        }
        Producer producer = use(resolve.producerId(), resolve.epoch());
        if (producer.epoch <= resolve.epoch()) {
            producer.begin(resolve.epoch() + 1);
        }
        long records = producer.recordsByEpoch.getOrDefault(resolve.epoch(), 0L);
        check(
                result == null || result.appended() == records,
                "resolve tells the outcome",
                () -> result + ", expected " + records + " records");
        evict();
    }

    void forget(Command.ForgetProducers forget) {
        judgeForgotten(id -> {
            Producer producer = byId.get(id);
            return producer.usedMs + forget.idleMs() <= model.nowMs + model.clocks.slackSince(producer.usedIndex)
                    && (!model.transactions.hasJoined(id, log) || isOutdated(id, producer));
        });
    }

    /** Release 0.3.0 keeps only the epoch that has the transaction. A newer epoch begins a new sequence, so it needs no older one. */
    private boolean isOutdated(long id, Producer producer) {
        return model.version() < StateVersion.ANY_SEQUENCE && model.transactions.epochOf(id) != producer.epoch;
    }

    private void evict() {
        if (byId.size() > model.limits.maxProducers) {
            List<Long> unnamed = unnamed();
            if (unnamed.size() > model.limits.maxProducers) {
                evict(unnamed.getFirst());
            }
        }
    }

    private void evict(long id) {
        evicted.add(id);
        forget(id);
    }

    private void forget(long id) {
        byId.remove(id);
        forgotten.put(id, model.index());
        forgottenEnd = log.end;
    }

    private List<Long> unnamed() {
        return byId.keySet().stream().filter(id -> !byId.get(id).named).toList();
    }

    /** Returns whether the log is at its limit, not counting the newest producers, and the oldest one has ended its epoch. */
    private boolean mayLackRoom(int newest) {
        List<Long> unnamed = unnamed();
        return unnamed.size() - newest == model.limits.maxProducers
                && byId.get(unnamed.getFirst()).batches.isEmpty();
    }

    private void judgeForgotten(Predicate<Long> isIdle) {
        for (long id : List.copyOf(byId.keySet())) {
            if (model.replica.producers().position(log.id, id).isEmpty()) {
                check(
                        !byId.get(id).named && isIdle.test(id),
                        "a log forgets only idle producers",
                        () -> log.name + " has forgotten producer " + id);
                forget(id);
            }
        }
    }
}
