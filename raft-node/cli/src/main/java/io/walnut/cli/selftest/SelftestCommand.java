package io.walnut.cli.selftest;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.FindingList;
import io.walnut.cli.output.Terminal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut selftest ...}. */
@Command(
        name = "selftest",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Check whether a disk or a network is fit for a cluster.")
public final class SelftestCommand implements Runnable {
    private static final Duration LONGEST = Duration.ofHours(1);

    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new SelftestCommand())
                .addSubcommand(new Disk(terminal))
                .addSubcommand(new NetCommand(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    static Duration checked(CommandSpec spec, Duration duration) {
        if (duration.compareTo(LONGEST) > 0) {
            throw new ParameterException(
                    spec.commandLine(), "--duration is " + duration.toMinutes() + "m; expected at most 1h");
        }
        return duration;
    }

    @Command(
            name = "disk",
            mixinStandardHelpOptions = true,
            description = {
                "Check the file system of a directory, and measure its syncs and its bandwidth.",
                "Writes up to 129 MiB there and removes them. A node on the same disk is slower meanwhile.",
                "Exit code 8: a check failed."
            })
    static final class Disk implements Callable<Integer> {
        private final Terminal terminal;

        @Parameters(paramLabel = "DIR", description = "The data directory, or another one on its file system.")
        Path directory;

        @Option(
                names = "--duration",
                paramLabel = "TIME",
                defaultValue = "5s",
                converter = ClientOptions.TimeConverter.class,
                description = "Length of each of the two measurements (default: ${DEFAULT-VALUE}).")
        Duration duration;

        @Mixin
        OutputOption form;

        @Spec
        CommandSpec spec;

        Disk(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            if (!Files.isDirectory(directory)) {
                throw new ParameterException(
                        spec.commandLine(),
                        directory + (Files.exists(directory) ? " is a file" : " does not exist")
                                + "; expected a directory on the disk to test");
            }
            FindingList findings = new DiskChecks(directory, checked(spec, duration)).run();
            findings.print(terminal, form.output());
            return findings.ok() ? ExitCode.OK : ExitCode.NOT_OK;
        }
    }
}
