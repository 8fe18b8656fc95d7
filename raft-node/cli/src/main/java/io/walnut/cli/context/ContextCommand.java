package io.walnut.cli.context;

import io.walnut.cli.credentials.Contexts;
import io.walnut.cli.credentials.CredentialOptions;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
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

/** {@code walnut context ...}. Each command prints the contexts as they are afterwards. */
@Command(
        name = "context",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = {
            "Name clusters, and choose the one that commands connect to.",
            "The names are kept in ~/.config/walnut/contexts, or below XDG_CONFIG_HOME."
        })
public final class ContextCommand implements Runnable {
    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new ContextCommand())
                .addSubcommand(new Ls(terminal))
                .addSubcommand(new Set(terminal))
                .addSubcommand(new Use(terminal))
                .addSubcommand(new Rm(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    abstract static class Subcommand implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        OutputOption form;

        @Spec
        CommandSpec spec;

        Subcommand(Terminal terminal) {
            this.terminal = terminal;
        }

        void change(Contexts contexts) throws IOException {}

        @Override
        public Integer call() throws IOException {
            Contexts contexts;
            try {
                contexts = Contexts.read(Objects.requireNonNull(terminal.contexts()));
                change(contexts);
            } catch (IllegalArgumentException e) {
                throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()), e);
            }
            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            contexts.all().forEach((name, endpoints) -> {
                Map<String, @Nullable Object> row = new LinkedHashMap<>();
                row.put("name", name);
                row.put("endpoints", endpoints);
                row.put("current", contexts.current().equals(Optional.of(name)));
                rows.add(row);
            });
            form.output.print(terminal, List.of("name", "endpoints", "current"), rows);
            return ExitCode.OK;
        }
    }

    @Command(name = "ls", mixinStandardHelpOptions = true, description = "List the contexts.")
    static final class Ls extends Subcommand {
        Ls(Terminal terminal) {
            super(terminal);
        }
    }

    @Command(
            name = "set",
            mixinStandardHelpOptions = true,
            description = "Add a context, or change its endpoints and credentials.")
    static final class Set extends Subcommand {
        @Parameters(index = "0", paramLabel = "NAME", description = "Name of the context.")
        String name;

        @Parameters(index = "1", paramLabel = "ENDPOINTS", description = "Nodes of the cluster, as HOST:PORT,...")
        String endpoints;

        @Mixin
        CredentialOptions credentials;

        Set(Terminal terminal) {
            super(terminal);
        }

        @Override
        void change(Contexts contexts) throws IOException {
            contexts.set(name, endpoints);
            if (!credentials.given().isEmpty()) {
                contexts.setCredentials(name, credentials.given());
            }
            contexts.save();
        }
    }

    @Command(
            name = "use",
            mixinStandardHelpOptions = true,
            description = "Choose the cluster for commands that name none.")
    static final class Use extends Subcommand {
        @Parameters(arity = "0..1", paramLabel = "NAME", description = "Name of the context.")
        Optional<String> name;

        @Option(names = "--none", description = "Go back to " + ClientOptions.DEFAULT_ENDPOINTS + ".")
        boolean none;

        Use(Terminal terminal) {
            super(terminal);
        }

        @Override
        void change(Contexts contexts) throws IOException {
            if (name.isPresent() == none) {
                throw new IllegalArgumentException("expected either the name of a context or --none");
            }
            name.ifPresentOrElse(contexts::use, contexts::useNone);
            contexts.save();
        }
    }

    @Command(
            name = "rm",
            mixinStandardHelpOptions = true,
            description = "Remove a context. The cluster is not affected.")
    static final class Rm extends Subcommand {
        @Parameters(paramLabel = "NAME", description = "Name of the context.")
        String name;

        Rm(Terminal terminal) {
            super(terminal);
        }

        @Override
        void change(Contexts contexts) throws IOException {
            contexts.remove(name);
            contexts.save();
        }
    }
}
