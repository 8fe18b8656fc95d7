package io.walnut.cli.options;

import io.walnut.cli.output.Terminal;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.TopicInfo;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.ParseResult;

/** Completes the name of a log or a group, from the cluster that the rest of the command line names. */
public final class NameCompletion {
    private static final String PLACEHOLDER = "name.to.complete";
    private static final Duration DEADLINE = Duration.ofSeconds(2);
    private static final int MAX_NAMES = 1_000;

    /** Only names that match are offered, because others would need shell quoting. */
    private static final Pattern PLAIN = Pattern.compile("[\\w./-]+");

    private NameCompletion() {}

    /** Returns the names that start with the last word. Empty if no name is expected at that position, or the cluster does not answer. */
    public static List<String> of(CommandLine program, Terminal terminal, String... words) {
        String start = words[words.length - 1];
        String[] arguments = words.clone();
        arguments[words.length - 1] = PLACEHOLDER;
        collectErrors(program);
        ParseResult parsed = program.parseArgs(arguments);
        String label = parsed.asCommandLineList().stream()
                .flatMap(command -> command.getCommandSpec().args().stream())
                .filter(argument -> argument.originalStringValues().contains(PLACEHOLDER))
                .map(ArgSpec::paramLabel)
                .findFirst()
                .orElse("");
        ClientOptions client = GlobalOptions.ofCommand(parsed);
        if (client == null || !Set.of("LOG", "GROUP", "QUEUE").contains(label)) {
            return List.of();
        }
        // Picocli applies no defaults to a command line that is incomplete.
        client.endpoints = Objects.requireNonNullElse(
                client.endpoints, System.getenv().getOrDefault("WALNUT_ENDPOINTS", ClientOptions.DEFAULT_ENDPOINTS));
        try {
            GlobalOptions.inherit(parsed, terminal.contexts());
            try (Walnut walnut = client.connect(terminal, DEADLINE)) {
                return names(walnut, label, start)
                        .filter(name -> name.startsWith(start))
                        .filter(PLAIN.asMatchPredicate())
                        .limit(MAX_NAMES)
                        .toList();
            }
        } catch (WalnutException | CommandLine.PicocliException | UncheckedIOException e) {
            return List.of();
        }
    }

    private static void collectErrors(CommandLine command) {
        command.getCommandSpec().parser().collectErrors(true);
        command.getSubcommands().values().forEach(NameCompletion::collectErrors);
    }

    private static Stream<String> names(Walnut walnut, String label, String start) {
        if (label.equals("LOG")) {
            return walnut.listTopics(start).stream().map(TopicInfo::name);
        }
        return walnut.groups().list().stream()
                .filter(group -> label.equals("GROUP") || group.kind() == ConsumerGroups.Kind.QUEUE)
                .map(ConsumerGroups.Summary::name);
    }
}
