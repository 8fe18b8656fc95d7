package io.walnut.cli.queue;

import io.walnut.cli.options.TargetConverter;
import io.walnut.cli.options.UnitOptions;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.RecordPrinter;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.OffsetSelector;
import io.walnut.client.QueueSettings;
import io.walnut.client.QueueStatus;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut queue ...}. */
@Command(
        name = "queue",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Deliver the records of a log or topic as jobs to any number of consumers.")
public final class QueueCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new QueueCommand())
                .addSubcommand(new Create(terminal))
                .addSubcommand(new Describe(terminal))
                .addSubcommand(new Pause(terminal))
                .addSubcommand(new Resume(terminal))
                .addSubcommand(new WorkCommand(terminal))
                .addSubcommand(new Take(terminal))
                .addSubcommand(new SettleCommand.Ack(terminal))
                .addSubcommand(new SettleCommand.Release(terminal))
                .addSubcommand(new SettleCommand.Return(terminal))
                .addSubcommand(new SettleCommand.Extend(terminal))
                .addSubcommand(new SettleCommand.Reject(terminal))
                .addSubcommand(new Rm(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    /** Returns the counts that a queue has besides its depth and its age. */
    public static Map<String, @Nullable Object> counts(QueueStatus status) {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put("locked", status.locked());
        fields.put("retrying", status.retrying());
        fields.put("scheduled", status.scheduled());
        fields.put("dead_pending", status.deadPending());
        fields.put("redeliveries", status.redeliveries());
        fields.put("dead_letters", status.deadLetters());
        fields.put("trimmed", status.trimmed());
        fields.put("paused", status.paused());
        return fields;
    }

    /** Returns a job as one line of JSON. */
    static String json(Job job) throws IOException {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("receipt", job.receipt());
        fields.put("attempt", job.attempt());
        fields.put("lock_ms", job.lock().toMillis());
        if (!job.lastError().isEmpty()) {
            fields.put("last_error", job.lastError());
        }
        return RecordPrinter.json(fields, job.record(), job.log());
    }

    private static Map<String, @Nullable Object> fields(String name, QueueStatus status) {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put("queue", name);
        fields.put("depth", status.depth());
        fields.put("oldest_ms", status.oldest().toMillis());
        fields.putAll(counts(status));
        fields.put("lock_ms", status.lock().toMillis());
        fields.put("max_attempts", status.maxAttempts());
        fields.put("backoff_ms", status.backoff().toMillis());
        fields.put("delay_ms", status.delay().toMillis());
        fields.put("dead_letter_log", status.deadLetterLog());
        fields.put("keep_unfinished", status.keepUnfinished());
        return fields;
    }

    @Command(
            name = "create",
            aliases = "alter",
            mixinStandardHelpOptions = true,
            description = "Create a queue and its dead-letter log, or change the given settings of a queue.")
    static final class Create extends QueueSubcommand {
        @Option(
                names = "--lock",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "How long a job stays locked unless its consumer extends the lock (default: 30s).")
        @Nullable
        Duration lock;

        @Option(
                names = "--max-attempts",
                paramLabel = "N",
                description = "Deliver a job this often before it becomes a dead letter (default: 5).")
        @Nullable
        Integer maxAttempts;

        @Option(
                names = "--backoff",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "The delay after a job's first failure; it doubles with each attempt (default: 1s).")
        @Nullable
        Duration backoff;

        @Option(
                names = "--delay",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "Deliver a record only when it is this old (default: 0s).")
        @Nullable
        Duration delay;

        @Option(
                names = "--dead-letter-log",
                paramLabel = "LOG",
                description = "The log or topic for failed jobs (default: LOG.dead-letters).")
        @Nullable
        String deadLetterLog;

        @Option(
                names = "--keep-unfinished",
                negatable = true,
                description = "Make retention wait for unfinished jobs, even if the log outgrows its limits.")
        @Nullable
        Boolean keepUnfinished;

        @Option(
                names = "--start",
                paramLabel = "WHERE",
                converter = TargetConverter.class,
                description = "Where a new queue begins: start, end, a time or an offset (default: start).")
        OffsetSelector start = OffsetSelector.START;

        Create(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Walnut walnut, JobQueue queue) throws IOException {
            QueueSettings settings = QueueSettings.DEFAULTS;
            settings = lock == null ? settings : settings.withLock(lock);
            settings = maxAttempts == null ? settings : settings.withMaxAttempts(maxAttempts);
            settings = backoff == null ? settings : settings.withBackoff(backoff);
            settings = delay == null ? settings : settings.withDelay(delay);
            settings = deadLetterLog == null ? settings : settings.withDeadLetterLog(deadLetterLog);
            settings = keepUnfinished == null ? settings : settings.withKeepUnfinished(keepUnfinished);
            client.output.print(terminal, fields(name, queue.create(settings, start)));
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description =
                    "Show the settings of a queue. 'walnut group ls' and 'group describe' show how queues are doing.")
    static final class Describe extends QueueSubcommand implements PrintingCommand {
        Describe(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Walnut walnut, JobQueue queue) throws IOException {
            client.output.print(terminal, fields(name, queue.describe()));
        }
    }

    @Command(
            name = "pause",
            mixinStandardHelpOptions = true,
            description = "Stop delivering jobs. Appends go on, and consumers finish the jobs that they have.")
    static final class Pause extends QueueSubcommand {
        Pause(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Walnut walnut, JobQueue queue) throws IOException {
            client.output.print(terminal, fields(name, queue.pause()));
        }
    }

    @Command(
            name = "resume",
            mixinStandardHelpOptions = true,
            description = "Deliver the jobs of a paused queue again.")
    static final class Resume extends QueueSubcommand {
        Resume(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Walnut walnut, JobQueue queue) throws IOException {
            client.output.print(terminal, fields(name, queue.resume()));
        }
    }

    @Command(
            name = "take",
            mixinStandardHelpOptions = true,
            description =
                    "Lock jobs, and print each as a line of JSON with its receipt. Prints nothing if there is no job.")
    static final class Take extends QueueSubcommand {
        @Option(
                names = "--max",
                paramLabel = "N",
                description = "Take up to this many jobs, at most 1000 (default: 1).")
        int max = 1;

        @Option(
                names = "--wait",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "Wait this long for the first job (default: 0s).")
        Duration wait = Duration.ZERO;

        @Option(
                names = "--lock",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "Lock the jobs for this long (default: as the queue says).")
        Duration lock = Duration.ZERO;

        Take(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Walnut walnut, JobQueue queue) throws IOException {
            for (Job job : queue.take(max, wait, lock)) {
                terminal.print(json(job));
            }
            terminal.flush();
        }
    }

    @Command(
            name = "rm",
            aliases = "delete",
            mixinStandardHelpOptions = true,
            description = "Delete a queue that has no locked job. Keeps the records and the dead letters.")
    static final class Rm extends QueueSubcommand {
        Rm(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Walnut walnut, JobQueue queue) throws IOException {
            queue.delete();
            client.output.print(terminal, Map.of("removed", name));
        }
    }
}
