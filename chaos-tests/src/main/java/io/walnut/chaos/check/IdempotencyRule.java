package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.FOUND;
import static io.walnut.chaos.history.Fact.IDEMPOTENCY_KEY;
import static io.walnut.chaos.history.Fact.RECORD;
import static io.walnut.chaos.history.Fact.REPEATED;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import java.util.List;
import java.util.Map;

/**
 * Checks appends with idempotency keys, in a log that keeps all records and all keys. Each append has a new record. A repeat sends a record
 * that has been read from the log, or whose append has an unknown outcome.
 */
record IdempotencyRule(Rules rules, List<Operation> log) {
    void check() {
        Map<Long, List<Operation>> keys = Rules.groupedBy(log, IDEMPOTENCY_KEY);
        if (keys.isEmpty()) {
            return;
        }
        MonotonicCheck ends = new MonotonicCheck();
        Rules.where(log, call -> call.has(END)).forEach(call -> ends.saw(call, 2 * call.get(END)));
        for (List<Operation> calls : keys.values()) {
            List<Append> stored = rules.stored(calls);
            List<Operation> answers = Rules.where(
                    calls,
                    call -> Rules.refused(call, "IDEMPOTENCY_CONFLICT")
                            || (call.is(Action.REPEAT) && call.call().ok()));
            if (stored.isEmpty()) {
                Rules.where(answers, rules::isRead)
                        .forEach(answer -> report("this idempotency key was recognised, but has no record", answer));
                continue;
            }
            Append first = stored.getFirst();
            ends.applied(first, 2 * rules.offsetOf(first) + 1);
            stored.stream()
                    .skip(1)
                    .forEach(second -> report("two appends with one idempotency key took effect", first, second));
            for (Operation answer : answers) {
                ends.reached(answer, 2 * rules.offsetOf(first) + 2);
                checkAnswer(first, answer);
            }
        }
        rules.report(Anomaly.IDEMPOTENCY_BROKEN, "the log", ends);
    }

    private void checkAnswer(Append first, Operation answer) {
        boolean same = first.firstId() == (answer instanceof Append append ? append.firstId() : answer.get(RECORD));
        if (same != answer.call().ok()) {
            report(
                    same ? "a repeat with the same record was refused" : "a repeat with another record was accepted",
                    first,
                    answer);
        } else if (same && answer.get(FOUND) != rules.offsetOf(first)) {
            report("a repeat of this record returned offset " + answer.get(FOUND), first, answer);
        } else if (same && first.call().ok() && !answer.has(REPEATED)) {
            report("a repeat of this record was answered as a first append", first, answer);
        }
    }

    private void report(String text, Operation... witnesses) {
        rules.report(Anomaly.IDEMPOTENCY_BROKEN, rules.offsetOf(witnesses[0]), text, witnesses);
    }
}
