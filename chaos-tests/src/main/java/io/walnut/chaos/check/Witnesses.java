package io.walnut.chaos.check;

import io.walnut.chaos.history.Operation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Finds, for each violation that is kept, the operations whose answers contradict each other. The first pass over the history
 * does not keep operations in memory, so this needs a second pass, and recognises them by their matchers. Not thread-safe.
 */
final class Witnesses {
    private static final class Case {
        private final String log;
        private final ViolationCollector.Finding finding;
        private final @Nullable Operation[] found;

        private Case(String log, ViolationCollector.Finding finding) {
            this.log = log;
            this.finding = finding;
            this.found = new Operation[finding.matchers().size()];
            for (int i = 0; i < found.length; i++) {
                found[i] =
                        finding.matchers().get(i) instanceof WitnessMatcher.Known(Operation witness) ? witness : null;
            }
        }

        private void match(Operation operation) {
            for (int i = 0; i < found.length; i++) {
                if (found[i] == null && finding.matchers().get(i).matches(operation)) {
                    found[i] = operation;
                }
            }
        }

        private Violation violation() {
            List<Operation> witnesses = new ArrayList<>();
            for (Operation operation : found) {
                if (operation != null && !witnesses.contains(operation)) {
                    witnesses.add(operation);
                }
            }
            return finding.in(log, witnesses);
        }
    }

    private final List<Case> cases = new ArrayList<>();
    private final Map<String, List<Case>> byLog = new HashMap<>();

    void lookFor(String log, ViolationCollector.Finding finding) {
        Case open = new Case(log, finding);
        cases.add(open);
        byLog.computeIfAbsent(log, name -> new ArrayList<>()).add(open);
    }

    boolean wanted() {
        return !cases.isEmpty();
    }

    /** Must be called with all operations of the history, in any order. */
    void match(Operation operation) {
        for (Case open : Objects.requireNonNullElse(byLog.get(operation.call().log()), List.<Case>of())) {
            open.match(operation);
        }
    }

    /** Returns the violations with their witnesses, in the order in which they were found. */
    List<Violation> violations() {
        return cases.stream().map(Case::violation).toList();
    }
}
