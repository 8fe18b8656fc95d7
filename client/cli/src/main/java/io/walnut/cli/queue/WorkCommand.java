package io.walnut.cli.queue;

import com.google.common.base.Splitter;
import io.walnut.cli.backup.GracefulStop;
import io.walnut.cli.options.UnitOptions;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.QuietExitException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.PartitionedLog;
import io.walnut.client.QueueConsumer;
import io.walnut.client.QueueStatus;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code walnut queue work LOG QUEUE -- COMMAND}. */
@Command(
        name = "work",
        mixinStandardHelpOptions = true,
        showEndOfOptionsDelimiterInUsageHelp = false,
        description = {
            "Run a command for each job, with the value of the record on its standard input.",
            "The exit code 0 acknowledges the job, 65 rejects it, and any other releases it for a further attempt. The variables WALNUT_JOB_LOG, WALNUT_JOB_OFFSET and WALNUT_JOB_ATTEMPT describe the job. Its lock is extended while the command runs."
        })
final class WorkCommand extends QueueSubcommand {
    /** EX_DATAERR of sysexits.h. */
    private static final int BAD_DATA = 65;

    private static final Duration CHECK_INTERVAL = Duration.ofMillis(250);
    private static final int STUCK_CHECKS = 40;

    /** A terminal sends Ctrl-C to the commands too, which would fail their jobs. */
    private static final List<String> IGNORING_CTRL_C = List.of("/bin/sh", "-c", "trap '' INT; exec \"$@\"", "sh");

    @Parameters(
            index = "2..*",
            arity = "1..*",
            paramLabel = "COMMAND",
            description = "The program and its arguments, after --. No shell interprets them.")
    List<String> command;

    @Option(
            names = "--concurrency",
            paramLabel = "N",
            description = "Run up to this many commands at once (default: 1).")
    int concurrency = 1;

    @Option(
            names = "--result-log",
            paramLabel = "LOG",
            description =
                    "Append the standard output of the command, unless it is empty, as one record together with the acknowledgement.")
    @Nullable
    String resultLog;

    @Option(
            names = "--time-limit",
            paramLabel = "TIME",
            converter = UnitOptions.TimeOrZero.class,
            description = "Kill a command that runs longer, and release its job (default: 1h).")
    Duration timeLimit = Duration.ofHours(1);

    @Option(names = "--until-empty", description = "Exit when the queue has no unfinished job.")
    boolean untilEmpty;

    WorkCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    void run(Walnut walnut, JobQueue queue) throws IOException {
        // These mistakes would make every job a dead letter.
        requireProgram(command.getFirst());
        PartitionedLog results = resultLog == null ? null : walnut.partitioned(resultLog);
        if (results != null) {
            List<String> _ = results.logs();
        }
        try {
            int code = GracefulStop.run(
                    new PrintWriter(terminal.err(), true, StandardCharsets.UTF_8), () -> consume(queue, results));
            if (code != ExitCode.OK) {
                throw new QuietExitException(code, null);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    private static void requireProgram(String program) throws BadInputException {
        Stream<Path> places = program.contains(File.separator)
                ? Stream.of(Path.of(program))
                : Splitter.on(File.pathSeparator)
                        .splitToStream(System.getenv().getOrDefault("PATH", ""))
                        .map(directory -> Path.of(directory, program));
        if (places.noneMatch(file -> Files.isRegularFile(file) && Files.isExecutable(file))) {
            throw new BadInputException(
                    "'" + program
                            + "' is not an executable file; give the program and each argument separately, or use: -- sh -c 'COMMAND'");
        }
    }

    private int consume(JobQueue queue, @Nullable PartitionedLog results) {
        try (QueueConsumer consumer = queue.consumer(job -> process(job, results))
                .concurrency(concurrency)
                .timeLimit(timeLimit)
                .start()) {
            int stuckChecks = 0;
            while (!consumer.awaitStop(CHECK_INTERVAL)) {
                if (untilEmpty) {
                    QueueStatus status = queue.describe();
                    if (status.depth() == 0) {
                        break;
                    }
                    stuckChecks = status.deadPending() == status.depth() ? stuckChecks + 1 : 0;
                    if (stuckChecks == STUCK_CHECKS) {
                        terminal.err()
                                .println(
                                        "walnut: waiting for dead letters to be written; check that the queue's dead-letter log exists and takes appends");
                    }
                }
            }
            return ExitCode.OK;
        } catch (InterruptedException e) { // a signal, after which the consumer has finished its jobs
            return ExitCode.INTERRUPTED;
        }
    }

    private List<LogAppend> process(Job job, @Nullable PartitionedLog results) throws Exception {
        var builder = new ProcessBuilder(Stream.concat(IGNORING_CTRL_C.stream(), command.stream())
                        .toList())
                .redirectError(Redirect.INHERIT)
                .redirectOutput(results == null ? Redirect.INHERIT : Redirect.PIPE);
        builder.environment().put("WALNUT_JOB_LOG", job.log());
        builder.environment()
                .put("WALNUT_JOB_OFFSET", Long.toString(job.record().offset()));
        builder.environment().put("WALNUT_JOB_ATTEMPT", Integer.toString(job.attempt()));
        Process process = builder.start();
        try {
            // In other threads, because an interrupt does not end the I/O on a pipe.
            Thread.ofPlatform().daemon().start(() -> feed(process, job.value()));
            var output = new FutureTask<>(() -> process.getInputStream().readNBytes(MAX_RESULT_BYTES + 1));
            Thread.ofPlatform().daemon().start(output);
            byte[] result = output.get();
            if (result.length > MAX_RESULT_BYTES) {
                throw new IOException("the command has printed more than 16 MiB");
            }
            int code = process.waitFor();
            if (code == BAD_DATA) {
                throw new QueueConsumer.RejectedJobException("the command has exited with " + code);
            } else if (code != 0) {
                throw new IOException("the command has exited with " + code);
            }
            if (results == null || result.length == 0) {
                return List.of();
            }
            return results.split(List.of(
                    job.record().key().map(key -> Record.of(key, result)).orElse(Record.of(result))));
        } finally {
            if (process.isAlive()) {
                List<ProcessHandle> descendants = process.descendants().toList();
                boolean _ = process.toHandle().destroyForcibly();
                descendants.forEach(ProcessHandle::destroyForcibly);
            }
        }
    }

    private static void feed(Process process, byte[] value) {
        try (OutputStream in = process.getOutputStream()) {
            in.write(value);
        } catch (IOException e) {
            // The command need not read its input.
        }
    }
}
