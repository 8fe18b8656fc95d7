package io.walnut.chaos.scorecard;

import com.fasterxml.jackson.databind.JsonNode;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.Faults;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The totals of a ledger. All figures are always there, including those that were not measured.
 *
 * @param runs number of runs
 * @param commits the commits that the runs have tested
 * @param badRuns the runs that were not good
 * @param rows the totals
 * @param classes all fault classes, also those that were never injected
 * @param bugs the planted bugs
 * @param found the bugs found in Walnut
 */
public record Scorecard(
        int runs,
        List<String> commits,
        List<JsonNode> badRuns,
        List<Row> rows,
        List<ClassRow> classes,
        List<JsonNode> bugs,
        List<JsonNode> found) {
    static final String NOT_MEASURED = "not measured";
    static final String BUGS_FOUND = "bugs found in Walnut";
    private static final int OFTEN = 100;

    public Scorecard {
        commits = List.copyOf(commits);
        badRuns = List.copyOf(badRuns);
        rows = List.copyOf(rows);
        classes = List.copyOf(classes);
        bugs = List.copyOf(bugs);
        found = List.copyOf(found);
    }

    /** A figure, its value, and a target value, which only the JSON output shows. */
    public record Row(String figure, String now, String wanted) {}

    /**
     * The totals of a fault class.
     *
     * @param faults names of the faults of this class
     * @param injected how often they were injected
     * @param runs in how many runs
     * @param violated number of those runs with a violation
     */
    public record ClassRow(FaultClass faultClass, List<String> faults, long injected, int runs, int violated) {
        public ClassRow {
            faults = List.copyOf(faults);
        }
    }

    /** Returns the totals of the ledger in this directory. */
    public static Scorecard of(Path directory) throws IOException {
        return of(Ledger.read(directory));
    }

    static Scorecard of(Ledger ledger) {
        List<ClassRow> classes = Arrays.stream(FaultClass.values())
                .map(each -> row(each, ledger))
                .toList();
        List<String> commits = ledger.runs().stream()
                .map(run -> run.path("commit").asText("unknown"))
                .distinct()
                .toList();
        return new Scorecard(
                ledger.runs().size(),
                commits,
                ledger.badRuns(),
                rows(ledger, classes),
                classes,
                ledger.bugs(),
                ledger.found());
    }

    private static ClassRow row(FaultClass faultClass, Ledger ledger) {
        String name = faultClass.id();
        List<JsonNode> with = ledger.runs().stream()
                .filter(run -> run.path("classes").has(name))
                .toList();
        return new ClassRow(
                faultClass,
                Faults.all().stream()
                        .filter(fault -> fault.faultClass() == faultClass)
                        .map(Fault::name)
                        .toList(),
                with.stream()
                        .mapToLong(run -> run.path("classes").path(name).asLong())
                        .sum(),
                with.size(),
                (int) with.stream()
                        .filter(run -> !run.path("anomalies").isEmpty())
                        .count());
    }

    private static List<Row> rows(Ledger ledger, List<ClassRow> classes) {
        List<Row> rows = new ArrayList<>();
        rows.add(row("acknowledged records", sum(ledger.runs(), "acknowledged"), ""));
        rows.addAll(violations(ledger));
        rows.add(row(
                "runs under faults with a checked history",
                ledger.runs().stream()
                        .filter(run ->
                                run.has("anomalies") && !run.path("classes").isEmpty())
                        .count(),
                "500"));
        rows.add(row("runs that were not good", ledger.badRuns().size(), "0"));
        rows.add(row("operations in all histories", sum(ledger.runs(), "operations"), "100,000,000"));
        rows.add(suite(
                ledger,
                "checker-operations-per-second",
                "operations that the checker judges per second, on one core",
                "2,000,000"));
        rows.add(suite(
                ledger,
                "checker-operations",
                "operations in the longest history checked, generated in memory",
                "100,000,000"));
        rows.add(new Row("fault classes injected", injectedAtLeast(1, classes), "36"));
        rows.add(new Row(
                "fault classes injected %d times or more".formatted(OFTEN), injectedAtLeast(OFTEN, classes), "36"));
        rows.add(new Row("pairs of fault classes active at the same time", pairs(ledger, classes), "60 %"));
        rows.add(row(
                "power cuts of nodes",
                injected(classes, FaultClass.POWER_CUT_ONE) + injected(classes, FaultClass.POWER_CUT_ALL),
                "1,000, with those of the engine"));
        rows.add(row("power cuts of the engine alone, on ext4 and xfs", counted(ledger, "power-cuts"), ""));
        rows.add(suite(ledger, "crash-images", "crash images that the engine has recovered", "10,000,000"));
        rows.add(suite(
                ledger,
                "failing-io-cells",
                "combinations of I/O operation, moment and error with a documented outcome",
                "182"));
        rows.add(suite(ledger, "damages", "damaged files that were handled as documented", "100 %"));
        rows.add(suite(ledger, "fuzz-executions", "fuzzed inputs", "100,000,000"));
        rows.add(new Row("planted bugs found; median time", bugs(ledger), "25 of 30; 10 min"));
        rows.add(row(
                "planted bugs not tried",
                ledger.bugs().stream().filter(bug -> !bug.has("caught")).count(),
                "0"));
        rows.add(row(BUGS_FOUND, ledger.found().size(), ""));
        rows.add(new Row(
                "time without an acknowledged append after the leader was killed: median / p99",
                silence(ledger),
                "1 s / 3 s"));
        for (String figure : List.of(
                "cluster failures that a seed reproduces",
                "repair of 1 GiB of rotten segments without an operator",
                "p99 of appends with one slow disk, relative to none",
                "branch coverage and killed mutants of storage and state machine")) {
            rows.add(new Row(figure, NOT_MEASURED, ""));
        }
        rows.add(suite(ledger, "foreign-checkers", "histories that another checker has accepted as well", "20 %"));
        return rows;
    }

    private static Row row(String figure, long now, String wanted) {
        return new Row(figure, "%,d".formatted(now), wanted);
    }

    private static String injectedAtLeast(int times, List<ClassRow> classes) {
        long found = classes.stream().filter(each -> each.injected() >= times).count();
        return "%,d of %,d".formatted(found, classes.size());
    }

    private static long sum(List<JsonNode> lines, String field) {
        return lines.stream().mapToLong(line -> line.path(field).asLong()).sum();
    }

    /** Returns rows that together count every violation once. */
    private static List<Row> violations(Ledger ledger) {
        Map<String, Long> counts = new HashMap<>();
        for (JsonNode run : ledger.runs()) {
            run.path("anomalies").forEachEntry((kind, count) -> counts.merge(kind, count.asLong(), Long::sum));
        }
        return List.of(
                row(
                        "records lost or overwritten",
                        remove(counts, "LOST", "HOLE", "DIVERGENT", "TRIMMED_TOO_EARLY", "COMPACTED_WRONGLY"),
                        "0"),
                row("records duplicated", remove(counts, "DUPLICATE"), "0"),
                row("records out of order", remove(counts, "REORDERED", "SKIPPED"), "0"),
                row("records altered", remove(counts, "ALTERED"), "0"),
                row("stale reads", remove(counts, "STALE"), "0"),
                row(
                        "other violations",
                        counts.values().stream().mapToLong(Long::longValue).sum(),
                        "0"));
    }

    /** Removes the counts of these kinds, and returns their sum. */
    private static long remove(Map<String, Long> counts, String... kinds) {
        long sum = 0;
        for (String kind : kinds) {
            sum += Objects.requireNonNullElse(counts.remove(kind), 0L);
        }
        return sum;
    }

    private static long injected(List<ClassRow> classes, FaultClass faultClass) {
        return classes.stream()
                .filter(each -> each.faultClass() == faultClass)
                .mapToLong(ClassRow::injected)
                .sum();
    }

    private static long counted(Ledger ledger, String figure) {
        return sum(
                ledger.suites().stream()
                        .filter(suite -> suite.path("figure").asText().equals(figure))
                        .toList(),
                "count");
    }

    /** Returns the sum of a figure over all suites, or its maximum if a sum would make no sense. */
    private static Row suite(Ledger ledger, String figure, String text, String wanted) {
        LongStream counts = ledger.suites().stream()
                .filter(suite -> suite.path("figure").asText().equals(figure))
                .mapToLong(suite -> suite.path("count").asLong());
        long count = figure.startsWith("checker") || figure.equals("damages") || figure.endsWith("cells")
                ? counts.max().orElse(0)
                : counts.sum();
        return new Row(text, count == 0 ? NOT_MEASURED : "%,d".formatted(count), wanted);
    }

    private static String pairs(Ledger ledger, List<ClassRow> classes) {
        Set<String> seen = new HashSet<>();
        ledger.runs().forEach(run -> run.path("pairs").fieldNames().forEachRemaining(seen::add));
        long there = classes.stream().filter(each -> !each.faults().isEmpty()).count();
        long all = there * (there - 1) / 2;
        return "%,d of %,d, %d %%".formatted(seen.size(), all, all == 0 ? 0 : 100L * seen.size() / all);
    }

    private static String bugs(Ledger ledger) {
        List<JsonNode> caught = ledger.bugs().stream()
                .filter(bug -> bug.path("caught").asBoolean())
                .toList();
        if (ledger.bugs().isEmpty()) {
            return NOT_MEASURED;
        }
        return "%d of %d; %.0f s"
                .formatted(
                        caught.size(),
                        ledger.bugs().size(),
                        quantile(caught.stream().map(bug -> bug.path("seconds")), 0.5));
    }

    private static String silence(Ledger ledger) {
        List<JsonNode> silences = ledger.runs().stream()
                .flatMap(run -> StreamSupport.stream(
                        run.path("silence_ms").path("kill-leader").spliterator(), false))
                .toList();
        return silences.isEmpty()
                ? NOT_MEASURED
                : "%.1f s / %.1f s, %d kills"
                        .formatted(
                                quantile(silences.stream(), 0.5) / 1000,
                                quantile(silences.stream(), 0.99) / 1000,
                                silences.size());
    }

    private static double quantile(Stream<JsonNode> values, double quantile) {
        double[] sorted = values.mapToDouble(JsonNode::asDouble).sorted().toArray();
        return sorted.length == 0 ? 0 : sorted[(int) Math.min(sorted.length - 1, (long) (sorted.length * quantile))];
    }
}
