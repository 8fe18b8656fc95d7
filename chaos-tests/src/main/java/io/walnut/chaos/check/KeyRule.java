package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.DELETES;
import static io.walnut.chaos.history.Fact.FOUND;
import static io.walnut.chaos.history.Fact.KEY;
import static io.walnut.chaos.history.Fact.KEY_ABSENT;
import static io.walnut.chaos.history.Fact.KEY_AT;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Read;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.PriorityQueue;
import java.util.TreeSet;

/**
 * Checks that each key behaves as a linearizable register under gets and conditional appends. Each append must have one record, and each
 * record must be acknowledged or read before a compaction removes it, so that all writes of a key are known.
 *
 * <p>A key is in state 2n after its nth write, and in state 2n - 1 during it.
 *
 * @param log operations in the order in which they began
 */
record KeyRule(Rules rules, List<Operation> log) {
    private static final long ABSENT = Operation.UNKNOWN;

    private record Placed(Operation call, int state) {}

    void check() {
        if (log.stream().anyMatch(call -> isConditional(call) || (call instanceof Read && call.has(KEY)))
                && rules.isRead(log.getFirst())) {
            Rules.groupedBy(log, KEY).values().forEach(this::checkKey);
        }
    }

    private static boolean isConditional(Operation call) {
        return call.has(KEY_AT) || call.has(KEY_ABSENT);
    }

    private void checkKey(List<Operation> calls) {
        Map<Operation, NavigableSet<Integer>> possible = new HashMap<>();
        Map<Long, NavigableSet<Integer>> statesByOffset = new HashMap<>(Map.of(ABSENT, only(0)));
        long newest = ABSENT;
        int state = 0;
        for (Append write : rules.stored(calls)) {
            if (isConditional(write) && write.get(KEY_AT) != newest) {
                rules.report(
                        Anomaly.CONDITION_BROKEN,
                        rules.offsetOf(write),
                        "this append expected its key " + text(write.get(KEY_AT)) + ", but it was " + text(newest),
                        write);
            }
            state += 2;
            newest = write.has(DELETES) ? ABSENT : rules.offsetOf(write);
            possible.put(write, only(state - 1));
            statesByOffset.computeIfAbsent(newest, _ -> new TreeSet<>()).add(state);
        }
        for (Operation answer : Rules.where(
                calls, call -> (call instanceof Read && call.call().ok()) || Rules.refused(call, "KEY_MISMATCH"))) {
            long found = answer instanceof Read get && !get.records().isEmpty()
                    ? get.records().getFirst().offset()
                    : answer.get(FOUND);
            if (answer instanceof Append && found == answer.get(KEY_AT)) {
                rules.report(
                        Anomaly.CONDITION_BROKEN,
                        found,
                        "an append was refused although its key was " + text(found),
                        answer);
            }
            NavigableSet<Integer> states = statesByOffset.get(found);
            if (states == null) {
                rules.report(Anomaly.GET_BROKEN, found, "this offset has no value of key " + answer.get(KEY), answer);
            } else {
                possible.putIfAbsent(answer, states);
            }
        }
        checkTimes(calls, possible);
    }

    /** An absent key fits several states. Each call gets the earliest one that real time allows, which leaves the most for later calls. */
    private void checkTimes(List<Operation> calls, Map<Operation, NavigableSet<Integer>> possible) {
        PriorityQueue<Placed> running = new PriorityQueue<>(
                Comparator.comparingLong(placed -> placed.call.call().returned()));
        Placed reached = new Placed(calls.getFirst(), 0);
        for (Operation call : calls) {
            NavigableSet<Integer> states = possible.get(call);
            if (states == null) {
                continue;
            }
            while (!running.isEmpty()
                    && running.element().call.call().returned() < call.call().invoked()) {
                Placed ended = running.remove();
                reached = ended.state > reached.state ? ended : reached;
            }
            Integer state = states.ceiling(reached.state);
            if (state == null) {
                rules.report(
                        Anomaly.GET_BROKEN,
                        rules.offsetOf(reached.call),
                        "a call found an earlier state of key " + call.get(KEY)
                                + " than one that had ended before it began",
                        reached.call,
                        call);
            } else if (call.call().ok() || state % 2 == 0) { // an unacknowledged write can take effect later
                running.add(new Placed(call, state));
            }
        }
    }

    private static NavigableSet<Integer> only(int state) {
        return new TreeSet<>(List.of(state));
    }

    private static String text(long offset) {
        return offset == ABSENT ? "absent" : "at offset " + offset;
    }
}
