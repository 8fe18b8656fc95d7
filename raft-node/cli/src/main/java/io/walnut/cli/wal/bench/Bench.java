package io.walnut.cli.wal.bench;

import io.walnut.cli.wal.bench.RowResult.Reference;
import io.walnut.wal.WalOptions;
import io.walnut.wal.internal.uring.BackendSelector;
import io.walnut.wal.io.Storage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A run of the benchmark, in a temporary directory that it creates and deletes. For one thread, except for {@link #stop}.
 *
 * <p>Each row is measured in {@link #ROUNDS} rounds. A round measures first the reference and then each log, because the disk
 * of a shared machine may perform differently a minute later.
 */
public final class Bench implements AutoCloseable {
    static final int ROUNDS = 3;
    /**
     * Pause before a reference is measured, so that work that a log does after its appends does not slow down the reference.
     */
    private static final long SETTLE_MILLIS = 300;
    /** Unmeasured time at the start of each round. */
    private static final long LEAD_IN_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final Path directory;
    private final Plan plan;
    private final RowListener report;
    private final Fio fio;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final Set<String> noted = new HashSet<>();
    private int logs;

    /**
     * What to measure, and for how long.
     *
     * @param subjects logs to measure, in this order
     * @param warmUp duration of the warm-up of each row
     * @param measured measured time of each row, for all rounds together; the reference takes the same time in addition
     * @param large whether to write logs of 10 GiB even if there is little free space
     */
    public record Plan(List<Subject> subjects, Duration warmUp, Duration measured, boolean large) {
        public Plan {
            subjects = List.copyOf(subjects);
        }
    }

    public Bench(Path parent, Plan plan, RowListener report) throws IOException {
        if (!Files.isDirectory(parent)) { // not created, because a mistyped path could be on another disk
            throw new IOException("no directory " + parent + ": specify an existing one on the disk to be measured");
        }
        this.directory = Files.createTempDirectory(parent, "wal-bench-");
        this.plan = plan;
        this.report = report;
        this.fio = new Fio(directory, this::note);
    }

    /** Returns the ids of all rows, in the order of the table. */
    public static List<String> ids() {
        return Rows.ALL.stream().map(Row::id).distinct().toList();
    }

    /** Measures the rows with the given ids, in the order of the table, or all rows if the list is empty. */
    public void run(List<String> ids) {
        List<String> wanted =
                ids.stream().map(id -> id.toUpperCase(Locale.ROOT)).toList();
        ours().forEach(this::noteBackend);
        for (Row row : Rows.ALL) {
            if (!isStopped() && (wanted.isEmpty() || wanted.contains(row.id()))) {
                run(row);
            }
        }
    }

    private void noteBackend(WalSubject log) {
        WalOptions options = log.options();
        try (Storage chosen = BackendSelector.open(directory, options.pastPageCache(), options.backend())) {
            note(log.name() + " writes by " + chosen.backend().backend() + ": "
                    + chosen.backend().reason());
        } catch (IOException e) {
            note(log.name() + ": " + e.getMessage()); // each row will fail for the same reason
        }
    }

    private void run(Row row) {
        try {
            try {
                row.run(this, report);
            } finally {
                dropLogs();
            }
        } catch (IOException | RuntimeException e) {
            failed(row, "", e);
        }
    }

    /** Ends the current row early, with the figures so far, and starts no other. May be called from any thread. */
    public void stop() {
        stopped.countDown();
    }

    boolean isStopped() {
        return stopped.getCount() == 0;
    }

    CountDownLatch stopped() {
        return stopped;
    }

    Plan plan() {
        return plan;
    }

    /** Returns the subjects that are configurations of this log. */
    List<WalSubject> ours() {
        return plan.subjects().stream()
                .filter(WalSubject.class::isInstance)
                .map(WalSubject.class::cast)
                .toList();
    }

    /** Reports a failure, unless the run was stopped, which is then the cause. */
    void failed(Row row, String backend, Exception cause) {
        if (!isStopped()) {
            report.failed(row.id(), row.workload(), backend, cause);
        }
    }

    /** Reports a note, but each text only once. */
    void note(String text) {
        if (!isStopped() && noted.add(text)) {
            report.note(text);
        }
    }

    @Nullable
    Reference reference(Against what) {
        if (what == Against.NOTHING || isStopped()) {
            return null;
        }
        try {
            boolean _ = stopped.await(SETTLE_MILLIS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return what.measure(fio, Duration.ofNanos(roundNanos()));
    }

    long warmUpNanos() {
        return plan.warmUp().toNanos();
    }

    long leadInNanos() {
        return Math.min(LEAD_IN_NANOS, roundNanos());
    }

    long roundNanos() {
        return plan.measured().toNanos() / ROUNDS;
    }

    Path newLogDirectory() throws IOException {
        return Files.createDirectory(directory.resolve("log-" + logs++));
    }

    long usableBytes() throws IOException {
        return Files.getFileStore(directory).getUsableSpace();
    }

    /** Deletes the logs, which must be closed. */
    private void dropLogs() throws IOException {
        List<Path> children;
        try (Stream<Path> all = Files.list(directory)) {
            children = all.filter(Files::isDirectory).toList();
        }
        for (Path child : children) {
            delete(child);
        }
    }

    static void delete(Path root) throws IOException {
        var paths = new ArrayList<Path>();
        try (Stream<Path> all = Files.walk(root)) {
            all.sorted(Comparator.reverseOrder()).forEach(paths::add);
        } catch (NoSuchFileException e) {
            return; // already deleted
        }
        for (Path path : paths) {
            Files.deleteIfExists(path);
        }
    }

    @Override
    public void close() throws IOException {
        delete(directory);
    }
}
