package io.walnut.chaos.check;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Outcome;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Checks one Kafka transaction. It is committed if its commit succeeded. It is aborted if its producer never asked to commit it, or
 * aborted it. Otherwise, its outcome is unknown, and readers must see either all of its acknowledged records or none.
 */
final class TransactionRule {
    private final Rules rules;
    private final List<Operation> calls;
    private final Function<Operation, PartitionReads> partitions;
    private final List<Operation> acknowledged;
    private final List<Operation> seen;
    private final @Nullable Operation commit;

    TransactionRule(Rules rules, List<Operation> calls, Function<Operation, PartitionReads> partitions) {
        this.rules = rules;
        this.calls = calls;
        this.partitions = partitions;
        this.acknowledged =
                Rules.where(calls, call -> call instanceof Append && call.call().ok());
        this.seen =
                Rules.where(calls, call -> partitions.apply(call).firstReads().containsKey(rules.offsetOf(call)));
        boolean aborted = calls.stream()
                .anyMatch(call -> call.is(Action.ABORT) && call.call().ok());
        this.commit = calls.stream()
                .filter(call -> call.is(Action.COMMIT) && call.call().outcome() != Outcome.FAIL)
                .filter(call -> call.call().ok() || !aborted)
                .findAny()
                .orElse(null);
    }

    /** Returns the call that committed the transaction or may have done so, and null if it is certainly aborted. */
    @Nullable
    Operation commit() {
        boolean invisible = seen.isEmpty() && acknowledged.stream().anyMatch(rules::isRead);
        return commit != null && (commit.call().ok() || !invisible) ? commit : null;
    }

    void check() {
        seen.forEach(this::checkSeen);
        if (commit == null || (!commit.call().ok() && seen.isEmpty())) {
            return;
        }
        for (Operation fence : calls) {
            if (fence.is(Action.FENCE)
                    && fence.call().ok()
                    && fence.call().returned() < commit.call().invoked()) {
                rules.report(
                        Anomaly.FENCE_BROKEN,
                        0,
                        "a producer committed after a newer one had taken over its transactional id",
                        fence,
                        commit);
            }
        }
        Operation kept = seen.stream().filter(this::survived).findAny().orElse(null);
        for (Operation append : calls) {
            if (!(acknowledged.contains(append) || seen.contains(append))
                    || survived(append)
                    || !rules.isRead(append)) {
                continue;
            }
            if (kept == null) {
                rules.report(
                        Anomaly.LOST,
                        rules.offsetOf(append),
                        "this record of a committed transaction is gone",
                        commit,
                        append);
            } else {
                rules.report(
                        Anomaly.NOT_ATOMIC,
                        rules.offsetOf(append),
                        "this record is missing, but another record of its transaction is there",
                        kept,
                        commit,
                        append);
            }
        }
    }

    private void checkSeen(Operation append) {
        PartitionReads partition = partitions.apply(append);
        long offset = rules.offsetOf(append);
        Read read = partition.firstReads().get(offset);
        if (read == null) {
            return; // another aborted record had the same offset, which LogChecker reports
        }
        if (commit == null) {
            rules.report(
                    Anomaly.ABORTED_READ,
                    offset,
                    "this record was read, but its transaction was never committed",
                    append,
                    read);
            partition.ignore(offset);
        } else if (!Rules.mayPrecede(commit, read)) {
            rules.report(
                    Anomaly.ABORTED_READ,
                    offset,
                    "this record was read while its transaction was open",
                    append,
                    commit,
                    read);
        }
    }

    private boolean survived(Operation append) {
        return partitions.apply(append).survived(rules.offsetOf(append));
    }
}
