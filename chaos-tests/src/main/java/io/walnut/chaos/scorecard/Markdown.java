package io.walnut.chaos.scorecard;

import io.walnut.chaos.scorecard.Scorecard.Row;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Writes a scorecard as a Markdown document for the directory {@code docs/internals}. */
public final class Markdown {
    private Markdown() {}

    /** Returns the document. */
    public static String of(Scorecard card) {
        StringBuilder text = new StringBuilder("""
                # Robustness

                These are the totals of %s runs under faults, and of the test suites. The ledger has the details of each run.

                """.formatted(number(card.runs())));
        if (!card.commits().isEmpty()) {
            text.append("Commits that the runs tested: ")
                    .append(String.join(", ", card.commits()))
                    .append(".\n\n");
        }
        table(text, List.of("figure", "value"));
        card.rows().stream()
                .filter(row -> isMeasured(row)
                        && !row.figure().equals(Scorecard.BUGS_FOUND)) // that counts bugs of earlier versions
                .forEach(row -> row(text, List.of(row.figure(), row.now())));
        text.append("""

                A run injects up to three faults at once, so the time after a leader was killed includes the effects of other faults.
                """);
        String missing = card.rows().stream()
                .filter(row -> !isMeasured(row))
                .map(Row::figure)
                .collect(Collectors.joining("; "));
        if (!missing.isEmpty()) {
            text.append("\nNot measured: ").append(missing).append(".\n");
        }
        if (!card.badRuns().isEmpty()) {
            text.append("\n## Runs that were not good\n\n");
            table(text, List.of("run", "seed", "cause"));
            card.badRuns()
                    .forEach(run -> row(
                            text,
                            List.of(
                                    run.at("/options/name").asText(),
                                    run.at("/options/seed").asText(),
                                    run.path("cause").asText("not investigated"))));
        }
        text.append("\n## Fault classes\n\n`./walnut chaos run --faults NAME` injects a fault.\n\n");
        table(text, List.of("class", "what happens", "faults", "injected", "runs", "runs with a violation"));
        card.classes()
                .forEach(each -> row(
                        text,
                        List.of(
                                each.faultClass().id(),
                                each.faultClass().text(),
                                each.faults().isEmpty() ? "none" : String.join(", ", each.faults()),
                                number(each.injected()),
                                number(each.runs()),
                                number(each.violated()))));
        return text.toString();
    }

    private static boolean isMeasured(Row row) {
        return !row.now().equals(Scorecard.NOT_MEASURED);
    }

    private static String number(long value) {
        return String.format(Locale.ROOT, "%,d", value);
    }

    private static void table(StringBuilder text, List<String> columns) {
        row(text, columns);
        row(text, columns.stream().map(_ -> "---").toList());
    }

    private static void row(StringBuilder text, List<String> cells) {
        text.append(cells.stream().collect(Collectors.joining(" | ", "| ", " |")))
                .append('\n');
    }
}
