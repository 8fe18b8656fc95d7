package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.DEAD_LETTERS;
import static io.walnut.chaos.history.Fact.FOUND;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.POISON;
import static io.walnut.chaos.history.Fact.RECORD;
import static io.walnut.chaos.history.Fact.SETTLED;
import static io.walnut.chaos.history.Fact.TO;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;

/** Checks the input of workers. Below their cursor, each failing record has one dead letter and each other record has one result. */
record DeadLetterRule(Rules rules, List<Operation> log) {
    private record Input(long offset, long id, Append append) {}

    void check() {
        List<Operation> progress =
                Rules.where(log, call -> call.is(Action.PROGRESS) && call.call().ok());
        if (progress.isEmpty() || !rules.isRead(progress.getFirst())) {
            return;
        }
        List<Input> good = new ArrayList<>();
        List<Input> failing = new ArrayList<>();
        for (Append append : rules.stored(log)) {
            for (int i = 0; i < append.count(); i++) {
                (i == append.get(POISON) ? failing : good)
                        .add(new Input(rules.offsetOf(append) + i, append.firstId() + i, append));
            }
        }
        for (Operation call : progress) {
            checkCount(call, failing);
            if (call.has(SETTLED)) {
                checkOutputs(call, good, Action.RESULT, Anomaly.NOT_EXACTLY_ONCE, "result");
                checkOutputs(call, failing, Action.DEAD_LETTER, Anomaly.DEAD_LETTER_BROKEN, "dead letter");
            }
        }
    }

    /** Finds a dead letter that appears before or after the move of the cursor. */
    private void checkCount(Operation call, List<Input> failing) {
        int count = Math.toIntExact(call.get(DEAD_LETTERS));
        if (count > failing.size() || (count > 0 && failing.get(count - 1).offset >= call.get(TO))) {
            rules.report(
                    Anomaly.DEAD_LETTER_BROKEN,
                    call.get(TO),
                    "there were more dead letters than failing records below the cursor",
                    call);
        } else if (count < failing.size() && failing.get(count).offset < call.get(FROM)) {
            rules.report(
                    Anomaly.DEAD_LETTER_BROKEN,
                    failing.get(count).offset,
                    "the cursor had passed this failing record, but there were only " + count + " dead letters",
                    call);
        }
    }

    /** Reports only the first difference, because it shifts all later outputs. */
    private void checkOutputs(Operation settled, List<Input> inputs, Action action, Anomaly anomaly, String noun) {
        Iterator<Operation> outputs = log.stream()
                .filter(call -> call.is(action))
                .sorted(Comparator.comparingLong(call -> call.get(FOUND)))
                .iterator();
        for (Input input : inputs) {
            if (input.offset >= settled.get(TO)) {
                break;
            }
            if (!outputs.hasNext()) {
                rules.report(anomaly, input.offset, "this record has no " + noun, input.append, settled);
                return;
            }
            Operation output = outputs.next();
            if (output.get(FROM) != input.offset || output.get(RECORD) != input.id) {
                rules.report(
                        anomaly,
                        input.offset,
                        "the next " + noun + " does not match this record",
                        input.append,
                        output);
                return;
            }
        }
        if (outputs.hasNext()) {
            Operation extra = outputs.next();
            rules.report(anomaly, extra.get(FROM), "this record has one " + noun + " too many", extra);
        }
    }
}
