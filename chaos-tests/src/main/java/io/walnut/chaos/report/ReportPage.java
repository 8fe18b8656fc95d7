package io.walnut.chaos.report;

import io.walnut.chaos.check.HistoryVerdict;
import io.walnut.chaos.export.Exports;
import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.history.Outcome;
import io.walnut.chaos.program.ProgramVerdict;
import io.walnut.chaos.program.ProgramWorkload;
import io.walnut.chaos.report.RunStatistics.Kind;
import io.walnut.chaos.run.ChaosRun;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/** Draws {@code index.html}, the report of a run in a single file that needs no network. */
final class ReportPage {
    private final RunReport report;
    private final ChaosRun.Result result;
    private final RunStatistics statistics;
    private final List<Exports.Written> exports;
    private final Markup html = new Markup();
    private final Drawings drawings;

    ReportPage(RunReport report, RunStatistics statistics, List<Exports.Written> exports) {
        this.report = report;
        this.result = report.result();
        this.statistics = statistics;
        this.exports = exports;
        this.drawings = new Drawings(html, result.injected());
    }

    String draw() throws IOException {
        String title = "Chaos run " + report.options().seed();
        html.open("html", "lang", "en").open("head").empty("meta", "charset", "utf-8");
        html.empty("meta", "name", "viewport", "content", "width=device-width, initial-scale=1");
        html.element("title", title);
        html.element("style", style()).close().line();
        html.open("body").open("main");
        headline();
        figures();
        new ViolationsSection(html, drawings, result).add();
        if (result.program() != null) {
            new ProgramSection(html, result.program(), result.injected()).add();
        }
        plots();
        new FaultsSection(html, drawings, report).add();
        run();
        files();
        html.close().close().close().line();
        return "<!DOCTYPE html>\n" + html;
    }

    private static String style() throws IOException {
        try (InputStream in = Objects.requireNonNull(ReportPage.class.getResourceAsStream("page.css"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private void headline() {
        HistoryVerdict verdict = result.verdict();
        String level = result.broken() ? "bad" : result.good() ? "good" : "open";
        html.open("header", "class", level);
        html.element(
                "p",
                "walnut chaos run · " + report.options().name() + " · "
                        + report.started().truncatedTo(ChronoUnit.SECONDS),
                "class",
                "over");
        html.element("h1", title(verdict));
        html.element("p", explanation(verdict));
        html.close().line();
    }

    private String title(HistoryVerdict verdict) {
        if (verdict.broken()) {
            long all = verdict.counts().values().stream()
                    .mapToLong(Long::longValue)
                    .sum();
            return ReportText.count(all, "violation", "violations") + " found";
        }
        if (!result.exceededBounds().isEmpty()) {
            return "No violation was found, but a promise was not kept";
        }
        if (result.program() != null && result.program().outcome() == ProgramVerdict.Outcome.FAILED) {
            return "Your program failed: " + result.program().text();
        }
        if (!result.brokenOff().isEmpty()) {
            return "No verdict: " + result.brokenOff().split("[;:] ", 2)[0];
        }
        if (result.program() != null && result.program().outcome() == ProgramVerdict.Outcome.NOT_CHECKED) {
            return "No verdict: " + result.program().text();
        }
        if (!verdict.conclusive()) {
            return "No verdict: not every log was read to its end";
        }
        if (!result.damages().isEmpty()) {
            return "Nothing was violated, but files were damaged that no fault has touched";
        }
        if (result.acknowledged() == 0) {
            return "No verdict: no record was acknowledged";
        }
        return result.absent().isEmpty() && result.skipped().isEmpty()
                ? "Nothing was violated"
                : "Nothing was violated, but not every requested fault was injected";
    }

    private String explanation(HistoryVerdict verdict) {
        StringBuilder text = new StringBuilder();
        if (verdict.broken()) {
            text.append(verdict.counts().entrySet().stream()
                    .map(kind -> ReportText.of(kind.getKey()) + " ("
                            + ReportText.count(kind.getValue(), "time", "times") + ")")
                    .collect(Collectors.joining(". ", "", ".")));
        } else if (verdict.conclusive() && result.brokenOff().isEmpty()) {
            text.append("None of the ")
                    .append(ReportText.number(result.acknowledged()))
                    .append(
                            " acknowledged records was lost, duplicated, moved or altered. At the end all nodes had the same")
                    .append(" logs. All ")
                    .append(ReportText.number(verdict.operations()))
                    .append(
                            " answers are linearizable: a single log, used by one client at a time, could have given them.");
        } else {
            text.append("No answer shows a violation, but the logs were not read completely at the end,")
                    .append(" so lost records may have gone unnoticed.");
        }
        if (!result.brokenOff().isEmpty()) {
            text.append(" The run ended early: ").append(result.brokenOff()).append('.');
        }
        if (!result.skipped().isEmpty()) {
            text.append(" Requested, but not possible on this kind of cluster: ")
                    .append(String.join(", ", result.skipped()))
                    .append('.');
        }
        if (!result.damages().isEmpty()) {
            text.append(" Damage that no fault explains: ")
                    .append(String.join("; ", result.damages()))
                    .append('.');
        }
        if (!result.exceededBounds().isEmpty()) {
            text.append(" Promises that were not kept: ")
                    .append(String.join("; ", result.exceededBounds()))
                    .append('.');
        }
        if (!result.absent().isEmpty()) {
            text.append(" Requested, but never injected: ")
                    .append(String.join(", ", result.absent()))
                    .append('.');
        }
        return text.toString();
    }

    private void figures() {
        Latencies appends = statistics.all().ok(Kind.APPEND);
        html.open("section", "class", "figures");
        figure("Operations", ReportText.number(result.operations()), "client calls");
        figure("Acknowledged", ReportText.number(result.acknowledged()), "records");
        figure(
                "Not answered",
                ReportText.number(notOk(Outcome.INFO)) + " / " + ReportText.number(notOk(Outcome.FAIL)),
                "outcome unknown / failed without effect");
        figure(
                "Faults",
                ReportText.number(result.injected().size()),
                "of " + ReportText.count(kinds(), "kind", "kinds") + ", all healed");
        figure("Longest silence", ReportText.duration(report.longestSilence(), "–"), "without an acknowledged append");
        figure(
                "Slowest recovery",
                ReportText.duration(report.slowestRecovery(), "–"),
                "from healing to the next append");
        figure(
                "Append latency",
                appends.total() == 0 ? "–" : ReportText.duration(appends.quantile(0.5)),
                appends.total() == 0
                        ? "no append was acknowledged"
                        : "median; p99 " + ReportText.duration(appends.quantile(0.99)));
        html.close().line();
    }

    private long notOk(Outcome outcome) {
        return statistics.all().notOk(outcome).total();
    }

    private long kinds() {
        return result.injected().stream()
                .map(Nemesis.Injected::fault)
                .distinct()
                .count();
    }

    private void figure(String name, String value, String unit) {
        html.open("div")
                .element("h3", name)
                .element("p", value, "class", "value")
                .element("p", unit)
                .close();
    }

    private void plots() {
        TimeAxis axis = new TimeAxis(statistics.start(), statistics.end());
        FaultBands bands = new FaultBands(result.injected());
        html.open("section").element("h2", "Over time");
        if (!result.injected().isEmpty()) {
            html.element("h3", "Faults");
            Markup bars = new Markup();
            bars.open(
                    "svg",
                    "viewBox",
                    "0 0 1000 " + (int) Math.ceil(bands.height() + 4),
                    "role",
                    "img",
                    "aria-label",
                    "Faults over time");
            bands.drawBars(bars, axis, 2);
            html.open("div", "class", "wide").add(bars.close()).close();
        }
        html.open("h3").text("Calls per second");
        drawings.legend(
                "append", "appends acknowledged", "read", "reads answered", "info", "no answer", "fail", "failed");
        html.close();
        html.open("div", "class", "wide")
                .add(new RatePlot(statistics, axis, bands).draw())
                .close();
        html.open("h3").text("Append latency");
        drawings.legend("p50", "median", "p99", "p99", "max", "slowest", "info", "no answer", "fail", "failed");
        html.close();
        html.open("div", "class", "wide")
                .add(new LatencyPlot(statistics, axis, bands).draw())
                .close();
        html.element(
                "p",
                "Each point stands for " + ReportText.duration(statistics.sliceNanos())
                        + " of the run. Times are minutes and seconds since the clients were started.",
                "class",
                "note");
        html.close().line();
    }

    private void run() {
        html.open("section").element("h2", "The run").open("dl");
        Map<String, Object> rows = new LinkedHashMap<>(report.options().fields());
        rows.putAll(RunReport.environment());
        rows.forEach((name, value) -> {
            String text = value instanceof List<?> list
                    ? list.stream().map(Object::toString).collect(Collectors.joining(", "))
                    : value.toString();
            html.element("dt", name).element("dd", text);
        });
        html.close();
        html.element(
                "p",
                "To repeat the run, use ./repro.sh, or walnut chaos replay with this directory. The seed gives the same"
                        + " faults and calls, but threads, disks and clocks differ, so a violation may need several"
                        + " attempts to reappear.");
        html.close().line();
    }

    private void files() throws IOException {
        html.open("section").element("h2", "Files").open("div", "class", "wide").open("table");
        file(report.directory().history(), "all calls and their answers, for walnut chaos check");
        file(report.directory().faults(), "all faults, with their times and what they hit");
        file(report.directory().results(), "options, verdict and figures of this run");
        for (Exports.Written written : exports) {
            for (Path path : written.files()) {
                file(
                        path,
                        written.form().text()
                                + (written.cut()
                                        ? "; cut: the first " + ReportText.number(written.operations()) + " of "
                                                + ReportText.number(written.of()) + " operations"
                                        : ""));
            }
        }
        file(report.directory().repro(), "repeats the run");
        file(report.directory().path().resolve(ProgramWorkload.PROGRAM_LOG), "output of your program");
        file(report.directory().path().resolve(ProgramWorkload.CHECK_LOG), "output of your check");
        if (Files.isDirectory(report.directory().nodes())) {
            try (var logs = Files.list(report.directory().nodes())) {
                for (Path log : logs.sorted().toList()) {
                    file(log, "output of the node");
                }
            }
        }
        if (!result.good()) {
            html.open("tr")
                    .open("td")
                    .element("a", "cluster/", "href", "cluster/")
                    .close();
            html.element("td", "")
                    .element("td", "the nodes' directories with their data, as they were at the end")
                    .close();
        }
        html.close().close().close().line();
    }

    private void file(Path path, String text) throws IOException {
        if (Files.exists(path)) {
            String name = report.relative(path);
            html.open("tr").open("td").element("a", name, "href", name).close();
            html.element("td", ReportText.bytes(Files.size(path)), "class", "number")
                    .element("td", text)
                    .close();
        }
    }
}
