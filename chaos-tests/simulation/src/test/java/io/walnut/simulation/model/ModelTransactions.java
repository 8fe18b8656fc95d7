package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/** The open transactions, and the reasons for which one may end. See "Transactions" in docs/start/guarantees.md. */
public final class ModelTransactions {
    private final Model model;
    private final Map<Long, Open> byProducer = new TreeMap<>();
    private final Set<Long> fenced = new HashSet<>();

    private final Map<ModelRecord, Consumer<Boolean>> listeners = new HashMap<>();

    private record Open(String id, ProducerEpoch producer, long deadlineMs, List<ModelRecord> records) {}

    ModelTransactions(Model model) {
        this.model = model;
    }

    /** Tells the listener whether the record's transaction commits, if a request in its epoch ends it. */
    public void whenEnded(ModelRecord record, Consumer<Boolean> listener) {
        listeners.put(record, listener);
    }

    void join(Command.JoinTransaction join) {
        long deadlineMs = join.timestampMs()
                + model.replica.transaction(join.id()).orElseThrow().timeoutMs();
        byProducer.putIfAbsent(
                join.producer().producerId(), new Open(join.id(), join.producer(), deadlineMs, new ArrayList<>()));
    }

    void add(long producerId, ModelRecord record) {
        check(byProducer.containsKey(producerId), "a transactional record has an open transaction", record::toString);
        record.open = true;
        byProducer.get(producerId).records.add(record);
    }

    /** Notes that a log gets its first writer epoch. */
    void fence(ModelLog log) {
        byProducer.forEach((producerId, open) -> {
            if (model.version() >= StateVersion.HIDDEN_RECORDS
                    && open.records.stream().anyMatch(record -> record.log.equals(log))) {
                fenced.add(producerId);
            }
        });
    }

    /** The command is null if it was rejected. */
    void judge(Command command) {
        for (Open open : List.copyOf(byProducer.values())) {
            boolean ended = model.replica
                    .transaction(open.id)
                    .filter(now -> now.status() == TransactionInfo.Status.OPEN)
                    .isEmpty();
            if (command instanceof Command.EndTransaction end && end.producer().equals(open.producer)) {
                open.records.forEach(
                        record -> listeners.getOrDefault(record, _ -> {}).accept(end.commit()));
                end(open, end.commit());
            } else if (fenced.remove(open.producer.producerId())) {
                end(open, false);
            } else if (ended) {
                check(mayAbort(command, open), "only a timeout or a newer writer aborts a transaction", () -> open.id);
                model.say("The leader aborts the transaction of " + open.id + ".");
                end(open, false);
            }
        }
    }

    private boolean mayAbort(Command command, Open open) {
        return switch (command) {
            case Command.InitTransactions init -> init.id().equals(open.id);
            // Only a restore uses the idle time 0.
            case Command.ExpireTransactions expire -> expire.idleMs() == 0 || model.mayHaveReached(open.deadlineMs);
            case null, default -> false;
        };
    }

    private void end(Open open, boolean commit) {
        byProducer.remove(open.producer.producerId());
        for (ModelRecord record : open.records) {
            record.open = false;
            record.decidedIndex = model.index();
            record.log.mark(commit ? Feature.COMMIT : Feature.ABORT);
            if (!commit) {
                record.remove(ModelRecord.Removal.ABORTED, model.index());
            }
        }
    }
}
