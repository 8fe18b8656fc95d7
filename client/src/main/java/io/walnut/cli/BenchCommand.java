package io.walnut.cli;

import io.walnut.cli.bench.BenchAppend;
import io.walnut.cli.bench.BenchRead;
import io.walnut.cli.bench.BenchResult;
import io.walnut.cli.bench.BenchRun;
import io.walnut.client.LogInfo;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut bench append|read}. */
@Command(
        name = "bench",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Measure appends to and reads from a cluster.")
public final class BenchCommand implements Runnable {
    @Spec
    CommandSpec spec;

    @Override
    public void run() {
        throw UsageErrors.verbMissing(spec);
    }

    /** Options and checks that both commands share. */
    abstract static class Verb implements Callable<Integer>, PrintingCommand {
        final Terminal terminal;

        @Option(names = "--log", defaultValue = "bench", description = "Log to use (default: ${DEFAULT-VALUE}).")
        String log;

        @Option(
                names = "--clients",
                defaultValue = "1",
                description = "Number of concurrent clients (default: ${DEFAULT-VALUE}).")
        int clients;

        @Option(
                names = "--seconds",
                defaultValue = "10",
                description = "How long to measure (default: ${DEFAULT-VALUE}).")
        int seconds;

        @Option(
                names = "--warm-up",
                paramLabel = "SECONDS",
                defaultValue = "2",
                description = "How long to run before measuring (default: ${DEFAULT-VALUE}).")
        int warmUp;

        @Mixin
        ClientOptions client;

        @Spec
        CommandSpec spec;

        Verb(Terminal terminal) {
            this.terminal = terminal;
        }

        void require(String option, long value, long min, long max) {
            if (value < min || value > max) {
                throw new CommandLine.ParameterException(
                        spec.commandLine(), option + " is " + value + "; expected " + min + " to " + max);
            }
        }

        void checkCommon() {
            require("--clients", clients, 1, 1_000);
            require("--seconds", seconds, 1, 86_400);
            require("--warm-up", warmUp, 0, 3_600);
        }

        /** Prints the results even if operations failed; the exit code then tells scripts not to trust them. */
        int report(BenchResult result, String workload) throws IOException {
            client.output.print(terminal, result.fields(workload));
            RuntimeException failure = result.failure();
            if (failure == null) {
                return ExitCode.OK;
            }
            terminal.err()
                    .println("walnut: " + result.errors() + " operations failed; one of the errors: "
                            + failure.getMessage());
            return ExitCode.of(failure);
        }

        BenchRun run() {
            return new BenchRun(clients, warmUp, seconds, () -> client.connect(terminal));
        }
    }

    @Command(
            name = "append",
            mixinStandardHelpOptions = true,
            description = "Append records and measure the time until each is acknowledged.")
    public static final class Append extends Verb {
        @Option(
                names = "--record-size",
                paramLabel = "BYTES",
                defaultValue = "100",
                description = "Size of each record's value (default: ${DEFAULT-VALUE}).")
        int recordSize;

        @Option(
                names = "--in-flight",
                paramLabel = "RECORDS",
                defaultValue = "10000",
                description = "Maximum number of unacknowledged records per client (default: ${DEFAULT-VALUE}).")
        int inFlight;

        public Append(Terminal terminal) {
            super(terminal);
        }

        @Override
        public Integer call() throws IOException {
            checkCommon();
            require("--record-size", recordSize, 0, 64 << 20);
            require("--in-flight", inFlight, 1, 10_000_000);
            try (Walnut walnut = client.connect(terminal)) {
                walnut.createLogIfAbsent(log);
            }
            BenchResult result = run().measure(new BenchAppend(log, recordSize, inFlight));
            return report(result, "append, " + recordSize + " B, " + inFlight + " in flight, " + clients + " clients");
        }
    }

    @Command(
            name = "read",
            mixinStandardHelpOptions = true,
            description = "Read a log from start to end, repeatedly, and measure the time to get each record.")
    public static final class Read extends Verb {
        public Read(Terminal terminal) {
            super(terminal);
        }

        @Override
        public Integer call() throws IOException {
            checkCommon();
            try (Walnut walnut = client.connect(terminal)) {
                LogInfo described = walnut.describe(log);
                if (described.endOffset() == described.startOffset()) {
                    terminal.err().println("walnut: log '" + log + "' is empty; run 'walnut bench append' first");
                    return ExitCode.CONFLICT;
                }
            }
            BenchResult result = run().measure(new BenchRead(log));
            return report(result, "read, " + clients + " clients");
        }
    }
}
