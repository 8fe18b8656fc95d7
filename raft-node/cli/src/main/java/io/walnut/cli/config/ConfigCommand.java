package io.walnut.cli.config;

import io.walnut.cli.options.OutputOption;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Finding;
import io.walnut.cli.output.FindingList;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.EffectiveConfig;
import io.walnut.node.support.NodeReport;
import io.walnut.text.Printable;
import io.walnut.text.Secrets;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut config ...}. */
@Command(
        name = "config",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Show and check the configuration of a node, without starting it.")
public final class ConfigCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new ConfigCommand())
                .addSubcommand(new Show(terminal))
                .addSubcommand(new Validate(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    /** The error may quote the file, and that may be a key or a token that was named by mistake. */
    public static int refuse(Terminal terminal, ConfigException wrong) {
        terminal.err().println("walnut: " + Printable.of(Secrets.hide(String.valueOf(wrong.getMessage()))));
        return ExitCode.USAGE;
    }

    /** The options with which {@code walnut server} takes its configuration. */
    public static final class Sources {
        @Option(names = "--config", paramLabel = "FILE", description = "Configuration file of a node (YAML).")
        @Nullable
        Path file;

        @Option(
                names = "--set",
                paramLabel = "KEY=VALUE",
                description = "Set one key of the configuration. Can be repeated.")
        Map<String, String> flags = new LinkedHashMap<>();

        public boolean isGiven() {
            return file != null || !flags.isEmpty();
        }

        public EffectiveConfig load() throws ConfigException {
            return EffectiveConfig.load(file, System.getenv(), flags);
        }
    }

    @Command(
            name = "show",
            mixinStandardHelpOptions = true,
            description = {
                "Print each value that 'walnut server' would use here, and where it comes from.",
                "Exit code 2: the configuration is wrong."
            })
    static final class Show implements Callable<Integer>, PrintingCommand {
        private final Terminal terminal;

        @Mixin
        Sources sources;

        @Mixin
        OutputOption form;

        Show(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            try {
                // The value comes last, because that of cluster.peers is long.
                form.output().print(terminal, List.of("key", "origin", "value"), NodeReport.rows(sources.load()));
                return ExitCode.OK;
            } catch (ConfigException e) {
                return refuse(terminal, e);
            }
        }
    }

    @Command(
            name = "validate",
            mixinStandardHelpOptions = true,
            description = {
                "Check a configuration, its data directory, its certificates and its access file. Changes nothing.",
                "Run it as the node's user, in the node's working directory. Exit code 2: a node would not start."
            })
    static final class Validate implements Callable<Integer>, PrintingCommand {
        private final Terminal terminal;

        @Mixin
        Sources sources;

        @Mixin
        OutputOption form;

        Validate(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            FindingList findings;
            try {
                findings = ConfigChecks.of(sources.load().config(), Instant.now());
            } catch (ConfigException e) {
                findings =
                        new FindingList(List.of(Finding.ok("values", "refused").fail(String.valueOf(e.getMessage()))));
            }
            findings.print(terminal, form.output());
            return findings.ok() ? ExitCode.OK : ExitCode.USAGE;
        }
    }
}
