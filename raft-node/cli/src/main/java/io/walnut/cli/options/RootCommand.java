package io.walnut.cli.options;

import io.walnut.cli.help.CommandList;
import io.walnut.cli.help.Examples;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.QuietExitException;
import io.walnut.cli.output.Terminal;
import io.walnut.client.WalnutException;
import io.walnut.node.support.BuildVersion;
import io.walnut.text.Printable;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParseResult;

/** {@code walnut} without a command: the global options, and the help and error handling that all commands share. */
@Command(
        name = "walnut",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = {
            "A replicated, durable log for services.",
            "To begin, start a cluster on this machine with 'walnut up'."
        })
public final class RootCommand implements Runnable {
    /** A strong reference, because the log manager would let the logger and its level be collected. */
    private static final Logger GRPC = Logger.getLogger("io.grpc");

    @CommandLine.Spec
    CommandSpec spec;

    @CommandLine.Mixin
    GlobalOptions global;

    private RootCommand() {}

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    /**
     * Returns a command line with these commands. All of them report failures in the same way, by one line on standard error and an
     * {@link ExitCode}; {@code --debug} adds the stack trace.
     *
     * @param commands objects annotated with picocli's {@code @Command}, or instances of {@link CommandLine}
     */
    public static CommandLine with(Terminal terminal, Object... commands) {
        CommandLine walnut = new CommandLine(new RootCommand());
        for (Object command : commands) {
            walnut.addSubcommand(command);
        }
        setVersion(walnut);
        Examples.addTo(walnut);
        CommandList.addTo(walnut);
        walnut.setCaseInsensitiveEnumValuesAllowed(true);
        ArgumentSyntax.install(walnut);
        UsageErrors.install(walnut);
        Terminal.CheckedOutput output = terminal.checkedOutput();
        walnut.setOut(new PrintWriter(new OutputStreamWriter(output, StandardCharsets.UTF_8), true));
        walnut.setExecutionStrategy(parsed -> {
            if (parsed.asCommandLineList().stream()
                    .noneMatch(level -> level.isUsageHelpRequested() || level.isVersionHelpRequested())) {
                GlobalOptions.inherit(parsed, terminal.contexts());
            }
            ClientOptions client = GlobalOptions.ofCommand(parsed);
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
        walnut.setExecutionExceptionHandler(RootCommand::failed);
        return walnut;
    }

    private static void setVersion(CommandLine command) {
        command.getCommandSpec().version("walnut " + BuildVersion.version());
        command.getSubcommands().values().forEach(RootCommand::setVersion);
    }

    private static int failed(Exception failure, CommandLine command, ParseResult parsed) {
        int code = ExitCode.of(failure);
        PrintWriter err = command.getErr();
        if (!(failure instanceof QuietExitException)) {
            err.println("walnut: " + message(failure, GlobalOptions.ofCommand(parsed)));
        }
        ClientOptions client = GlobalOptions.ofCommand(parsed);
        Throwable cause = failure instanceof QuietExitException ? failure.getCause() : failure;
        if (client != null && client.output != Output.TABLE && cause instanceof WalnutException refusal) {
            err.println(Output.json(problem(refusal)));
        }
        if (debug(parsed)) {
            StringWriter trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            trace.toString().lines().map(Printable::of).forEach(err::println);
        }
        err.flush();
        return code;
    }

    /** Returns the fields that the same error has over HTTP. */
    private static Map<String, Object> problem(WalnutException failure) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("code", failure.code().name().replace("ERROR_CODE_", "").toLowerCase(Locale.ROOT));
        fields.put("detail", String.valueOf(failure.getMessage()));
        fields.put("may_have_been_applied", failure.mayHaveBeenApplied());
        return fields;
    }

    private static boolean debug(ParseResult parsed) {
        return parsed.hasMatchedOption("--debug") || (parsed.hasSubcommand() && debug(parsed.subcommand()));
    }

    /** Returns the message for a failure. {@code client} is null if the command does not connect to a cluster. */
    public static String message(Exception failure, @Nullable ClientOptions client) {
        boolean fewNodes = failure instanceof WalnutException.Unavailable && client != null && client.isDefault();
        return Printable.of(message(failure))
                + (fewNodes
                        ? "; name other nodes with --endpoints or WALNUT_ENDPOINTS, or start a local cluster with 'walnut up'"
                        : "");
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
            return failure instanceof WalnutException.LogNotFound ? text.replaceFirst("\\. In Java, .*", "") : text;
        }
        return failure.getMessage() == null ? text : failure.getClass().getSimpleName() + ": " + text;
    }
}
