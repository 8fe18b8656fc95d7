package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.EXPECTED;
import static io.walnut.chaos.history.Fact.SETTLED;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Outcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Judges the guarantees that go beyond a plain log, after {@link LogChecker} has found out which record is where. Keeps all commands,
 * and all other operations with facts, in memory. Not thread-safe.
 */
final class Rules {
    /** Nodes count whole milliseconds, on another clock than the history. */
    static final long CLOCK_ERROR_MS = 10;

    /** The time of the logs stands still for up to a minute after a clock was ahead, and retention may then take another 30 s. */
    private static final long TIME_AHEAD_MS = 90_000;

    private final Map<String, LogChecker> checkers;
    private final Map<String, List<Operation>> logs = new TreeMap<>();
    private final List<Call> wrongClocks = new ArrayList<>();

    Rules(Map<String, LogChecker> checkers) {
        this.checkers = checkers;
    }

    void add(Operation operation) {
        if (operation.is(Action.WRONG_CLOCK)) {
            wrongClocks.add(operation.call());
        } else if (operation.action() != null
                || !(operation.call().facts().isEmpty() || operation instanceof Operation.Status)) {
            logs.computeIfAbsent(operation.call().log(), _ -> new ArrayList<>()).add(operation);
        }
    }

    void judge() {
        List<List<Operation>> partitions = new ArrayList<>();
        for (List<Operation> log : logs.values()) {
            log.sort(Comparator.comparingLong(operation -> operation.call().invoked()));
            if (setting(log, Fact.PARTITION) != Operation.UNKNOWN) {
                partitions.add(log);
                continue;
            }
            where(log, operation -> operation.has(EXPECTED)).forEach(this::checkCondition);
            new FencingRule(this, log).check();
            new CursorRule(this, log).check();
            new RetentionRule(this, log).check();
            new CompactionRule(this, log).check();
            new IdempotencyRule(this, log).check();
            new KeyRule(this, log).check();
            new DeadLetterRule(this, log).check();
            new QueueRule(this, log).check();
        }
        new AtomicRule(this, logs).check();
        new KafkaRules(this, partitions).check();
    }

    /** The end that a refusal names is checked like any other end, by {@link EndTimes}. */
    private void checkCondition(Operation append) {
        long offset = offsetOf(append);
        if (offset >= 0 && offset != append.get(EXPECTED)) {
            report(Anomaly.CONDITION_BROKEN, offset, "this batch expected offset " + append.get(EXPECTED), append);
        }
        if (refused(append, "OFFSET_MISMATCH") && append.get(END) == append.get(EXPECTED)) {
            report(
                    Anomaly.CONDITION_BROKEN,
                    append.get(END),
                    "an append was refused although the log ended where it expected",
                    append);
        }
    }

    /** Returns whether each log whose creation was recorded was also described after the run. */
    boolean conclusive() {
        return logs.values().stream()
                .allMatch(log -> log.stream().noneMatch(operation -> operation.is(Action.CREATE))
                        || log.stream()
                                .anyMatch(operation -> operation.has(SETTLED)
                                        && operation.call().ok()));
    }

    /** Returns whether the log of an operation was read to its end, so that an append that nobody saw did not take effect. */
    boolean isRead(Operation operation) {
        return checker(operation).conclusive();
    }

    /** Returns the offset of an append that is known to have taken effect, and otherwise a negative number. */
    long offsetOf(Operation operation) {
        return operation instanceof Append append ? checker(append).offsetOf(append) : Operation.UNKNOWN;
    }

    /** Returns whether less than this time has certainly passed, for every node, from the start of one call to the end of another. */
    boolean within(long millis, Operation first, Operation second) {
        long from = first.call().invoked();
        long to = second.call().returned();
        return to - from < (millis - CLOCK_ERROR_MS) * 1_000_000
                && wrongClocks.stream().noneMatch(wrong -> wrong.invoked() <= to && wrong.returned() >= from);
    }

    /** Returns whether the time of the logs has certainly been right for this long before a call, if all nodes are running. */
    boolean timeWasRightFor(long millis, Operation operation) {
        long since = operation.call().invoked() - (millis + TIME_AHEAD_MS) * 1_000_000;
        return wrongClocks.stream().allMatch(wrong -> wrong.returned() < since);
    }

    boolean clocksWereRight() {
        return wrongClocks.isEmpty();
    }

    /** Reports a violation in the log of the last witness. */
    void report(Anomaly anomaly, long offset, String text, Operation... witnesses) {
        checker(witnesses[witnesses.length - 1])
                .findings()
                .add(
                        anomaly,
                        Math.max(0, offset),
                        text,
                        Stream.of(witnesses).map(WitnessMatcher::itself).toArray(WitnessMatcher[]::new));
    }

    /** Reports the contradictions of a timeline. */
    void report(Anomaly anomaly, String what, MonotonicCheck timeline) {
        timeline.check((before, after) -> report(
                anomaly,
                Math.max(offsetOf(after), after.get(END)),
                "a call found an earlier state of " + what + " than one that had ended before it began",
                before,
                after));
    }

    private LogChecker checker(Operation operation) {
        return Objects.requireNonNull(checkers.get(operation.call().log()));
    }

    static List<Operation> where(List<Operation> log, Predicate<Operation> test) {
        return log.stream().filter(test).toList();
    }

    /** Groups the operations that have a fact by its value, and keeps their order. */
    static Map<Long, List<Operation>> groupedBy(List<Operation> log, Fact fact) {
        return log.stream()
                .filter(operation -> operation.has(fact))
                .collect(Collectors.groupingBy(operation -> operation.get(fact)));
    }

    /** Returns the appends that are known to have taken effect, in the order of their offsets. */
    List<Append> stored(List<Operation> log) {
        return log.stream()
                .filter(operation -> offsetOf(operation) >= 0)
                .map(Append.class::cast)
                .sorted(Comparator.comparingLong(this::offsetOf))
                .toList();
    }

    /** Returns the value with which a log was created, or {@link Operation#UNKNOWN}. */
    static long setting(List<Operation> log, Fact setting) {
        return log.stream().mapToLong(operation -> operation.get(setting)).max().orElse(Operation.UNKNOWN);
    }

    /** Returns whether the last attempt of a call ended with this error. An earlier one may still have taken effect. */
    static boolean refused(Operation operation, String code) {
        return operation.call().error().startsWith(code);
    }

    /** Returns whether a call may have taken effect before another one ended. */
    static boolean mayPrecede(Operation cause, Operation effect) {
        return cause.call().outcome() != Outcome.FAIL
                && cause.call().invoked() <= effect.call().returned();
    }
}
