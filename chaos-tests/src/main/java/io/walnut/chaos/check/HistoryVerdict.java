package io.walnut.chaos.check;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The verdict on a history.
 *
 * @param operations number of operations that were judged
 * @param logs number of logs
 * @param conclusive whether every log was read to its end afterwards; if not, lost records may have gone unnoticed
 * @param counts number of violations of each kind
 * @param violations the first violations of each kind and log
 * @param trimmed number of operations of each trimmed log; the check may miss violations in these
 * @param searched how many of the trimmed logs were also searched completely, which misses nothing
 */
public record HistoryVerdict(
        long operations,
        int logs,
        boolean conclusive,
        Map<Anomaly, Long> counts,
        List<Violation> violations,
        Map<String, Long> trimmed,
        int searched) {
    public HistoryVerdict {
        counts = Collections.unmodifiableMap(new TreeMap<>(counts)); // sorted for printing
        violations = List.copyOf(violations);
        trimmed = Collections.unmodifiableMap(new TreeMap<>(trimmed));
    }

    public boolean broken() {
        return !counts.isEmpty();
    }

    HistoryVerdict with(List<Violation> others) {
        return new HistoryVerdict(operations, logs, conclusive, counts, others, trimmed, searched);
    }
}
