package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;
import static io.walnut.chaos.history.Fact.POSITION;
import static io.walnut.chaos.history.Fact.TRANSACTION;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Outcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Checks the committed offset of one consumer group in one partition. It is observed by queries, and by the first poll of each
 * assignment.
 *
 * <p>Kafka lets a commit lower the offset, and a commit without an answer may arrive late. So the offset is a register: each
 * observation must stem from a commit that had not been overwritten before the observation began. The time at which the current
 * value was written never decreases, which {@link MonotonicCheck} verifies.
 */
final class GroupOffsetRule {
    /** A commit that may have taken effect, between two times. */
    private static final class OffsetWrite {
        final long earliest;
        long latest;

        OffsetWrite(long earliest, long latest) {
            this.earliest = earliest;
            this.latest = latest;
        }
    }

    private final Rules rules;
    private final PartitionReads partition;
    private final List<Operation> calls;
    private final Map<Long, TransactionRule> transactions;
    private final NavigableMap<Long, List<OffsetWrite>> writes = new TreeMap<>();
    private final MonotonicCheck writeTimes = new MonotonicCheck();

    GroupOffsetRule(
            Rules rules, PartitionReads partition, List<Operation> calls, Map<Long, TransactionRule> transactions) {
        this.rules = rules;
        this.partition = partition;
        this.calls = calls;
        this.transactions = transactions;
    }

    void check() {
        add(0, new OffsetWrite(Long.MIN_VALUE, Long.MIN_VALUE)); // a group without an offset starts at 0
        Rules.where(calls, call -> call.is(Action.COMMIT_OFFSET) && call.call().outcome() != Outcome.FAIL)
                .forEach(this::addCommit);
        List<Operation> observations = new ArrayList<>(Rules.where(
                calls, call -> call.is(Action.FETCH_OFFSET) && call.call().ok()));
        partition.pollsByProcess().stream()
                .map(List::getFirst)
                .filter(poll -> poll.get(CONSUMER_GROUP) == calls.getFirst().get(CONSUMER_GROUP))
                .forEach(observations::add);
        observations.sort(Comparator.comparingLong(call -> call.call().returned()));
        observations.forEach(this::observe);
        writeTimes.check((before, after) -> rules.report(
                Anomaly.OFFSET_WENT_BACK,
                offset(after),
                "the group is here, although a later commit had replaced this offset",
                before,
                after));
    }

    private void addCommit(Operation commit) {
        TransactionRule transaction = transactions.get(commit.get(TRANSACTION));
        Operation decisive = transaction == null ? commit : transaction.commit();
        if (decisive == null) {
            return;
        }
        Call call = decisive.call();
        boolean certain = call.ok() && commit.call().ok();
        add(commit.get(POSITION), new OffsetWrite(call.invoked(), certain ? call.returned() : Long.MAX_VALUE));
        if (certain) {
            writeTimes.reached(decisive, call.invoked());
        }
    }

    private void add(long offset, OffsetWrite write) {
        writes.computeIfAbsent(offset, _ -> new ArrayList<>()).add(write);
    }

    private void observe(Operation observation) {
        long offset = offset(observation);
        long returned = observation.call().returned();
        // A poll may have started anywhere in the gap before its first record.
        long lowest = observation instanceof Read
                ? Objects.requireNonNullElse(partition.firstReads().lowerKey(offset), -1L) + 1
                : offset;
        List<OffsetWrite> causes = writes.subMap(lowest, offset + 1).values().stream()
                .flatMap(List::stream)
                .filter(write -> write.earliest <= returned)
                .toList();
        if (causes.isEmpty()) {
            reportUnexplained(observation);
            return;
        }
        if (causes.size() == 1) {
            causes.getFirst().latest = Math.min(causes.getFirst().latest, returned);
        }
        writeTimes.sawBetween(
                observation,
                causes.stream().mapToLong(write -> write.earliest).min().orElseThrow(),
                causes.stream().mapToLong(write -> write.latest).max().orElseThrow());
    }

    private void reportUnexplained(Operation observation) {
        long offset = offset(observation);
        Optional<Operation> uncommitted = calls.stream()
                .filter(call ->
                        call.has(TRANSACTION) && call.get(POSITION) == offset && Rules.mayPrecede(call, observation))
                .findAny();
        if (uncommitted.isPresent()) {
            rules.report(
                    Anomaly.ABORTED_READ,
                    offset,
                    "the group has this offset from a transaction that was not committed",
                    uncommitted.get(),
                    observation);
        } else if (observation instanceof Read) {
            rules.report(
                    Anomaly.CONSUMER_SKIPPED,
                    offset,
                    "a consumer started here, but its group never committed this offset",
                    observation);
        } else {
            rules.report(Anomaly.PHANTOM_OFFSET, offset, "no member of the group committed this offset", observation);
        }
    }

    private static long offset(Operation observation) {
        return observation instanceof Read poll ? poll.from() : observation.get(POSITION);
    }
}
