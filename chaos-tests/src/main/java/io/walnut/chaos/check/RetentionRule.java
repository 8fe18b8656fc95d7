package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.BYTES;
import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.MAX_AGE_MS;
import static io.walnut.chaos.history.Fact.MAX_BYTES;
import static io.walnut.chaos.history.Fact.MAX_RECORDS;
import static io.walnut.chaos.history.Fact.SETTLED;
import static io.walnut.chaos.history.Fact.START;

import io.walnut.chaos.history.Operation;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** Checks that retention removes only what the settings of a log allow, and in the end everything that they require. */
record RetentionRule(Rules rules, List<Operation> log) {
    void check() {
        long maxRecords = Rules.setting(log, MAX_RECORDS);
        long maxBytes = Rules.setting(log, MAX_BYTES);
        long maxAgeMs = Rules.setting(log, MAX_AGE_MS);
        if (maxRecords < 0 && maxBytes < 0 && maxAgeMs < 0) {
            return;
        }
        NavigableMap<Long, Operation> appends = new TreeMap<>();
        Rules.where(log, call -> rules.offsetOf(call) >= 0)
                .forEach(append -> appends.put(rules.offsetOf(append), append));
        for (Operation details : Rules.where(log, call -> call.has(START))) {
            long start = details.get(START);
            long records = details.get(END) - start;
            long bytes = details.get(BYTES);
            Map.Entry<Long, Operation> removed = appends.lowerEntry(start);
            boolean byCount = maxRecords > 0 && records >= maxRecords;
            boolean bySize = maxBytes > 0 && records > 0 && bytes + bytes / records > maxBytes;
            boolean byAge = maxAgeMs > 0 && (removed == null || !rules.within(maxAgeMs, removed.getValue(), details));
            if (start > 0 && !byCount && !bySize && !byAge) {
                rules.report(
                        Anomaly.TRIMMED_TOO_EARLY,
                        start,
                        "the log begins here, but its settings keep the record before",
                        log.getFirst(),
                        details);
            }
            boolean tooOld = maxAgeMs > 0 && records > 0 && rules.timeWasRightFor(maxAgeMs, details);
            boolean tooMany =
                    (maxRecords > 0 && records > maxRecords) || (maxBytes > 0 && records > 1 && bytes > maxBytes);
            if (details.has(SETTLED) && (tooOld || tooMany)) {
                rules.report(
                        Anomaly.KEPT_TOO_LONG,
                        start,
                        "the settings of the log do not keep this record, but it is still there after the run",
                        log.getFirst(),
                        details);
            }
        }
    }
}
