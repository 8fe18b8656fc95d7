package io.walnut.cli.queue;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.client.Job;
import io.walnut.client.LogAppend;
import io.walnut.client.QueueConsumer;
import io.walnut.client.QueueConsumer.RejectedJobException;
import io.walnut.client.QueueConsumer.ReturnedJobException;
import io.walnut.client.Record;
import io.walnut.text.Printable;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Runs a command for each job, and settles the job according to how the command exits. Thread-safe. */
final class CommandHandler implements QueueConsumer.Handler {
    /** EX_DATAERR of sysexits.h. */
    private static final int BAD_DATA = 65;

    /** With these codes, shells, {@code env} and the dynamic loader report that they cannot execute or find something. */
    private static final Set<Integer> NOT_EXECUTED = Set.of(126, 127);

    /** The exit codes after SIGHUP, SIGINT and SIGTERM. */
    private static final Set<Integer> TOLD_TO_STOP = Set.of(129, 130, 143);

    // systemd signals all processes of a service at once, and a command can end before this process has noticed its own
    // signal.
    private static final Duration SIGNAL_WAIT = Duration.ofSeconds(2);
    private static final Duration FAILURE_WAIT = Duration.ofMillis(100);

    /** A filter such as {@code > >(tee log)} ends by itself, but only after the command. */
    private static final Duration LINGER = Duration.ofSeconds(2);

    // If a program that has started before now fails to start, it may be in the middle of a deployment. It gets this
    // much time to come back, and at least this many tries.
    private static final Duration DEPLOYMENT_TIME = Duration.ofSeconds(30);
    private static final int DEPLOYMENT_TRIES = 3;
    private static final Duration START_PAUSE = Duration.ofSeconds(1);

    private static final List<String> VARIABLES =
            List.of("WALNUT_JOB_LOG=", "WALNUT_JOB_OFFSET=", "WALNUT_JOB_ATTEMPT=", "WALNUT_JOB_FILE=");

    /** @param sharedOutput for the lines of commands that run at the same time; null if each prints by itself */
    record Options(
            @Nullable String resultLog, @Nullable PrintStream sharedOutput, boolean jobFile, Duration killAfter) {}

    private final Program program;
    private final Options options;
    private final PrintStream err;
    private final List<String> environment = CallerEnvironment.entries().stream()
            .filter(entry -> VARIABLES.stream().noneMatch(entry::startsWith))
            .toList();
    private final CountDownLatch stopping = new CountDownLatch(1);

    // Guarded by this.
    private boolean hasStarted;
    private int failedStarts;
    private long firstFailureNanos;
    private @Nullable String broken;

    CommandHandler(Program program, Options options, PrintStream err) {
        this.program = program;
        this.options = options;
        this.err = err;
    }

    @Override
    public List<LogAppend> process(Job job)
            throws IOException, InterruptedException, RejectedJobException, ReturnedJobException {
        try (JobFile file = options.jobFile ? JobFile.write(job) : null;
                var command =
                        new RunningCommand(program, environment(job, file), job.value(), output(), options.killAfter)) {
            int code = command.awaitExit();
            // A command that has not read its job cannot have failed because of that job.
            if (code != 0 && !command.hasReadInput() && (file == null || !file.wasRead())) {
                requireStarted(code);
            }
            started();
            if (!command.awaitOthers(LINGER)) {
                err.println(
                        "walnut: log=" + job.log() + " offset="
                                + job.record().offset()
                                + ": ending the processes that the command has left running; to let them finish, end it with 'wait'");
            }
            requireSuccess(code);
            return results(job, command.output());
        } catch (CannotStartException e) {
            String reason = Printable.of(String.valueOf(e.getMessage()));
            failedToStart(reason);
            boolean _ = Uninterruptibles.awaitUninterruptibly(stopping, START_PAUSE);
            throw new ReturnedJobException(reason);
        }
    }

    private @Nullable CommandOutput output() {
        if (options.resultLog != null) {
            return CommandOutput.asResult();
        }
        return options.sharedOutput == null ? null : CommandOutput.asLinesTo(options.sharedOutput);
    }

    private void requireStarted(int code) throws CannotStartException {
        Optional<String> script = program.missingScript();
        if (script.isPresent()) {
            throw new CannotStartException("the script '" + script.get() + "' does not exist");
        }
        if (NOT_EXECUTED.contains(code)) {
            throw new CannotStartException("the command has exited with " + code
                    + " before it read its job; check that its interpreter, libraries and programs are installed");
        }
    }

    private List<String> environment(Job job, @Nullable JobFile file) {
        List<String> entries = new ArrayList<>(environment);
        entries.add(CallerEnvironment.entry("WALNUT_JOB_LOG", job.log()));
        entries.add(CallerEnvironment.entry("WALNUT_JOB_OFFSET", job.record().offset()));
        entries.add(CallerEnvironment.entry("WALNUT_JOB_ATTEMPT", job.attempt()));
        if (file != null) {
            entries.add(CallerEnvironment.entry("WALNUT_JOB_FILE", file.path()));
        }
        return entries;
    }

    private void requireSuccess(int code)
            throws IOException, InterruptedException, RejectedJobException, ReturnedJobException {
        String reason = "the command has exited with " + code;
        if (code == BAD_DATA) {
            throw new RejectedJobException(reason);
        } else if (code != 0) {
            Duration wait = TOLD_TO_STOP.contains(code) ? SIGNAL_WAIT : FAILURE_WAIT;
            if (stopping.await(wait.toMillis(), TimeUnit.MILLISECONDS)) {
                throw new ReturnedJobException(reason + " while the worker was stopping");
            }
            throw new IOException(reason);
        }
    }

    private List<LogAppend> results(Job job, byte[] output) {
        if (options.resultLog == null || output.length == 0) {
            return List.of();
        }
        Record result = job.record().key().map(key -> Record.of(key, output)).orElse(Record.of(output));
        return List.of(LogAppend.to(options.resultLog, result));
    }

    private synchronized void started() {
        hasStarted = true;
        failedStarts = 0;
    }

    private synchronized void failedToStart(String reason) {
        long nowNanos = System.nanoTime();
        firstFailureNanos = failedStarts++ == 0 ? nowNanos : firstFailureNanos;
        if (!hasStarted
                || (failedStarts >= DEPLOYMENT_TRIES && nowNanos - firstFailureNanos > DEPLOYMENT_TIME.toNanos())) {
            broken = reason;
        }
    }

    /** Returns the reason why the command cannot start, once further tries are pointless. Empty until then. */
    synchronized Optional<String> whyBroken() {
        return Optional.ofNullable(broken);
    }

    /** From now on, a command that fails costs its job no attempt. */
    void beginStop() {
        stopping.countDown();
    }
}
