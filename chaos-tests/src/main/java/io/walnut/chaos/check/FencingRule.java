package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.FENCE_BROKEN;
import static io.walnut.chaos.history.Fact.CURRENT;
import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.EPOCH;
import static io.walnut.chaos.history.Fact.LEASE;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Outcome;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks the writer epochs of a log. Its epoch and its end only grow, so sorting the answers by both gives the only order in which
 * they can have happened.
 *
 * @param log operations in the order in which they began
 */
record FencingRule(Rules rules, List<Operation> log) {
    /** A state of the log. Its place is twice the end, plus one while a batch is appended there; negative if it is not known. */
    private record State(long epoch, long place, Operation operation) {}

    void check() {
        List<State> states = new ArrayList<>();
        Map<Long, Operation> fences = new HashMap<>();
        MonotonicCheck epochs = new MonotonicCheck();
        for (Operation operation : log) {
            long epoch = operation.get(EPOCH);
            long offset = rules.offsetOf(operation);
            if (operation.is(Action.FENCE) && operation.call().outcome() != Outcome.FAIL) {
                fences.putIfAbsent(epoch, operation);
            }
            if (epoch >= 0 && (offset >= 0 || operation.call().ok())) {
                states.add(new State(epoch, offset >= 0 ? 2 * offset + 1 : 2 * operation.get(END), operation));
                epochs.applied(operation, 2 * epoch);
            }
            if (operation.has(CURRENT) && !operation.has(LEASE)) {
                states.add(new State(operation.get(CURRENT), 2 * operation.get(END), operation));
                epochs.saw(operation, 2 * operation.get(CURRENT));
                if (Rules.refused(operation, "FENCED") && operation.get(CURRENT) <= epoch) {
                    rules.report(
                            FENCE_BROKEN,
                            operation.get(END),
                            "a writer was refused although no epoch was higher",
                            operation);
                }
            }
        }
        states.removeIf(state -> state.place < 0);
        states.sort(Comparator.comparingLong(State::epoch).thenComparingLong(State::place));
        State before = null;
        for (State state : states) {
            if (before != null && state.place < before.place) {
                rules.report(
                        FENCE_BROKEN,
                        state.place / 2,
                        "epoch " + state.epoch + " had begun here, but the log went on in epoch " + before.epoch,
                        state.operation,
                        before.operation);
            }
            if (state.epoch > (before == null ? 0 : before.epoch)
                    && state.place % 2 == 0
                    && rules.isRead(state.operation)) {
                Operation fence = fences.get(state.epoch); // no append has begun this epoch
                if (fence == null) {
                    rules.report(
                            FENCE_BROKEN, state.place / 2, "no writer has begun epoch " + state.epoch, state.operation);
                } else {
                    epochs.applied(fence, 2 * state.epoch - 1);
                }
            }
            before = state;
        }
        rules.report(FENCE_BROKEN, "the writer epoch", epochs);
    }
}
