package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.PARTITION;
import static io.walnut.chaos.history.Fact.POSITION;
import static io.walnut.chaos.history.Fact.SETTLED;
import static io.walnut.chaos.history.Fact.SOURCE;
import static io.walnut.chaos.history.Fact.TRANSACTION;

import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Checks the logs that were used through the Kafka port. {@link LogChecker} has already looked for duplicated, altered and reordered
 * records. These rules decide which records must be visible, and to whom. All readers use {@code read_committed}.
 */
final class KafkaRules {
    private final Rules rules;
    private final Map<String, PartitionReads> partitions = new TreeMap<>();

    KafkaRules(Rules rules, List<List<Operation>> logs) {
        this.rules = rules;
        logs.forEach(log -> partitions.put(log.getFirst().call().log(), new PartitionReads(log)));
    }

    void check() {
        List<Operation> all = partitions.values().stream()
                .flatMap(partition -> partition.operations().stream())
                .toList();
        Map<Long, TransactionRule> transactions = new HashMap<>();
        by(TRANSACTION, all)
                .forEach((number, calls) ->
                        transactions.put(number, new TransactionRule(rules, calls, this::partitionOf)));
        transactions.values().forEach(TransactionRule::check);
        for (PartitionReads partition : partitions.values()) {
            new PartitionRule(rules, partition).check();
            for (List<Operation> calls :
                    by(CONSUMER_GROUP, partition.operations()).values()) {
                new GroupOffsetRule(rules, partition, calls, transactions).check();
            }
            long number = Rules.setting(partition.operations(), PARTITION);
            List<Operation> results = Rules.where(all, call -> call.get(SOURCE) == number);
            by(CONSUMER_GROUP, results).values().forEach(ofGroup -> checkResults(partition, ofGroup));
        }
    }

    /** Each input record below the group's final offset has exactly one result, and the results are in the order of the input. */
    private void checkResults(PartitionReads input, List<Operation> results) {
        Operation last = input.operations().stream()
                .filter(call -> call.is(Action.FETCH_OFFSET)
                        && call.has(SETTLED)
                        && call.call().ok())
                .filter(call -> call.get(CONSUMER_GROUP) == results.getFirst().get(CONSUMER_GROUP))
                .findAny()
                .orElse(null);
        if (last == null || !rules.isRead(last) || !results.stream().allMatch(rules::isRead)) {
            return;
        }
        Iterator<Long> inputs =
                input.firstReads().headMap(last.get(POSITION)).keySet().iterator();
        List<Operation> kept = results.stream()
                .filter(result -> partitionOf(result).survived(rules.offsetOf(result)))
                .sorted(Comparator.comparingLong(rules::offsetOf))
                .toList();
        for (Operation result : kept) {
            long expected = inputs.hasNext() ? inputs.next() : Operation.UNKNOWN;
            if (result.get(FROM) != expected) {
                rules.report(
                        Anomaly.NOT_EXACTLY_ONCE,
                        rules.offsetOf(result),
                        "this is a result of input offset " + result.get(FROM) + "; expected "
                                + (expected == Operation.UNKNOWN
                                        ? "no further result"
                                        : "the result of offset " + expected),
                        last,
                        result);
                return; // all later results are out of step, too
            }
        }
        if (inputs.hasNext()) {
            rules.report(
                    Anomaly.NOT_EXACTLY_ONCE,
                    inputs.next(),
                    "the group has consumed this record, but it has no result",
                    last);
        }
    }

    private PartitionReads partitionOf(Operation operation) {
        return Objects.requireNonNull(partitions.get(operation.call().log()));
    }

    private static Map<Long, List<Operation>> by(Fact fact, List<Operation> operations) {
        return operations.stream()
                .filter(operation -> operation.has(fact))
                .collect(Collectors.groupingBy(operation -> operation.get(fact), TreeMap::new, Collectors.toList()));
    }
}
