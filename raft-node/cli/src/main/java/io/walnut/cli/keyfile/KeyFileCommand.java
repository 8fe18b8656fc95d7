package io.walnut.cli.keyfile;

import io.walnut.cli.options.OutputOption;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.node.objects.EncryptionKeys;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code walnut key-file ...}. Each command prints the ids of the keys, and never a key. */
@Command(
        name = "key-file",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Create and rotate the keys that encrypt backups and archived records.",
        subcommands = {
            KeyFileCommand.Create.class,
            KeyFileCommand.Rotate.class,
            KeyFileCommand.Use.class,
            KeyFileCommand.Ls.class
        })
public final class KeyFileCommand implements Runnable {
    private final Terminal terminal;

    @Spec
    CommandSpec spec;

    public KeyFileCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    abstract static class OnKeyFile implements Callable<Integer> {
        @Parameters(index = "0", paramLabel = "FILE", description = "The key file.")
        Path file;

        @Mixin
        OutputOption form;

        @ParentCommand
        KeyFileCommand parent;

        abstract EncryptionKeys run() throws IOException;

        @Override
        public Integer call() throws IOException {
            EncryptionKeys keys = run();
            List<Map<String, @Nullable Object>> rows = new ArrayList<>();
            for (String id : keys.ids()) {
                Map<String, @Nullable Object> row = new LinkedHashMap<>();
                row.put("id", id);
                row.put("primary", id.equals(keys.primaryId()));
                rows.add(row);
            }
            form.output().print(parent.terminal, List.of("id", "primary"), rows);
            return ExitCode.OK;
        }
    }

    @Command(
            name = "create",
            mixinStandardHelpOptions = true,
            description = "Write a new key file. Keep a copy in a safe place: without it, encrypted data is lost.")
    static final class Create extends OnKeyFile {

        @Override
        EncryptionKeys run() throws IOException {
            return EncryptionKeys.create(file);
        }
    }

    @Command(
            name = "rotate",
            mixinStandardHelpOptions = true,
            description = "Add a key that encrypts from now on. The old keys stay, to decrypt old data.")
    static final class Rotate extends OnKeyFile {
        @Option(
                names = "--stage",
                description =
                        "Do not encrypt with the new key yet. Give the file to all nodes, then run 'key-file use'.")
        boolean stage;

        @Override
        EncryptionKeys run() throws IOException {
            return EncryptionKeys.read(file).add(!stage);
        }
    }

    @Command(name = "use", mixinStandardHelpOptions = true, description = "Choose the key that encrypts from now on.")
    static final class Use extends OnKeyFile {
        @Parameters(index = "1", paramLabel = "ID", description = "The id of a key in the file.")
        String id;

        @Spec
        CommandSpec spec;

        @Override
        EncryptionKeys run() throws IOException {
            try {
                return EncryptionKeys.read(file).use(id);
            } catch (IllegalArgumentException e) {
                throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()), e);
            }
        }
    }

    @Command(name = "ls", mixinStandardHelpOptions = true, description = "List the ids of the keys, oldest first.")
    static final class Ls extends OnKeyFile {

        @Override
        EncryptionKeys run() throws IOException {
            return EncryptionKeys.read(file);
        }
    }
}
