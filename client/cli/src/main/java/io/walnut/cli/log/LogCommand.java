package io.walnut.cli.log;

import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.LogInfo;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut log ...}: manages logs. */
@Command(
        name = "log",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Create, list, describe, change, compact, seal and delete logs.")
public final class LogCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new LogCommand())
                .addSubcommand(new Create(terminal))
                .addSubcommand(new Ls(terminal))
                .addSubcommand(new Describe(terminal))
                .addSubcommand(new Alter(terminal))
                .addSubcommand(new Fence(terminal))
                .addSubcommand(new Compact(terminal))
                .addSubcommand(new Seal(terminal))
                .addSubcommand(new Rm(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    @Command(name = "create", mixinStandardHelpOptions = true, description = "Create a log.")
    static final class Create extends ClientCommand {
        @Parameters(
                paramLabel = "LOG",
                description = "Name of the log: letters, digits, dots, dashes and underscores; / separates levels.")
        String log;

        @Option(names = "--if-absent", description = "Succeed if the log already exists.")
        boolean ifAbsent;

        @Option(
                names = "--partitions",
                paramLabel = "COUNT",
                description = "Create the logs LOG/0, LOG/1 and so on, over which appends to LOG are spread by key.")
        @Nullable
        Integer partitions;

        @Mixin
        SettingsOptions settings = new SettingsOptions();

        Create(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            LogSettings limits = settings.on(LogSettings.KEEP_ALL);
            if (partitions != null) {
                createPartitions(walnut.partitioned(log), partitions, limits);
                return;
            }
            LogInfo created = ifAbsent ? walnut.createLogIfAbsent(log, limits) : walnut.createLog(log, limits);
            client.output.print(terminal, LogRows.row(created));
        }

        private void createPartitions(PartitionedLog logs, int count, LogSettings limits) throws IOException {
            UsageErrors.require(client.spec, "--partitions", count, 1);
            if (ifAbsent) {
                logs.createIfAbsent(count, limits);
            } else {
                logs.create(count, limits);
            }
            Map<String, @Nullable Object> created = new LinkedHashMap<>();
            created.put("name", log);
            created.put("partitions", logs.logs().size());
            client.output.print(terminal, created);
        }
    }

    @Command(name = "ls", aliases = "list", mixinStandardHelpOptions = true, description = "List logs, sorted by name.")
    static final class Ls extends ClientCommand implements PrintingCommand {
        @Parameters(
                paramLabel = "PREFIX",
                arity = "0..1",
                defaultValue = "",
                description = "List only logs whose names start with this.")
        String prefix;

        Ls(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            client.output.print(
                    terminal,
                    LogRows.COLUMNS,
                    walnut.list(prefix).stream().map(LogRows::row).toList());
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description = "Show the state, the settings and the cursors of a log.")
    static final class Describe extends ClientCommand implements PrintingCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log.")
        String log;

        Describe(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            LogInfo info = walnut.describe(log);
            try {
                client.output.print(terminal, LogRows.row(walnut.details(log)));
            } catch (WalnutException.Unavailable e) {
                if (walnut.status().stateVersion() > 1) {
                    throw e;
                }
                client.output.print(terminal, LogRows.row(info)); // nodes of the first release have no details
            }
        }
    }

    @Command(
            name = "alter",
            mixinStandardHelpOptions = true,
            description = "Change settings of a log. Those that are not named stay as they are.")
    static final class Alter extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log.")
        String log;

        @Mixin
        SettingsOptions settings = new SettingsOptions();

        Alter(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            LogSettings change = settings.on(LogSettings.UNCHANGED);
            if (change.equals(LogSettings.UNCHANGED)) {
                throw new ParameterException(
                        client.spec.commandLine(), "nothing to change; expected a setting, such as --max-age 7d");
            }
            client.output.print(terminal, LogRows.row(walnut.alter(log, change)));
        }
    }

    @Command(
            name = "fence",
            mixinStandardHelpOptions = true,
            description = "Take over a log: from now on it refuses appends with a lower writer epoch, or with none.")
    static final class Fence extends ClientCommand {
        @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log.")
        String log;

        @Parameters(index = "1", paramLabel = "EPOCH", description = "Writer epoch, 1 or more.")
        long epoch;

        Fence(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            UsageErrors.require(client.spec, "EPOCH", epoch, 1);
            client.output.print(terminal, LogRows.row(walnut.fence(log, epoch)));
        }
    }

    @Command(
            name = "compact",
            mixinStandardHelpOptions = true,
            description = "Compact a log by key now, instead of waiting for the leader to do it.")
    static final class Compact extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of a log with the setting --compact-by-key.")
        String log;

        Compact(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            client.output.print(terminal, LogRows.row(walnut.compact(log)));
        }
    }

    @Command(
            name = "seal",
            mixinStandardHelpOptions = true,
            description = "Seal a log, so that it takes no more appends.")
    static final class Seal extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log.")
        String log;

        Seal(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            client.output.print(terminal, LogRows.row(walnut.seal(log)));
        }
    }

    @Command(
            name = "rm",
            aliases = "delete",
            mixinStandardHelpOptions = true,
            description = "Delete a log and its records.")
    static final class Rm extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log.")
        String log;

        @Option(
                names = "--force",
                description =
                        "Allow this for one partition of a topic, although clients then miss records of the others, and for "
                                + KafkaLogs.GROUPS + ", although Kafka consumer groups lose their offsets.")
        boolean force;

        @Option(names = "--partitions", description = "Delete the logs LOG/0, LOG/1 and so on, instead of the log LOG.")
        boolean partitions;

        Rm(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            KafkaLogs.protectGroups(client.spec, log, force);
            if (partitions) {
                walnut.partitioned(log).delete();
            } else if (force) {
                walnut.forceDelete(log);
            } else {
                walnut.delete(log);
            }
            Map<String, @Nullable Object> removed = new LinkedHashMap<>();
            removed.put("removed", log);
            client.output.print(terminal, removed);
        }
    }
}
