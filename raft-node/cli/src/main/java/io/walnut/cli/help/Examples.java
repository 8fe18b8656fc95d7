package io.walnut.cli.help;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import picocli.CommandLine;

/** Ends the help of each command with the lines of {@code examples.txt} that run it. A group shows one for each of its commands. */
public final class Examples {
    private static final String SECTION = "examples";

    private Examples() {}

    /** Applies to the command and to all subcommands that it has now. */
    public static void addTo(CommandLine command) {
        CommandLine.Model.UsageMessageSpec usage = command.getCommandSpec().usageMessage();
        usage.sectionKeys(
                Stream.concat(usage.sectionKeys().stream(), Stream.of(SECTION)).toList());
        usage.sectionMap().put(SECTION, help -> {
            List<String> lines = of(command, all());
            return lines.isEmpty() ? "" : "\nExamples:\n  " + String.join("\n  ", lines) + "\n";
        });
        command.getSubcommands().values().stream().distinct().forEach(Examples::addTo);
    }

    private static List<String> of(CommandLine command, List<String> all) {
        if (command.getParent() == null) {
            return all.stream().takeWhile(line -> !line.isEmpty()).toList();
        }
        if (!command.getSubcommands().isEmpty()) {
            return command.getSubcommands().values().stream()
                    .distinct()
                    .flatMap(subcommand -> of(subcommand, all).stream().limit(1))
                    .toList();
        }
        String name = command.getCommandSpec().qualifiedName(" ") + " ";
        return all.stream().filter(line -> (line + " ").contains(name)).toList();
    }

    private static List<String> all() {
        try (InputStream in = Objects.requireNonNull(Examples.class.getResourceAsStream("examples.txt"))) {
            return new String(in.readAllBytes(), UTF_8)
                    .lines()
                    .filter(line -> !line.startsWith("#"))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
