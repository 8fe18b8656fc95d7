package io.walnut.chaos.check;

import io.walnut.chaos.history.HistoryReader;
import io.walnut.chaos.history.Operation;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Judges a history file. The first pass finds the violations. A second pass, only if it is needed, finds their witnesses and
 * loads the small logs that were trimmed. Those are also searched, because the first pass may miss violations in trimmed logs.
 */
public final class HistoryJudge {
    /** Logs with more operations are not searched. */
    private static final int SMALL = 2_000;

    private static final int SMALL_IN_TOTAL = 500_000;
    private static final long STATES = 200_000;

    private HistoryJudge() {}

    /**
     * Returns the verdict on a history.
     *
     * @throws io.walnut.chaos.history.HistoryFormatException if the file is not a history
     */
    public static HistoryVerdict judge(Path file) throws IOException {
        HistoryChecker checker = new HistoryChecker();
        read(file, checker::add);
        HistoryVerdict first = checker.judge();
        Witnesses witnesses = checker.witnesses();
        Map<String, List<Operation>> small = small(first);
        if (!witnesses.wanted() && small.isEmpty()) {
            return first;
        }
        read(file, operation -> {
            witnesses.match(operation);
            List<Operation> kept = small.get(operation.call().log());
            if (kept != null && !(operation instanceof Operation.Read read && read.waited() > 0)) {
                kept.add(operation);
            }
        });
        return searched(first.with(witnesses.violations()), small);
    }

    private static void read(Path file, Consumer<Operation> to) throws IOException {
        try (HistoryReader history = new HistoryReader(file)) {
            for (Operation next = history.next(); next != null; next = history.next()) {
                to.accept(next);
            }
        }
    }

    private static Map<String, List<Operation>> small(HistoryVerdict verdict) {
        Map<String, List<Operation>> small = new TreeMap<>();
        long operations = 0;
        for (Map.Entry<String, Long> log : verdict.trimmed().entrySet()) {
            if (log.getValue() <= SMALL && operations + log.getValue() <= SMALL_IN_TOTAL) {
                operations += log.getValue();
                small.put(log.getKey(), new ArrayList<>());
            }
        }
        return small;
    }

    private static HistoryVerdict searched(HistoryVerdict verdict, Map<String, List<Operation>> logs) {
        Map<Anomaly, Long> counts = new EnumMap<>(Anomaly.class);
        counts.putAll(verdict.counts());
        List<Violation> violations = new ArrayList<>(verdict.violations());
        int searched = 0;
        for (Map.Entry<String, List<Operation>> log : logs.entrySet()) {
            SmallHistoryChecker.Search search = SmallHistoryChecker.search(log.getValue(), STATES);
            if (search.answer() == SmallHistoryChecker.Answer.GIVEN_UP) {
                continue;
            }
            searched++;
            if (search.answer() == SmallHistoryChecker.Answer.UNEXPLAINED
                    && violations.stream().noneMatch(known -> explains(known, log.getKey()))) {
                counts.merge(Anomaly.UNEXPLAINED, 1L, Long::sum);
                violations.add(unexplained(log.getKey(), log.getValue().size(), search));
            }
        }
        return new HistoryVerdict(
                verdict.operations(),
                verdict.logs(),
                verdict.conclusive(),
                counts,
                violations,
                verdict.trimmed(),
                searched);
    }

    /** Returns whether a known violation explains why the search fails. A silence does not, because it contradicts no answer. */
    private static boolean explains(Violation known, String log) {
        return known.log().equals(log) && known.anomaly() != Anomaly.SILENT;
    }

    private static Violation unexplained(String log, int operations, SmallHistoryChecker.Search search) {
        Operation stuck = Objects.requireNonNull(search.stuck());
        return new Violation(
                Anomaly.UNEXPLAINED,
                log,
                0,
                "no order of its " + operations
                        + " operations explains all answers; no order that was tried reached this one",
                List.of(stuck));
    }
}
