package io.walnut.chaos.compare;

import com.google.common.base.Throwables;
import io.walnut.cli.bench.report.Machine;
import io.walnut.cli.bench.report.Plot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.common.utils.internals.AppInfoParser;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The program behind the script {@code compare}. It exits with 1 if a row has failed, and with 2 after any other error. */
@Command(
        name = "compare",
        description = "Measures Walnut and Kafka in turn. See chaos-tests/kafka-clients/README.md.",
        showDefaultValues = true,
        sortOptions = false)
public final class CompareCommand implements Callable<Integer> {
    private static final String RESULTS = "results.jsonl";

    @Mixin
    ComparisonOptions options = new ComparisonOptions();

    @Option(
            names = "--combine",
            arity = "1..*",
            paramLabel = "DIR",
            description = "Measure nothing, and report all results of these earlier runs.")
    List<Path> combine = new ArrayList<>();

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    boolean help;

    private final List<RowMeasurement> results = new ArrayList<>();

    CompareCommand() {}

    public static void main(String[] arguments) {
        Locale.setDefault(Locale.ROOT); // Kafka's tools print numbers in the default locale
        System.setProperty("java.awt.headless", "true");
        System.setProperty("root.level", "ERROR"); // clients warn about each node that is still starting
        System.exit(new CommandLine(new CompareCommand())
                .setExpandAtFiles(false)
                .setExecutionExceptionHandler((failure, _, _) -> {
                    System.err.println("compare: " + failure.getMessage());
                    return 2;
                })
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        options.validate();
        boolean reportsOwnResults = combine.equals(List.of(options.out));
        if (Files.exists(options.out.resolve(RESULTS)) && !reportsOwnResults) {
            throw new IOException(
                    options.out + " already has results; choose another --out, and join the runs with --combine");
        }
        for (Path run : combine) {
            results.addAll(RowMeasurement.readAll(run.resolve(RESULTS)));
        }
        Files.createDirectories(options.out);
        if (combine.isEmpty()) {
            measureAll();
        }
        var report = new ComparisonReport(results);
        Path file = Files.writeString(options.out.resolve("report.md"), report.markdown());
        System.out.print(report.markdown());
        Path plot = options.out.resolve("latency.png");
        System.err.println("wrote " + file + (report.plot(plot) ? " and " + plot : ""));
        return results.stream().anyMatch(result -> result.rounds().isEmpty()) ? 1 : 0;
    }

    private void measureAll() throws Exception {
        if (!Files.exists(Path.of("/proc/stat"))) {
            throw new IOException("the comparison needs Linux, because it reads processor times from /proc");
        }
        if (options.rows.contains(ComparisonRow.FIXED_RATE)) {
            Plot.requireDrawing("the row fixed-rate", new CommandLine(new CompareCommand()));
        }
        String setup =
                Machine.of(options.out).line() + "; Kafka " + AppInfoParser.getVersion() + "; " + options.describe();
        for (Contender system : options.systems) {
            var rows = new ArrayDeque<>(options.selectedRows());
            while (!rows.isEmpty()) {
                measureUntilFailure(system, rows, setup);
            }
        }
    }

    /** Takes rows from the queue and measures them on a new cluster. A failure ends the cluster, whose state is then unknown. */
    private void measureUntilFailure(Contender system, Queue<ComparisonRow> rows, String setup) throws Exception {
        System.err.println(system + ": starting a cluster");
        try (var cluster = new ComparedCluster(system, options)) {
            var run = new ContenderRun(system, cluster, options, setup);
            while (!rows.isEmpty()) {
                ComparisonRow row = rows.remove();
                for (int rate : options.ratesOf(row)) {
                    long start = System.nanoTime();
                    var task = new FutureTask<>(() -> run.measure(row, rate));
                    Thread.ofPlatform().daemon().name("load").start(task);
                    try {
                        save(task.get(options.rowTimeout().toSeconds(), TimeUnit.SECONDS), start);
                    } catch (ExecutionException e) {
                        save(
                                new RowMeasurement(
                                        system,
                                        row,
                                        rate,
                                        setup,
                                        List.of(),
                                        null,
                                        "failed: " + Throwables.getRootCause(e)),
                                start);
                        return;
                    } catch (TimeoutException e) {
                        // A tool cannot be stopped, and would disturb the remaining rows.
                        throw new IOException(
                                system + " hangs in the row " + row + "; --combine " + options.out
                                        + " reports the finished rows",
                                e);
                    }
                }
            }
        }
    }

    private void save(RowMeasurement result, long startNanos) throws IOException {
        results.add(result);
        result.appendTo(options.out.resolve(RESULTS));
        System.err.printf(
                "%s %s (%s): %s %s, took %.0f s. %s%n",
                result.system(),
                result.row(),
                result.title(),
                result.rounds().stream()
                        .map(round -> Spread.text(round.value()))
                        .toList(),
                result.row().unit(),
                (System.nanoTime() - startNanos) / 1e9,
                String.join("; ", result.warnings()));
    }
}
