package io.walnut.chaos.check;

import io.walnut.chaos.history.Operation;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Collects the violations of one log. All are counted, and the first ten of each kind are kept. */
final class ViolationCollector {
    private static final int KEPT = 10;

    /**
     * A violation.
     *
     * @param matchers match the operations whose answers contradict each other
     */
    record Finding(Anomaly anomaly, long offset, String text, List<WitnessMatcher> matchers) {
        Violation in(String log, List<Operation> witnesses) {
            return new Violation(anomaly, log, offset, text, witnesses);
        }
    }

    private final Map<Anomaly, Long> counts = new EnumMap<>(Anomaly.class);
    private final List<Finding> kept = new ArrayList<>();

    void add(Anomaly anomaly, long offset, String text, WitnessMatcher... matchers) {
        if (counts.merge(anomaly, 1L, Long::sum) <= KEPT) {
            kept.add(new Finding(anomaly, offset, text, List.of(matchers)));
        }
    }

    Map<Anomaly, Long> counts() {
        return counts;
    }

    List<Finding> kept() {
        return kept;
    }
}
