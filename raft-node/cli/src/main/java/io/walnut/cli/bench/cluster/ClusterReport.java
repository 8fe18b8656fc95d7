package io.walnut.cli.bench.cluster;

import io.walnut.cli.bench.report.Machine;
import io.walnut.cli.bench.report.Plot;
import io.walnut.cli.output.Output;
import io.walnut.cli.wal.bench.RowResult;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Collects the results of {@code bench cluster}, and prints each as early as the format allows. */
final class ClusterReport {
    private static final String LINE = "%-13s  %-50s %10s %-11s  %s%n";

    private final Machine machine;
    private final ClusterPlan plan;
    private final Output output;
    private final PrintWriter out;
    private final PrintWriter err;
    private final List<Figure> figures = new ArrayList<>();
    private final List<Plot.Series> latencies = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();
    private RowResult.@Nullable Reference fio;

    ClusterReport(Machine machine, ClusterPlan plan, Output output, PrintWriter out, PrintWriter err) {
        this.machine = machine;
        this.plan = plan;
        this.output = output;
        this.out = out;
        this.err = err;
    }

    /** Prints the conditions of the run, with the result of fio if there is one. */
    void begin(RowResult.@Nullable Reference disk) {
        fio = disk;
        PrintWriter target = output == Output.TABLE ? out : err;
        conditions().forEach(target::println);
        if (output == Output.TABLE) {
            out.println();
            out.printf(LINE, "row", "workload", "median", "", "spread");
        }
        target.flush();
    }

    void add(Figure figure) {
        figures.add(figure);
        switch (output) {
            case TABLE ->
                out.printf(
                        LINE,
                        figure.row().id(),
                        figure.workload(),
                        Figure.text(figure.median()),
                        figure.unit(),
                        figure.spread());
            case JSONL -> out.println(Output.json(figure.fields()));
            case JSON -> {}
        }
        out.flush();
    }

    void plot(Plot.Series series) {
        latencies.add(series);
    }

    void note(String text) {
        notes.add(text);
        err.println("walnut: " + text);
        err.flush();
    }

    void end() {
        if (output == Output.JSON) {
            out.println(json());
            out.flush();
        }
    }

    private List<String> conditions() {
        return List.of(
                "Machine: " + machine.line(),
                "Cluster: three fresh processes on loopback, each with a heap of " + plan.heap()
                        + "; the clients run in a fourth" + (plan.tls() ? "; all connections use mutual TLS" : ""),
                "Method: " + text(plan.warmUp()) + " of warm-up; then for each row " + text(plan.rowWarmUp())
                        + " of warm-up and three windows of " + text(plan.window()),
                fio == null
                        ? "Disk: not measured, because fio is not installed or has failed"
                        : "Disk: " + Figure.text(fio.value()) + " writes/s, "
                                + Figure.text(1e3 / Math.max(1, fio.value())) + " ms each (" + fio.name()
                                + ", before the run)");
    }

    private static String text(Duration time) {
        return Figure.text(ClusterPlan.seconds(time)) + " s";
    }

    String json() {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put("machine", machine.line());
        fields.put("heap", plan.heap());
        fields.put("tls", plan.tls());
        fields.put("warm_up_s", ClusterPlan.seconds(plan.warmUp()));
        fields.put("row_warm_up_s", ClusterPlan.seconds(plan.rowWarmUp()));
        fields.put("window_s", ClusterPlan.seconds(plan.window()));
        fields.put("fio_writes_per_s", fio == null ? null : fio.value());
        fields.put("figures", figures.stream().map(Figure::fields).toList());
        fields.put("notes", notes);
        return Output.json(fields);
    }

    String html() throws IOException {
        return ClusterPage.render(conditions(), notes, figures, latencies);
    }
}
