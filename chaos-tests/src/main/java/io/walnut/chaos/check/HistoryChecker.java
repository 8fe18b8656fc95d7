package io.walnut.chaos.check;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Status;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Judges a history of several logs. Each log is judged independently, which is enough because linearizability is a local
 * property. Keeps only the operations that {@link Rules} needs in memory. Not thread-safe.
 */
public final class HistoryChecker {
    private final Map<String, LogChecker> logs = new HashMap<>();
    private final StatusChecker statuses = new StatusChecker();
    private final Witnesses witnesses = new Witnesses();
    private final Rules rules = new Rules(logs);
    private long operations;

    /** Adds an operation. The order does not matter. */
    public void add(Operation operation) {
        operations++;
        rules.add(operation);
        if (operation instanceof Status status) {
            statuses.add(status);
        } else if (!operation.is(Action.WRONG_CLOCK)) {
            logs.computeIfAbsent(operation.call().log(), log -> new LogChecker())
                    .add(operation);
        }
    }

    /** Returns the verdict. Must be called once, after the last operation. */
    public HistoryVerdict judge() {
        Map<Anomaly, Long> counts = new EnumMap<>(Anomaly.class);
        List<Violation> violations = new ArrayList<>();
        Map<String, Long> trimmed = new TreeMap<>();
        logs.values().forEach(LogChecker::judge);
        rules.judge();
        boolean conclusive = !logs.isEmpty() && rules.conclusive();
        for (Map.Entry<String, LogChecker> log : new TreeMap<>(logs).entrySet()) {
            LogChecker checker = log.getValue();
            take(checker.findings(), log.getKey(), counts, violations);
            conclusive &= checker.conclusive();
            if (checker.trimmed()) {
                trimmed.put(log.getKey(), checker.operations());
            }
        }
        take(statuses.judge(), "", counts, violations);
        return new HistoryVerdict(operations, logs.size(), conclusive, counts, violations, trimmed, 0);
    }

    private void take(ViolationCollector findings, String log, Map<Anomaly, Long> counts, List<Violation> violations) {
        findings.counts().forEach((anomaly, count) -> counts.merge(anomaly, count, Long::sum));
        findings.kept().forEach(found -> {
            violations.add(found.in(log, List.of()));
            witnesses.lookFor(log, found);
        });
    }

    /** Returns the search for the witnesses of the violations that {@link #judge} has found. */
    Witnesses witnesses() {
        return witnesses;
    }
}
