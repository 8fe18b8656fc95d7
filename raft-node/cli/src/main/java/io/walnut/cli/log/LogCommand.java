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
import io.walnut.client.WebHookSettings;
import io.walnut.text.Printable;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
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
        description = "Create, list, describe, change, compact, seal, delete and undelete logs and topics.")
public final class LogCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new LogCommand())
                .addSubcommand(new Create(terminal))
                .addSubcommand(new Ls(terminal))
                .addSubcommand(new Describe(terminal))
                .addSubcommand(new Alter(terminal))
                .addSubcommand(new Grow(terminal))
                .addSubcommand(new Declare(terminal))
                .addSubcommand(new Fence(terminal))
                .addSubcommand(new Compact(terminal))
                .addSubcommand(new Seal(terminal))
                .addSubcommand(new Rm(terminal))
                .addSubcommand(new DeletedLogCommands.Undelete(terminal))
                .addSubcommand(new DeletedLogCommands.Purge(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    @Command(
            name = "create",
            mixinStandardHelpOptions = true,
            description = "Create a log, or a topic with partitions.")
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
                description =
                        "Create a topic: the logs LOG/0, LOG/1 and so on, over which appends to LOG are spread by key.")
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
            Map<String, @Nullable Object> created;
            if (partitions != null) {
                created = createPartitions(walnut.partitioned(log), partitions, limits);
            } else if (ifAbsent) {
                created = createIfAbsent(walnut, log, limits)
                        .map(LogRows::row)
                        .orElseGet(() -> topicRow(walnut.partitioned(log)));
            } else {
                created = LogRows.row(walnut.createLog(log, limits));
            }
            // Like its other settings, the web hook settings of an existing log are left alone. The exception is a log
            // that has none, which an interrupted creation can leave behind.
            if (settings.changesWebHook() && webHook(walnut, log).equals(WebHookSettings.NONE)) {
                try {
                    walnut.setWebHook(log, settings.on(WebHookSettings.NONE));
                } catch (WalnutException e) {
                    terminal.err()
                            .println(
                                    "walnut: '" + log
                                            + "' exists now, but without settings for web hooks; set them with 'walnut log alter'");
                    throw e;
                }
            }
            client.output.print(terminal, created);
        }

        private Map<String, @Nullable Object> createPartitions(PartitionedLog logs, int count, LogSettings limits) {
            UsageErrors.require(client.spec, "--partitions", count, 1);
            if (ifAbsent) {
                logs.createIfAbsent(count, limits);
            } else {
                logs.create(count, limits);
            }
            return topicRow(logs);
        }
    }

    /** Creates a log unless a log or a topic has its name. Returns the log, or empty for a topic. */
    public static Optional<LogInfo> createIfAbsent(Walnut walnut, String name, LogSettings settings) {
        try {
            return Optional.of(walnut.createLogIfAbsent(name, settings));
        } catch (WalnutException.Refused | WalnutException.PermissionDenied refused) {
            try {
                if (!Partitions.of(walnut, name).isEmpty()) {
                    return Optional.empty();
                }
            } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied e) {
                refused.addSuppressed(e);
            }
            throw refused;
        }
    }

    private static Map<String, @Nullable Object> topicRow(PartitionedLog topic) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("name", topic.name());
        row.put("partitions", topic.logs().size());
        return row;
    }

    private static WebHookSettings webHook(Walnut walnut, String name) {
        return Partitions.of(walnut, name).isEmpty()
                ? walnut.details(name).webHook()
                : walnut.partitioned(name).describe().webHook();
    }

    @Command(name = "ls", aliases = "list", mixinStandardHelpOptions = true, description = "List logs, sorted by name.")
    static final class Ls extends ClientCommand implements PrintingCommand {
        @Parameters(
                paramLabel = "PREFIX",
                arity = "0..1",
                defaultValue = "",
                description = "List only logs whose names start with this.")
        String prefix;

        @Option(names = "--topics", description = "List each topic once, in place of its partitions.")
        boolean topics;

        @Option(names = "--deleted", description = "List the deleted logs and topics that can be brought back.")
        boolean deleted;

        Ls(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            if (prefix.startsWith("@")) {
                throw new ParameterException(
                        client.spec.commandLine(),
                        "no name begins with '" + prefix + "'; if that is a file of arguments, put it before 'log ls'");
            }
            if (deleted) {
                client.output.print(
                        terminal,
                        DeletedLogCommands.COLUMNS,
                        walnut.listDeleted(prefix).stream()
                                .map(DeletedLogCommands::row)
                                .toList());
                return;
            }
            if (topics) {
                client.output.print(
                        terminal,
                        LogRows.TOPIC_COLUMNS,
                        walnut.listTopics(prefix).stream().map(LogRows::row).toList());
                return;
            }
            client.output.print(
                    terminal,
                    LogRows.COLUMNS,
                    walnut.list(prefix).stream().map(LogRows::row).toList());
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description = "Show the state, the settings and the consumers of a log or topic.")
    static final class Describe extends ClientCommand implements PrintingCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log or topic.")
        String log;

        Describe(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            if (!Partitions.of(walnut, log).isEmpty()) {
                client.output.print(
                        terminal, LogRows.row(walnut.partitioned(log).describe(), client.output));
                return;
            }
            try {
                client.output.print(terminal, LogRows.row(walnut.details(log), client.output));
            } catch (WalnutException.Unavailable e) {
                if (walnut.status().stateVersion() > 1) {
                    throw e;
                }
                client.output.print(terminal, LogRows.row(walnut.describe(log))); // release 0.1.0 has no details
            }
        }
    }

    @Command(
            name = "alter",
            mixinStandardHelpOptions = true,
            description =
                    "Change settings of a log, or of all partitions of a topic. Those that are not named stay as they are.")
    static final class Alter extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log or topic.")
        String log;

        @Mixin
        SettingsOptions settings = new SettingsOptions();

        Alter(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            LogSettings change = settings.on(LogSettings.UNCHANGED);
            if (change.equals(LogSettings.UNCHANGED) && !settings.changesWebHook()) {
                throw new ParameterException(
                        client.spec.commandLine(), "nothing to change; expected a setting, such as --max-age 7d");
            }
            if (settings.changesWebHook()) {
                walnut.setWebHook(log, settings.on(webHook(walnut, log)));
            }
            if (Partitions.of(walnut, log).isEmpty()) {
                client.output.print(terminal, LogRows.row(walnut.alter(log, change), client.output));
            } else {
                PartitionedLog topic = walnut.partitioned(log);
                topic.alter(change);
                client.output.print(terminal, LogRows.row(topic.describe(), client.output));
            }
        }
    }

    @Command(
            name = "grow",
            mixinStandardHelpOptions = true,
            description =
                    "Add partitions to a topic. Most keys then have another partition. They stay in order for consumers, except for Kafka's.")
    static final class Grow extends ClientCommand {
        @Parameters(index = "0", paramLabel = "TOPIC", description = "Name of the topic.")
        String name;

        @Parameters(index = "1", paramLabel = "COUNT", description = "Number of partitions that the topic is to have.")
        int count;

        Grow(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            UsageErrors.require(client.spec, "COUNT", count, 1);
            PartitionedLog topic = walnut.partitioned(name);
            topic.grow(count);
            GrowthWarnings.print(walnut, name, terminal);
            client.output.print(terminal, topicRow(topic));
        }
    }

    @Command(
            name = "declare",
            mixinStandardHelpOptions = true,
            description = "Make the logs NAME/0, NAME/1 and so on a topic, or say that they merely have numbers.")
    static final class Declare extends ClientCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = "The name without a number.")
        String name;

        @Option(
                names = "--numbered-logs",
                description = "They are no topic: they can have gaps, and share no settings or writer epoch.")
        boolean numbered;

        Declare(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            PartitionedLog topic = walnut.partitioned(name);
            topic.declare(!numbered);
            client.output.print(terminal, LogRows.row(topic.describe(), client.output));
        }
    }

    @Command(
            name = "fence",
            mixinStandardHelpOptions = true,
            description =
                    "Take over a log or a topic: from now on it refuses appends with a lower writer epoch, or with none.")
    static final class Fence extends ClientCommand {
        @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log or topic.")
        String log;

        @Parameters(index = "1", paramLabel = "EPOCH", description = "Writer epoch, 1 or more.")
        long epoch;

        Fence(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            UsageErrors.require(client.spec, "EPOCH", epoch, 1);
            LogInfo fenced = walnut.fence(log, epoch);
            if (fenced.name().equals(log)) {
                client.output.print(terminal, LogRows.row(fenced));
            } else {
                Map<String, @Nullable Object> row = topicRow(walnut.partitioned(log));
                row.put("writer_epoch", epoch);
                client.output.print(terminal, row);
            }
        }
    }

    @Command(
            name = "compact",
            mixinStandardHelpOptions = true,
            description = "Compact a log by key now, instead of waiting for the leader to do it.")
    static final class Compact extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of a log or topic with the setting --compact-by-key.")
        String log;

        Compact(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            List<String> partitions = Partitions.of(walnut, log);
            partitions.forEach(walnut::compact);
            client.output.print(
                    terminal,
                    partitions.isEmpty()
                            ? LogRows.row(walnut.compact(log), client.output)
                            : LogRows.row(walnut.partitioned(log).describe(), client.output));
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
            description = "Delete a log or topic. 'walnut log undelete' brings it back, for a day by default.")
    static final class Rm extends ClientCommand {
        @Parameters(paramLabel = "LOG", description = "Name of the log or topic.")
        String log;

        @Option(
                names = "--force",
                description = "Allow this for the last partition of a topic, and for " + KafkaLogs.GROUPS
                        + ", although Kafka consumer groups lose their offsets.")
        boolean force;

        @Option(
                names = "--partitions",
                description = "Delete the logs LOG/0, LOG/1 and so on, even if they were created one by one.")
        boolean partitions;

        Rm(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            KafkaLogs.protectGroups(client.spec, log, force);
            OptionalLong id = DeletionReport.idOf(walnut, log, partitions);
            if (partitions) {
                walnut.partitioned(log).delete();
            } else if (force) {
                walnut.forceDelete(log);
            } else {
                walnut.delete(log);
            }
            DeletionReport report = DeletionReport.after(walnut, log, id);
            client.output.print(terminal, report.fields());
            terminal.err().println(Printable.of("walnut: " + report.advice()));
        }
    }
}
