package io.walnut.cli.queue;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.cli.backup.GracefulStop;
import io.walnut.cli.options.UnitOptions;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.QuietExitException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.JobQueue;
import io.walnut.client.QueueConsumer;
import io.walnut.client.QueueStatus;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParseResult;

/** {@code walnut queue work LOG QUEUE -- COMMAND}. */
@Command(
        name = "work",
        mixinStandardHelpOptions = true,
        showEndOfOptionsDelimiterInUsageHelp = false,
        description = {
            "Run a command for each job, with the value of the record on its standard input.",
            "The exit code 0 acknowledges the job, 65 rejects it, and any other releases it for a further attempt. The variables WALNUT_JOB_LOG, WALNUT_JOB_OFFSET and WALNUT_JOB_ATTEMPT describe the job. Its lock is extended while the command runs.",
            "A job uses no attempt if the worker is stopped, the command cannot start, or the result log takes no appends."
        })
final class WorkCommand extends QueueSubcommand {
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(250);
    private static final int STUCK_CHECKS = 40;

    /**
     * Slightly longer than a stopping consumer waits for the cluster. With the default options, a whole stop takes less than the 30 s that
     * Kubernetes allows.
     */
    private static final Duration SETTLE_TIME = Duration.ofMillis(3_500);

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
            description = "End a command that runs longer, and release its job (default: 1h).")
    Duration timeLimit = Duration.ofHours(1);

    @Option(
            names = "--grace-period",
            paramLabel = "TIME",
            converter = UnitOptions.TimeOrZero.class,
            description =
                    "After Ctrl-C or SIGTERM, let running commands continue for this long. Then end them, and return their jobs (default: 20s).")
    Duration gracePeriod = Duration.ofSeconds(20);

    @Option(
            names = "--kill-after",
            paramLabel = "TIME",
            converter = UnitOptions.TimeOrZero.class,
            description =
                    "To end a command, send SIGTERM to all its processes, and SIGKILL after this long (default: 5s).")
    Duration killAfter = Duration.ofSeconds(5);

    @Option(
            names = "--job-file",
            description =
                    "Write each job, with the key and headers of its record, as JSON to a temporary file that WALNUT_JOB_FILE names.")
    boolean jobFile;

    @Option(names = "--until-empty", description = "Exit when the queue has no unfinished job.")
    boolean untilEmpty;

    private boolean hasNamedScheduled;
    private boolean hasNamedSetting;

    private int stuckChecks;

    WorkCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    void run(Walnut walnut, JobQueue queue) throws IOException {
        requireWholeCommand();
        var program = new Program(command, concurrency);
        // These mistakes are reported before a job is taken.
        try {
            Path _ = program.find();
        } catch (CannotStartException e) {
            throw new BadInputException(String.valueOf(e.getMessage()));
        }
        if (resultLog != null) {
            List<String> _ = walnut.partitioned(resultLog).logs();
        }
        var handler = new CommandHandler(
                program,
                new CommandHandler.Options(
                        resultLog,
                        concurrency > 1 ? new PrintStream(terminal.out(), false, StandardCharsets.UTF_8) : null,
                        jobFile,
                        killAfter),
                terminal.err());
        Duration cleanupTime = killAfter.plus(RunningCommand.KILL_WAIT.multipliedBy(2));
        QueueConsumer.Builder consumer = queue.consumer(handler)
                .concurrency(concurrency)
                .timeLimit(timeLimit)
                .gracePeriod(gracePeriod)
                .cleanupTime(cleanupTime);
        try {
            int code = GracefulStop.run(
                    new PrintWriter(terminal.err(), true, StandardCharsets.UTF_8),
                    gracePeriod.plus(cleanupTime).plus(SETTLE_TIME),
                    () -> consume(queue, consumer.start(), handler));
            if (code != ExitCode.OK) {
                throw new QuietExitException(code, null);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    /**
     * Without {@code --} before the program, picocli takes the arguments that it knows, as the {@code -v} of {@code grep -v}. The two options that
     * many programs share are refused. Scripts rely on having the others after the program, so those only cause a warning.
     */
    private void requireWholeCommand() {
        ParseResult parsed = client.spec.commandLine().getParseResult();
        List<String> words = parsed.expandedArgs();
        List<String> taken = parsed.matchedArgs().stream()
                .dropWhile(argument -> !argument.equals(parsed.matchedPositional(2)))
                .filter(OptionSpec.class::isInstance)
                .map(option -> ((OptionSpec) option).shortestName())
                .toList();
        boolean lostDelimiter = words.contains("--") && words.size() - 1 - words.indexOf("--") < command.size();
        Optional<String> lost = lostDelimiter
                ? Optional.of("--")
                : taken.stream().filter(List.of("-v", "-o")::contains).findFirst();
        String remedy = "put walnut's options first, then --, then the program and its arguments";
        if (lost.isPresent()) {
            throw new ParameterException(
                    client.spec.commandLine(),
                    "found '" + lost.get() + "' after the program, so it could belong to the program or to walnut; "
                            + remedy);
        }
        if (!taken.isEmpty()) {
            terminal.err()
                    .println("walnut: the program does not get " + String.join(", ", taken)
                            + ", which walnut takes as its own; " + remedy);
        }
    }

    private int consume(JobQueue queue, QueueConsumer consumer, CommandHandler handler) throws BadInputException {
        try {
            while (!consumer.awaitStop(CHECK_INTERVAL)) {
                Optional<String> broken = handler.whyBroken();
                if (broken.isPresent()) {
                    throw new BadInputException(broken.get());
                }
                if (untilEmpty && isEmpty(queue)) {
                    break;
                }
            }
            return ExitCode.OK;
        } catch (InterruptedException | WalnutException.Interrupted e) { // a signal has interrupted this thread
            terminal.err()
                    .println(
                            "walnut: stopping; running commands get up to " + gracePeriod.toSeconds() + " s to finish");
            return ExitCode.INTERRUPTED;
        } finally {
            consumer.beginClose(); // first, or the consumer would delay the jobs that the handler returns
            handler.beginStop();
            close(consumer);
        }
    }

    /** A signal must not cut this wait short, or commands would outlive the worker and their jobs would lose an attempt. */
    private static void close(QueueConsumer consumer) {
        Uninterruptibles.joinUninterruptibly(
                Thread.ofPlatform().name("close-consumer").start(consumer::close));
    }

    private boolean isEmpty(JobQueue queue) {
        QueueStatus status;
        try {
            status = queue.describe();
        } catch (WalnutException e) {
            if (e.retryable()) {
                return false; // an outage, which the consumer reports and outlasts
            }
            throw e;
        }
        stuckChecks = status.deadPending() == status.depth() ? stuckChecks + 1 : 0;
        if (stuckChecks == STUCK_CHECKS) {
            terminal.err()
                    .println(
                            "walnut: waiting for dead letters to be written; check that the queue's dead-letter log exists and takes appends");
        }
        if (status.depth() > 0 && status.depth() == status.scheduled() && !hasNamedScheduled) {
            hasNamedScheduled = true;
            terminal.err()
                    .println("walnut: waiting for the jobs that are scheduled for a later due time: "
                            + status.scheduled() + ". They stay in the queue if you stop this command");
        }
        if (status.depth() > 0 && (status.paused() || !status.delay().isZero()) && !hasNamedSetting) {
            hasNamedSetting = true;
            terminal.err()
                    .println(
                            status.paused()
                                    ? "walnut: waiting, because the queue is paused; see 'walnut queue resume'"
                                    : "walnut: waiting for each job until the queue's --delay has passed");
        }
        return status.depth() == 0;
    }
}
