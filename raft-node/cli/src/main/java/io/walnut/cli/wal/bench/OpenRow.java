package io.walnut.cli.wal.bench;

import io.walnut.cli.wal.bench.RowResult.Interval;
import io.walnut.cli.wal.bench.RowResult.Round;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * Measures how long it takes to open a log after a crash. Another process writes the log and ends without closing it, with
 * the last segment nearly full. The writes are synced and bypass the page cache if the file system supports that. Before each
 * further open, another process continues the log in the same way.
 *
 * @param gib size of the log
 * @param verification how much of the log the open verifies
 */
record OpenRow(String id, String workload, int gib, WalOptions.Verification verification, int opens, Against against)
        implements Row {
    private static final long SPARE_FACTOR = 2; // free space to leave, as a multiple of the size of the log
    private static final int DIGITS = 3;

    @Override
    public void run(Bench bench, RowListener report) throws IOException {
        long bytes = (long) gib << 30;
        if (gib > 1 && !bench.plan().large() && bench.usableBytes() < (SPARE_FACTOR + 1) * bytes) {
            bench.note(
                    "%s '%s' is skipped: it requires %,d MB of free disk space and there are %,d MB; --large runs it anyway"
                            .formatted(
                                    id,
                                    workload,
                                    (SPARE_FACTOR + 1) * bytes / 1_000_000,
                                    bench.usableBytes() / 1_000_000));
            return;
        }
        for (WalSubject ours : bench.ours()) {
            run(bench, ours, bytes, report);
        }
    }

    private void run(Bench bench, WalSubject ours, long bytes, RowListener report) throws IOException {
        Path directory = bench.newLogDirectory();
        WalOptions options = FilledLog.options(ours.options()).withVerification(verification);
        Histogram latencies = new Histogram(TimeUnit.HOURS.toNanos(1), DIGITS);
        List<Round> rounds = new ArrayList<>();
        List<Interval> overTime = new ArrayList<>();
        long sizes = 0;
        for (int i = 0; i < opens && !bench.isStopped(); i++) {
            UnclosedLog.grow(bench, directory, bytes);
            RowResult.Reference to = bench.reference(against);
            long start = System.nanoTime();
            try (Wal log = Wal.open(directory, options)) {
                long nanos = System.nanoTime() - start;
                check(log);
                latencies.recordValue(nanos);
                double micros = nanos / 1e3;
                overTime.add(new Interval(i + 1, micros, micros, micros)); // one second on the time axis per open
                rounds.add(new Round(1e9 / nanos, to));
                sizes += log.stats().bytesOnDisk();
            }
        }
        if (!rounds.isEmpty()) {
            double perSecond =
                    BenchTrial.median(rounds.stream().map(Round::opsPerSecond).toList());
            report.measured(new RowResult(
                    id,
                    workload,
                    ours.name(),
                    perSecond,
                    perSecond * sizes / rounds.size(),
                    latencies,
                    overTime,
                    Double.NaN,
                    rounds,
                    RowResult.median(rounds)));
        }
    }

    private static void check(Wal log) throws IOException {
        if (log.recoveryReport().clean()) {
            throw new IOException("the log was closed in an orderly way, so this does not measure a crash");
        }
        long last = log.endLsn() - 1;
        if (log.read(last).tag() != last) {
            throw new IOException("the last record, LSN " + last + ", is not the one that was appended");
        }
    }
}
