package io.walnut.cli.append;

import io.walnut.cli.group.CopiedLetters;
import io.walnut.cli.log.LogCommand;
import io.walnut.cli.log.Partitions;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.RootCommand;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.QuietExitException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Appended;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import me.tongfei.progressbar.ProgressBar;
import me.tongfei.progressbar.ProgressBarBuilder;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** {@code walnut append LOG [FILE]}: appends each line as a record. */
@Command(
        name = "append",
        mixinStandardHelpOptions = true,
        description = {
            "Append the lines of a file or of standard input to a log, one record per line.",
            "If the command stops early, it reports how many lines were acknowledged, counted from the first."
        })
public final class AppendCommand implements Callable<Integer> {
    private static final long INTERRUPT_GRACE_MS = 2_000;

    private final Terminal terminal;

    @Parameters(
            index = "0",
            paramLabel = "LOG",
            description = "Name of the log, or of a topic, over whose partitions the records are spread by key.")
    String log;

    @Parameters(
            index = "1",
            paramLabel = "FILE",
            arity = "0..1",
            description = "File to append (default, or -: standard input).")
    Optional<Path> file;

    @Option(names = "--create", description = "Create the log if it does not exist.")
    boolean create;

    @Mixin
    RecordOptions records = new RecordOptions();

    @Option(
            names = "--resume",
            paramLabel = "NAME",
            description =
                    "Continue where earlier runs with this name stopped: skip the lines that they have appended. Not for topics.")
    Optional<String> resume = Optional.empty();

    @Option(names = "--no-progress", description = "Show no progress bar.")
    boolean noProgress;

    @Mixin
    ClientOptions client;

    private final Progress progress = new Progress();

    public AppendCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    /** Counts what is acknowledged. The client calls back from one thread at a time. */
    private static final class Progress {
        volatile long firstOffset = -1;
        volatile long nextOffset = -1;
        volatile long records;
        volatile long token;
        volatile boolean duplicate;
        /** Lines given to the appender, counted before it takes them. */
        volatile long taken;

        /** Lines that earlier runs have appended, and blank ones. Only the reading thread uses it. */
        private long skipped;

        /**
         * By the number of a record of this run, counted from 1: the lines skipped before it and the records that follow it. Holds
         * only the changes, and only those that are still needed. Guarded by this.
         */
        private final NavigableMap<Long, Long> skippedBefore = new TreeMap<>(Map.of(0L, 0L));

        private long skippedAtLastTake;

        void skip() {
            skipped++;
        }

        /** Notes that earlier runs have appended everything up to the last line that was skipped. */
        synchronized void resumed() {
            skippedBefore.put(0L, skipped);
        }

        @SuppressWarnings("NonAtomicVolatileUpdate") // only the reading thread writes
        void take() {
            taken++;
            if (skipped != skippedAtLastTake) {
                skippedAtLastTake = skipped;
                synchronized (this) {
                    skippedBefore.put(taken, skipped);
                }
            }
        }

        /** Returns the line in the input of a record that is not older than the last one acknowledged. */
        private synchronized long line(long record) {
            return record
                    + Objects.requireNonNull(skippedBefore.floorEntry(record)).getValue();
        }

        synchronized void acknowledged(Appended appended) {
            if (firstOffset < 0) {
                firstOffset = appended.firstOffset();
            }
            records += appended.count();
            nextOffset = appended.nextOffset();
            token = appended.token();
            duplicate = appended.duplicate();
            skippedBefore
                    .headMap(Objects.requireNonNull(skippedBefore.floorKey(records)))
                    .clear();
        }

        /** The line that was refused. Once everything is settled, its batch is the one right after the acknowledged lines. */
        long lineOf(WalnutException.RecordTooLarge tooLarge) {
            return line(records + tooLarge.recordInBatch());
        }

        /** @param settled whether every line taken is either acknowledged or certainly not in the log */
        synchronized String sentence(String log, boolean settled) {
            long lines = line(records);
            String known = lines == 0
                    ? "no line is acknowledged in log '" + log + "'"
                    : (lines == 1 ? "the first line is" : "the first " + lines + " lines are")
                            + " acknowledged in log '" + log + "'"
                            + (records == 0 ? "" : ", up to offset " + (nextOffset - 1));
            long open = taken <= records ? 0 : line(taken) - lines;
            return settled || open == 0
                    ? known + "; no other line of this run is in the log"
                    : known + "; the outcome of the next " + (open == 1 ? "line" : open + " lines") + " is unknown";
        }
    }

    @Override
    public Integer call() throws IOException {
        records.check(resume.isPresent());
        Path path = file.filter(name -> !name.toString().equals("-")).orElse(null);
        if (path != null && Files.isDirectory(path)) {
            throw new IOException(path + " is a directory; name a file, or - for standard input");
        }
        try (InputStream in = path == null ? standardInput() : Files.newInputStream(path);
                Walnut walnut = client.connect(terminal)) {
            List<String> partitions = requireLog(walnut);
            records.copiedLetters = new CopiedLetters(walnut, log);
            long from = System.nanoTime();
            if (records.isConditional()) {
                long size = appendAtOnce(walnut, partitions, in);
                print(size, System.nanoTime() - from, !partitions.contains(log + "/0"));
                return ExitCode.OK;
            }
            long bytes = partitions.isEmpty()
                    ? append(walnut, in, path == null ? -1 : Files.size(path))
                    : spread(walnut, in);
            print(bytes, System.nanoTime() - from, partitions.isEmpty());
        }
        return ExitCode.OK;
    }

    private InputStream standardInput() {
        InputStream in = terminal.in();
        if (in == null) {
            throw new ParameterException(
                    client.spec.commandLine(), "standard input is closed; name a FILE, or redirect standard input");
        }
        return in;
    }

    private long appendAtOnce(Walnut walnut, List<String> partitions, InputStream in) throws IOException {
        List<Record> batch = new ArrayList<>();
        long bytes = records.readBatch(in, batch);
        if (batch.isEmpty()) {
            return bytes;
        }
        if (partitions.isEmpty()) {
            progress.acknowledged(walnut.append(log, records.condition(batch), batch.toArray(Record[]::new)));
            return bytes;
        }
        Map<String, Appended> parts = walnut.partitioned(log).appendAll(records.condition(batch), batch);
        parts.values().forEach(progress::acknowledged);
        log = parts.size() == 1 ? parts.keySet().iterator().next() : log;
        return bytes;
    }

    private long spread(Walnut walnut, InputStream in) throws IOException {
        if (resume.isPresent()) {
            throw new ParameterException(
                    client.spec.commandLine(),
                    "--resume applies to one log, but '" + log
                            + "' has partitions; leave it out, or name a partition such as " + log + "/0");
        }
        var append = new PartitionedAppend(walnut, log, records, progress::acknowledged);
        Thread hook = new Thread(() -> terminal.err()
                .println("walnut: interrupted; " + append.progress() + "; later lines may have been appended"));
        Runtime.getRuntime().addShutdownHook(hook);
        try {
            return append.run(in);
        } catch (WalnutException | IOException e) {
            terminal.err().println("walnut: " + RootCommand.message(e, client) + "; " + append.progress());
            throw new QuietExitException(ExitCode.of(e), e);
        } finally {
            removeHook(hook);
        }
    }

    private static void removeHook(Thread hook) {
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The JVM is shutting down, and runs the hook.
        }
    }

    /** Returns the partitions of the name, or none if it is that of a log. */
    private List<String> requireLog(Walnut walnut) throws IOException {
        if (create) {
            return LogCommand.createIfAbsent(walnut, log, LogSettings.KEEP_ALL).isPresent()
                    ? List.of()
                    : Partitions.of(walnut, log);
        }
        try {
            return Partitions.of(walnut, log);
        } catch (WalnutException.LogNotFound e) {
            terminal.err()
                    .println("walnut: " + e.getMessage() + "; create it with 'walnut log create "
                            + (log.startsWith("-") ? "-- " : "") + log
                            + "', or append with --create; if it was deleted by mistake, use 'walnut log undelete'");
            throw new QuietExitException(ExitCode.LOG_NOT_FOUND, e);
        }
    }

    private long append(Walnut walnut, InputStream in, long totalBytes) throws IOException {
        Appender appender = resume.map(name -> walnut.resume(log, name, progress::acknowledged))
                .orElseGet(() -> walnut.appender(log, AppenderOptions.defaults(), progress::acknowledged));
        long[] skip = {appender.resumedAt()};
        Interrupt interrupt = new Interrupt(appender);
        Runtime.getRuntime().addShutdownHook(interrupt);
        long[] shown = {0};
        long bytes;
        try (ProgressBar bar = bar(totalBytes)) {
            bytes = new Lines(in).forEach((source, start, length) -> {
                if (records.skips(source, start, length)) {
                    progress.skip();
                } else if (skip[0] > 0) {
                    skip[0]--;
                    progress.skip();
                    progress.resumed();
                } else {
                    progress.take();
                    records.add(appender, source, start, length);
                }
                if (bar != null) {
                    shown[0] += length + 1;
                    bar.stepTo(shown[0]);
                }
            });
            appender.close();
        } catch (WalnutException | IOException e) {
            Exception failure = finish(appender, e);
            interrupt.disarm();
            terminal.err()
                    .println("walnut: " + reason(failure, appender.settled()) + "; "
                            + progress.sentence(log, appender.settled()));
            throw new QuietExitException(ExitCode.of(failure), failure);
        } catch (IllegalStateException e) {
            if (interrupt.hasBegun()) {
                // The hook still waits for batches in flight, so the client must stay open.
                interrupt.awaitEnd();
                throw new QuietExitException(ExitCode.INTERRUPTED, e);
            }
            throw e;
        }
        interrupt.disarm();
        long earlier = appender.resumedAt();
        if (skip[0] > 0) {
            throw new BadInputException("earlier runs of '" + resume.orElseThrow() + "' have appended "
                    + earlier + " lines, but the input has only " + (earlier - skip[0])
                    + "; give the same input, or another name to --resume");
        }
        if (earlier > 0 && client.output == Output.TABLE) {
            terminal.print("skipped the input up to line " + earlier + ", which earlier runs have appended");
        }
        return bytes;
    }

    /** Names the line instead of the record in its batch, which the user knows nothing of. */
    private String reason(Exception failure, boolean settled) {
        String message = RootCommand.message(failure, client);
        return settled && failure instanceof WalnutException.RecordTooLarge tooLarge && tooLarge.recordInBatch() > 0
                ? message.replaceFirst(
                        "^(the record|record \\d+ of the batch) has", "line " + progress.lineOf(tooLarge) + " has")
                : message;
    }

    /**
     * Waits for the lines before a failure of the input, such as a line that is too long: they are still appended. Returns the
     * failure to report, which is that of the earliest line.
     */
    private static Exception finish(Appender appender, Exception failure) {
        try {
            appender.close();
            return failure;
        } catch (WalnutException earlier) {
            appender.abort();
            return failure instanceof WalnutException.RecordTooLarge || failure instanceof IOException
                    ? earlier
                    : failure;
        }
    }

    private @Nullable ProgressBar bar(long totalBytes) {
        if (noProgress || !terminal.interactive() || client.output != Output.TABLE) {
            return null;
        }
        return new ProgressBarBuilder()
                .setTaskName("append")
                .setInitialMax(totalBytes)
                .setUnit(" MB", 1_000_000)
                .showSpeed()
                .build();
    }

    private void print(long bytes, long nanos, boolean oneLog) throws IOException {
        boolean repeat = records.idempotencyKey != null && progress.duplicate;
        double seconds = nanos / (double) TimeUnit.SECONDS.toNanos(1);
        if (client.output == Output.TABLE) {
            terminal.print(
                    progress.records == 0
                            ? "nothing to append"
                            : String.format(
                                    java.util.Locale.ROOT,
                                    "%s %d %s to '%s', %s, in %.2f s (%.0f records/s)",
                                    repeat ? "had already appended" : "appended",
                                    progress.records,
                                    progress.records == 1 ? "record" : "records",
                                    log,
                                    oneLog
                                            ? "offsets " + progress.firstOffset + " to " + (progress.nextOffset - 1)
                                            : "spread over its partitions",
                                    seconds,
                                    progress.records / seconds));
            terminal.flush();
            return;
        }
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put("log", log);
        fields.put("records", progress.records);
        fields.put("bytes", bytes);
        fields.put("first_offset", progress.records == 0 || !oneLog ? null : progress.firstOffset);
        fields.put("next_offset", progress.records == 0 || !oneLog ? null : progress.nextOffset);
        fields.put("seconds", Math.round(seconds * 1_000) / 1_000.0);
        fields.put("durability", progress.records == 0 ? null : "majority_synced");
        fields.put("token", progress.token == 0 ? null : progress.token);
        if (records.idempotencyKey != null) {
            fields.put("duplicate", repeat);
        }
        client.output.print(terminal, fields);
    }

    /** On Ctrl-C, waits briefly for batches in flight, then reports how many lines are acknowledged. */
    private final class Interrupt extends Thread {
        private final Appender appender;
        private volatile boolean armed = true;
        private volatile boolean begun;

        Interrupt(Appender appender) {
            super("walnut-append-interrupt");
            this.appender = appender;
        }

        void awaitEnd() {
            try {
                join(2 * INTERRUPT_GRACE_MS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        boolean hasBegun() {
            return begun;
        }

        void disarm() {
            armed = false;
            removeHook(this);
        }

        @Override
        public void run() {
            if (!armed) {
                return;
            }
            begun = true;
            Thread settle = new Thread(this::settle, "walnut-append-settle");
            settle.setDaemon(true);
            settle.start();
            try {
                settle.join(INTERRUPT_GRACE_MS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            terminal.err().println();
            terminal.err().println("walnut: interrupted; " + progress.sentence(log, appender.settled()));
        }

        private void settle() {
            try {
                appender.close();
            } catch (WalnutException | IllegalStateException e) {
                // The acknowledged lines are reported either way.
                terminal.err().println("walnut: " + e.getMessage());
            }
        }
    }
}
