package io.walnut.chaos.cli;

import io.walnut.chaos.run.ChaosRun;
import io.walnut.node.task.PeriodicTask;
import java.io.Console;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import me.tongfei.progressbar.ProgressBar;
import me.tongfei.progressbar.ProgressBarBuilder;
import org.jspecify.annotations.Nullable;

/** Shows the progress of a run on standard error: as a bar on a terminal, otherwise as a line per minute. */
final class RunProgress implements AutoCloseable {
    private static final Duration BAR_EVERY = Duration.ofMillis(500);
    private static final Duration LINE_EVERY = Duration.ofMinutes(1);

    private final ChaosRun run;
    private final long seconds;
    private final PrintWriter err;
    private final @Nullable ProgressBar bar;
    private final ScheduledExecutorService ticker = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("walnut-chaos-progress").factory());

    RunProgress(ChaosRun run, Duration time, PrintWriter err) {
        this.run = run;
        this.seconds = time.toSeconds();
        this.err = err;
        this.bar = isTerminal()
                ? new ProgressBarBuilder()
                        .setTaskName("chaos")
                        .setInitialMax(Math.max(1, seconds))
                        .setUnit(" s", 1)
                        .build()
                : null;
        long millis = (bar == null ? LINE_EVERY : BAR_EVERY).toMillis();
        var _ = ticker.scheduleAtFixedRate(
                new PeriodicTask("show the progress", this::show), millis, millis, TimeUnit.MILLISECONDS);
    }

    @SuppressWarnings("SystemConsoleNull") // it can be null if there is no terminal
    private static boolean isTerminal() {
        Console console = System.console();
        return console != null && console.isTerminal();
    }

    private void show() {
        ChaosRun.Progress now = run.progress();
        long elapsed = Math.min(now.nanos() / 1_000_000_000, seconds);
        if (bar != null) {
            bar.stepTo(elapsed);
            bar.setExtraMessage(String.format(
                    Locale.ROOT, " %s, %,d acknowledged, %,d faults", now.phase(), now.acknowledged(), now.faults()));
        } else {
            err.printf(
                    Locale.ROOT,
                    "%s, %d of %d s: %,d operations, %,d records acknowledged, %,d faults%n",
                    now.phase(),
                    elapsed,
                    seconds,
                    now.operations(),
                    now.acknowledged(),
                    now.faults());
            err.flush();
        }
    }

    @Override
    public void close() {
        ticker.shutdownNow();
        if (bar != null) {
            bar.close();
        }
    }
}
