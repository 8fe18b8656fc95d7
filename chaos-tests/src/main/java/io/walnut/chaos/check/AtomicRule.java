package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.NOT_ATOMIC;
import static io.walnut.chaos.check.Anomaly.NOT_EXACTLY_ONCE;
import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.GROUP;
import static io.walnut.chaos.history.Fact.POSITION;
import static io.walnut.chaos.history.Fact.TO;

import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Checks atomic calls, with or without the move of a cursor. Logs that are appended to together must be changed by no other
 * calls. Their ends and the cursor then all show the same number: how many of the calls have taken effect.
 */
record AtomicRule(Rules rules, Map<String, List<Operation>> logs) {
    void check() {
        Map<Long, List<Operation>> calls = logs.values().stream()
                .flatMap(List::stream)
                .filter(part -> part.has(GROUP))
                .collect(Collectors.groupingBy(part -> part.get(GROUP)));
        calls.values().stream()
                .filter(parts -> parts.stream().allMatch(rules::isRead))
                .collect(Collectors.groupingBy(
                        parts -> parts.stream().map(part -> part.call().log()).toList()))
                .values()
                .forEach(this::check);
    }

    /** Checks calls that have their parts in the same logs. */
    private void check(List<List<Operation>> calls) {
        List<Operation> example = calls.getFirst();
        Anomaly anomaly = example.stream().anyMatch(part -> part.is(Action.MOVE)) ? NOT_EXACTLY_ONCE : NOT_ATOMIC;
        List<List<Operation>> applied = calls.stream()
                .filter(this::tookEffect)
                .sorted(Comparator.comparingLong(
                        parts -> parts.stream().mapToLong(rules::offsetOf).max().orElseThrow()))
                .toList();
        MonotonicCheck timeline = new MonotonicCheck();
        for (int i = 0; i < example.size(); i++) {
            Map<Long, Long> callsUpTo = new HashMap<>(Map.of(0L, 0L));
            long end = 0;
            long count = 0;
            for (List<Operation> parts : applied) {
                Operation part = parts.get(i);
                long from = part instanceof Append ? rules.offsetOf(part) : part.get(FROM);
                if (from != end) {
                    rules.report(
                            anomaly, from, "this call continues here, but the one before it ended at " + end, part);
                }
                end = part instanceof Append append ? from + append.count() : part.get(TO);
                callsUpTo.put(end, ++count);
                timeline.applied(part, 2 * count - 1);
            }
            Fact shown = example.get(i) instanceof Append ? END : POSITION;
            for (Operation answer : logs.getOrDefault(example.get(i).call().log(), List.of())) {
                Long seen = callsUpTo.get(answer.get(shown));
                if (seen != null) {
                    timeline.saw(answer, 2 * seen);
                } else if (answer.has(shown)) {
                    rules.report(anomaly, answer.get(shown), "no complete call explains this " + shown, answer);
                }
            }
        }
        rules.report(anomaly, "logs that change together", timeline);
    }

    private boolean tookEffect(List<Operation> parts) {
        List<Operation> there = Rules.where(parts, part -> rules.offsetOf(part) >= 0);
        List<Operation> missing = Rules.where(parts, part -> part instanceof Append && rules.offsetOf(part) < 0);
        if (!there.isEmpty() && !missing.isEmpty()) {
            rules.report(
                    NOT_ATOMIC,
                    rules.offsetOf(there.getFirst()),
                    "this batch is here, but the one for log '"
                            + missing.getFirst().call().log() + "' is missing",
                    missing.getFirst(),
                    there.getFirst());
        }
        return !there.isEmpty() && missing.isEmpty();
    }
}
