package io.walnut.cli.queue;

import io.walnut.cli.options.UnitOptions;
import io.walnut.cli.output.BadInputException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Appended;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that settle jobs by their receipts. */
abstract class SettleCommand extends QueueSubcommand {
    private static final String ERROR = "Why the jobs have failed; it goes into their dead letters.";

    @Parameters(
            index = "2..*",
            arity = "1..*",
            paramLabel = "RECEIPT",
            description = "From 'walnut queue take'. All jobs are settled, or none.")
    List<String> receipts;

    SettleCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    final void run(Walnut walnut, JobQueue queue) throws IOException {
        client.output.print(terminal, Map.of(settle(walnut, queue), receipts.size()));
    }

    /** Returns the word for what has happened to the jobs. */
    abstract String settle(Walnut walnut, JobQueue queue) throws IOException;

    @Command(
            name = "ack",
            mixinStandardHelpOptions = true,
            description = "Finish jobs, and optionally append their result in the same step.")
    static final class Ack extends SettleCommand {
        @Option(
                names = "--result-log",
                paramLabel = "LOG",
                description = "Append all of standard input as one record to this log or topic.")
        @Nullable
        String resultLog;

        Ack(Terminal terminal) {
            super(terminal);
        }

        @Override
        String settle(Walnut walnut, JobQueue queue) throws IOException {
            List<LogAppend> results = List.of();
            if (resultLog != null) {
                InputStream in = terminal.in();
                byte[] value = in == null ? new byte[0] : in.readNBytes(MAX_RESULT_BYTES + 1);
                if (value.length == 0 || value.length > MAX_RESULT_BYTES) {
                    throw new BadInputException(
                            "standard input is " + (value.length == 0 ? "empty" : "larger than 16 MiB")
                                    + "; expected the result. The jobs are not acknowledged");
                }
                results = walnut.partitioned(resultLog).split(List.of(Record.of(value)));
            }
            List<Appended> _ = queue.ack(receipts, results);
            return "acknowledged";
        }
    }

    @Command(
            name = "release",
            mixinStandardHelpOptions = true,
            description = "End an attempt that has failed, so that the jobs are delivered again.")
    static final class Release extends SettleCommand {
        @Option(
                names = "--delay",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "Deliver them after this long (default: the queue's back-off).")
        @Nullable
        Duration delay;

        @Option(names = "--error", paramLabel = "TEXT", description = ERROR)
        String error = "";

        Release(Terminal terminal) {
            super(terminal);
        }

        @Override
        String settle(Walnut walnut, JobQueue queue) {
            if (delay == null) {
                queue.release(receipts, error);
            } else {
                queue.release(receipts, error, delay);
            }
            return "released";
        }
    }

    @Command(
            name = "return",
            mixinStandardHelpOptions = true,
            description =
                    "Give back jobs that have not failed, so that they are delivered again without using an attempt.")
    static final class Return extends SettleCommand {
        @Option(
                names = "--delay",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "Deliver them after this long (default: 0s).")
        Duration delay = Duration.ZERO;

        Return(Terminal terminal) {
            super(terminal);
        }

        @Override
        String settle(Walnut walnut, JobQueue queue) {
            queue.returnJobs(receipts, delay);
            return "returned";
        }
    }

    @Command(name = "extend", mixinStandardHelpOptions = true, description = "Renew the locks of jobs.")
    static final class Extend extends SettleCommand {
        @Option(
                names = "--lock",
                paramLabel = "TIME",
                converter = UnitOptions.TimeOrZero.class,
                description = "Lock them for this long from now on (default: as the queue says).")
        Duration lock = Duration.ZERO;

        Extend(Terminal terminal) {
            super(terminal);
        }

        @Override
        String settle(Walnut walnut, JobQueue queue) {
            queue.extend(receipts, lock);
            return "extended";
        }
    }

    @Command(
            name = "reject",
            mixinStandardHelpOptions = true,
            description = "Make jobs dead letters without further attempts.")
    static final class Reject extends SettleCommand {
        @Option(names = "--error", paramLabel = "TEXT", description = ERROR)
        String error = "";

        Reject(Terminal terminal) {
            super(terminal);
        }

        @Override
        String settle(Walnut walnut, JobQueue queue) {
            queue.reject(receipts, error);
            return "rejected";
        }
    }
}
