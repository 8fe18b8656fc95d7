package io.walnut.cli.loglevel;

import io.walnut.cli.cluster.MemberCalls;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.admin.v1.LogLevelInfo;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut log-level ...}. */
@Command(
        name = "log-level",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Show and change how much the running nodes log.")
public final class LogLevelCommand implements Runnable {
    private static final String SILENT_MEMBER = "Exit code 4: a member did not answer.";

    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new LogLevelCommand())
                .addSubcommand(new Show(terminal))
                .addSubcommand(new Set(terminal))
                .addSubcommand(new Reset(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    /** Asks each member in turn, and prints its levels. */
    abstract static class AtMembers implements Callable<Integer> {
        private static final List<String> COLUMNS = List.of("node", "logger", "level", "configured", "until", "error");

        private final Terminal terminal;

        @Option(names = "--node", paramLabel = "ID", description = "Only this member (default: all). Can be repeated.")
        List<String> nodes = new ArrayList<>();

        @Mixin
        ClientOptions client;

        @Spec
        CommandSpec spec;

        AtMembers(Terminal terminal) {
            this.terminal = terminal;
        }

        abstract List<LogLevelInfo> ask(MemberCalls members, String id);

        @Override
        public Integer call() throws IOException {
            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            int exitCode = ExitCode.OK;
            try (Walnut walnut = client.connect(terminal)) {
                MemberCalls members = new MemberCalls(walnut, client.endpoints);
                for (String id : chosen(members.ids())) {
                    try {
                        ask(members, id).forEach(level -> rows.add(row(id, level)));
                    } catch (WalnutException e) {
                        Map<String, @Nullable Object> row = emptyRow(id);
                        row.put("error", MemberCalls.failure(e));
                        rows.add(row);
                        exitCode = ExitCode.UNAVAILABLE;
                    }
                }
            }
            client.output().print(terminal, COLUMNS, rows);
            return exitCode;
        }

        private List<String> chosen(List<String> ids) {
            for (String node : nodes) {
                if (!ids.contains(node)) {
                    throw new ParameterException(
                            spec.commandLine(),
                            "the cluster has no member '" + node + "'; expected one of " + String.join(", ", ids));
                }
            }
            return ids.stream()
                    .filter(id -> nodes.isEmpty() || nodes.contains(id))
                    .toList();
        }

        private static Map<String, @Nullable Object> emptyRow(String id) {
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            COLUMNS.forEach(column -> row.put(column, null));
            row.put("node", id);
            return row;
        }

        private static Map<String, @Nullable Object> row(String id, LogLevelInfo level) {
            Map<String, @Nullable Object> row = emptyRow(id);
            row.put("logger", level.getLogger());
            row.put("level", level.getLevel());
            row.put("configured", level.getConfigured());
            if (level.getUntilMs() > 0) {
                row.put("until", Instant.ofEpochMilli(level.getUntilMs()).toString());
            }
            return row;
        }
    }

    @Command(
            name = "show",
            mixinStandardHelpOptions = true,
            description = {"List the log levels of the members.", SILENT_MEMBER})
    static final class Show extends AtMembers {
        Show(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<LogLevelInfo> ask(MemberCalls members, String id) {
            return members.logLevels(id);
        }
    }

    @Command(
            name = "set",
            mixinStandardHelpOptions = true,
            description = {"Change a log level, at most until the node restarts.", SILENT_MEMBER})
    static final class Set extends AtMembers {
        @Parameters(paramLabel = "LEVEL", description = "error, warn, info or debug.")
        String level;

        @Option(
                names = "--logger",
                paramLabel = "NAME",
                defaultValue = "walnut",
                description = "walnut, or raft for Apache Ratis (default: ${DEFAULT-VALUE}).")
        String logger;

        @Option(
                names = "--for",
                paramLabel = "TIME",
                converter = ClientOptions.TimeConverter.class,
                description = "Return to the configured level after this time, at most 7d.")
        Duration duration = Duration.ZERO;

        Set(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<LogLevelInfo> ask(MemberCalls members, String id) {
            if (level.isEmpty()) { // a node would take it for a reset
                throw new ParameterException(spec.commandLine(), "LEVEL is empty; expected error, warn, info or debug");
            }
            return members.setLogLevel(id, logger.toLowerCase(Locale.ROOT), level.toLowerCase(Locale.ROOT), duration);
        }
    }

    @Command(
            name = "reset",
            mixinStandardHelpOptions = true,
            description = {"Return to the log levels with which the nodes started.", SILENT_MEMBER})
    static final class Reset extends AtMembers {
        Reset(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<LogLevelInfo> ask(MemberCalls members, String id) {
            List<LogLevelInfo> levels = members.logLevels(id);
            for (LogLevelInfo each : List.copyOf(levels)) {
                if (!each.getLevel().equals(each.getConfigured())) {
                    levels = members.setLogLevel(id, each.getLogger(), "", Duration.ZERO);
                }
            }
            return levels;
        }
    }
}
