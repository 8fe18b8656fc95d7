package io.walnut.cli;

import io.walnut.cli.help.Examples;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParseResult;

/** The commands of the client. The program itself starts in the node's module, which adds commands of its own. */
public final class WalnutCli {
    /** A strong reference, because the log manager would let the logger and its level be collected. */
    private static final Logger GRPC = Logger.getLogger("io.grpc");

    private WalnutCli() {}

    /** Marks a command of another module that belongs below {@code walnut bench}. */
    public interface BenchVerb {}

    /** Marks a command of another module that belongs below {@code walnut cluster}. */
    public interface ClusterVerb {}

    /** The client's commands alone, without those of the node. */
    public static void main(String[] args) {
        System.exit(commandLine().execute(args));
    }

    /**
     * The command line: the client's commands and these. All of them report failures in the same way, by one line on standard
     * error and an {@link ExitCode}; {@code --debug} adds the stack trace.
     *
     * @param verbs objects annotated with picocli's {@code @Command}
     */
    public static CommandLine commandLine(Object... verbs) {
        return commandLine(Terminal.system(), verbs);
    }

    /** Like {@link #commandLine(Object...)}, with other streams. */
    public static CommandLine commandLine(Terminal terminal, Object... verbs) {
        CommandLine walnut = new CommandLine(new Top());
        CommandLine bench = new CommandLine(new BenchCommand());
        CommandLine cluster = new CommandLine(new ClusterCommand());
        ClusterCommand.verbs(terminal).forEach(cluster::addSubcommand);
        walnut.addSubcommand(new CommandLine(new LogCommand())
                        .addSubcommand(new LogCommand.Create(terminal))
                        .addSubcommand(new LogCommand.Ls(terminal))
                        .addSubcommand(new LogCommand.Describe(terminal))
                        .addSubcommand(new LogCommand.Alter(terminal))
                        .addSubcommand(new LogCommand.Fence(terminal))
                        .addSubcommand(new LogCommand.Compact(terminal))
                        .addSubcommand(new LogCommand.Seal(terminal))
                        .addSubcommand(new LogCommand.Rm(terminal)))
                .addSubcommand(new AppendCommand(terminal))
                .addSubcommand(new ReadCommand(terminal))
                .addSubcommand(new TailCommand(terminal))
                .addSubcommand(new FindCommand(terminal))
                .addSubcommand(new TrimCommand(terminal))
                .addSubcommand(new CommandLine(new CursorCommand())
                        .addSubcommand(new CursorCommand.Ls(terminal))
                        .addSubcommand(new CursorCommand.Set(terminal))
                        .addSubcommand(new CursorCommand.Rm(terminal)))
                .addSubcommand(cluster)
                .addSubcommand(ExplainCommand.withVerbs(terminal))
                .addSubcommand(ContextCommand.withVerbs(terminal))
                .addSubcommand(bench.addSubcommand(new BenchCommand.Append(terminal))
                        .addSubcommand(new BenchCommand.Read(terminal))
                        .addSubcommand(new BenchCommand.E2e(terminal)));
        for (Object verb : verbs) {
            if (verb instanceof BenchVerb) {
                bench.addSubcommand(verb);
            } else if (verb instanceof ClusterVerb) {
                cluster.addSubcommand(verb);
            } else {
                walnut.addSubcommand(verb);
            }
        }
        walnut.addSubcommand(new AutoComplete.GenerateCompletion());
        return configured(walnut, terminal);
    }

    /** A command line with only this command. Inspecting all the others takes a third of a second. */
    public static CommandLine only(Object verb) {
        return configured(new CommandLine(new Top()).addSubcommand(verb), Terminal.system());
    }

    private static CommandLine configured(CommandLine walnut, Terminal terminal) {
        setVersion(walnut);
        Examples.addTo(walnut);
        walnut.setCaseInsensitiveEnumValuesAllowed(true);
        UsageErrors.install(walnut);
        Terminal.CheckedOutput output = terminal.checkedOutput();
        walnut.setOut(new PrintWriter(new OutputStreamWriter(output, StandardCharsets.UTF_8), true));
        walnut.setExecutionStrategy(parsed -> {
            if (parsed.asCommandLineList().stream()
                    .noneMatch(level -> level.isUsageHelpRequested() || level.isVersionHelpRequested())) {
                GlobalOptions.inherit(parsed, terminal.contexts());
            }
            ClientOptions client = GlobalOptions.ofVerb(parsed);
            if (client != null && !client.debug) {
                // The call fails with the same reason, and that is printed.
                GRPC.setLevel(Level.OFF);
            }
            int code = new CommandLine.RunLast().execute(parsed);
            walnut.getOut().flush();
            try {
                output.check();
            } catch (IOException e) {
                throw new CommandLine.ExecutionException(walnut, String.valueOf(e.getMessage()), e);
            }
            return code;
        });
        walnut.setExecutionExceptionHandler(WalnutCli::failed);
        return walnut;
    }

    private static void setVersion(CommandLine command) {
        command.getCommandSpec().version("walnut " + Build.version());
        command.getSubcommands().values().forEach(WalnutCli::setVersion);
    }

    private static int failed(Exception failure, CommandLine command, ParseResult parsed) {
        int code = ExitCode.of(failure);
        PrintWriter err = command.getErr();
        if (!(failure instanceof QuietExitException)) {
            err.println("walnut: " + message(failure, GlobalOptions.ofVerb(parsed)));
        }
        if (debug(parsed)) {
            StringWriter trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            trace.toString().lines().map(Printable::of).forEach(err::println);
        }
        err.flush();
        return code;
    }

    private static boolean debug(ParseResult parsed) {
        List<String> arguments = parsed.originalArgs();
        return arguments.contains("--debug") || arguments.contains("-v");
    }

    /** @param client options of the command; null if it does not connect to a cluster */
    static String message(Exception failure, @Nullable ClientOptions client) {
        boolean fewNodes = failure instanceof WalnutException.Unavailable && client != null && client.isDefault();
        return Printable.of(message(failure))
                + (fewNodes ? "; name other nodes with --endpoints or WALNUT_ENDPOINTS" : "");
    }

    private static String message(Exception failure) {
        String text = failure.getMessage() == null ? failure.toString() : failure.getMessage();
        if (failure instanceof java.nio.file.NoSuchFileException) {
            return "no such file: " + text;
        }
        if (failure instanceof java.nio.file.AccessDeniedException) {
            return "permission denied: " + text;
        }
        if (failure instanceof WalnutException
                || failure instanceof IOException
                || failure instanceof UncheckedIOException) {
            return text;
        }
        return failure.getMessage() == null ? text : failure.getClass().getSimpleName() + ": " + text;
    }

    /** The program itself: {@code walnut --help}. */
    @Command(
            name = "walnut",
            mixinStandardHelpOptions = true,
            synopsisSubcommandLabel = "COMMAND",
            description = "A replicated, durable log for services.")
    static final class Top implements Runnable {
        @CommandLine.Spec
        CommandSpec spec;

        @CommandLine.Mixin
        GlobalOptions global;

        @Override
        public void run() {
            throw UsageErrors.verbMissing(spec);
        }
    }
}
