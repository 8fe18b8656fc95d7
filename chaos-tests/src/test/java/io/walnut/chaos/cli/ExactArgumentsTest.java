package io.walnut.chaos.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.client.Header;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import picocli.CommandLine;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** Every option and parameter that takes text receives it unchanged. The test is in this module because only this one has all commands. */
@Tag("full")
class ExactArgumentsTest {
    /** The working directory has a file pom.xml. */
    private static final List<String> VALUES = List.of(
            "@pom.xml",
            "@@ops",
            "${sys:user.home}$$",
            "\"quoted\"",
            "one\"quote\\",
            " a 'b'\t#c\nd ",
            "a=b,c;d:e",
            "*",
            "_NULL_",
            "-1",
            "-value",
            "");

    /** These need the form {@code --option=VALUE}, or {@code --} before them. */
    private static final List<String> SYNTAX = List.of("-h", "--help", "-ojson", "--version=1", "log", "verify");

    /** The types of arguments that are parsed, apart from numbers and enums. Add a type that carries text to {@link #isText} instead. */
    private static final Set<String> PARSED =
            Set.of("Boolean", "Due", "Duration", "Instant", "OffsetSelector", "LogSettings");

    /** Only words of Walnut's own may be split at commas. */
    private static final Set<String> LISTS = Set.of(
            "acl add OPERATION",
            "acl rm OPERATION",
            "bench cluster --rows",
            "bench soak --stops",
            "wal bench --rows",
            "wal bench --subjects",
            "chaos export --to",
            "chaos run --faults",
            "chaos run --faults-among");

    /** These are strings, but accept only words of Walnut's own. */
    private static final Set<String> KEYWORDS = Set.of("group redeliver --skip-reason", "group replay --skip-reason");

    private final CommandLine walnut = WalnutCli.commandLine();
    private final Set<Object> checkedFields = new HashSet<>();

    @TestFactory
    Stream<DynamicTest> textArrivesUnchanged() {
        return commands(walnut)
                .map(command -> DynamicTest.dynamicTest(
                        command.getCommandSpec().qualifiedName(),
                        () -> command.getCommandSpec().args().stream()
                                .filter(argument -> isText(argument) && !LISTS.contains(name(argument)))
                                .filter(argument -> !KEYWORDS.contains(name(argument)))
                                .forEach(this::check)));
    }

    @Test
    void noArgumentIsLeftOut() {
        assertThat(commands(walnut).map(command -> command.getCommandSpec().qualifiedName()))
                .contains("walnut append", "walnut queue work", "walnut chaos run");
        Set<String> unknown = new HashSet<>();
        commands(walnut)
                .flatMap(command -> command.getCommandSpec().args().stream())
                .forEach(argument -> {
                    Class<?> type = type(argument);
                    boolean isParsed = type.isPrimitive()
                            || type.isEnum()
                            || Number.class.isAssignableFrom(type)
                            || PARSED.contains(type.getSimpleName());
                    if (!isText(argument) && !isParsed) {
                        unknown.add(name(argument) + " " + type.getSimpleName());
                    }
                    if (argument.isOption()) {
                        assertThat(argument.arity().toString())
                                .as("ArgumentSyntax expects that %s takes one value or none", name(argument))
                                .isIn("0", "1");
                    }
                });
        assertThat(unknown).isEmpty();
    }

    private void check(ArgSpec argument) {
        boolean isPair = argument.typeInfo().isMap() || type(argument) == Header.class;
        // Most options are shared by many commands, and one of these is enough for the whole table.
        List<String> values = checkedFields.add(argument.userObject())
                ? Stream.concat(VALUES.stream(), SYNTAX.stream()).toList()
                : List.of(VALUES.getFirst(), SYNTAX.getFirst());
        for (String value : values) {
            if (value.isEmpty() && type(argument) == Path.class) {
                continue; // refused; see ArgumentSyntaxTest
            }
            String given = isPair ? "@@name=" + value : value;
            boolean isPlain = !SYNTAX.contains(value);
            switch (argument) {
                case OptionSpec option -> {
                    assertArrives(argument, given, List.of(option.longestName() + "=" + given));
                    if (isPlain) {
                        assertArrives(argument, given, List.of(option.longestName(), given));
                    }
                }
                case PositionalParamSpec parameter -> {
                    List<String> words = new ArrayList<>(
                            Collections.nCopies(parameter.index().min(), "1"));
                    words.add(given);
                    if (isPlain && !value.equals("-value")) {
                        assertArrives(argument, given, words);
                    }
                    words.addFirst("--");
                    assertArrives(argument, given, words);
                }
                default -> throw new AssertionError(argument);
            }
        }
    }

    private void assertArrives(ArgSpec argument, String given, List<String> words) {
        String[] line = Stream.concat(
                        Stream.of(argument.command().qualifiedName().split(" ", -1))
                                .skip(1),
                        words.stream())
                .toArray(String[]::new);
        try {
            walnut.parseArgs(line);
        } catch (MissingParameterException e) {
            // Picocli misses the other arguments only after it has assigned this one.
            assertThat(e.getMissing()).as("%s", List.of(line)).doesNotContain(argument);
        }
        assertThat(text(argument.getValue())).as("%s", List.of(line)).isEqualTo(given);
    }

    private static String text(Object value) {
        return switch (value) {
            case Optional<?> optional -> text(optional.orElseThrow());
            case List<?> list when list.size() == 1 -> text(list.getFirst());
            case Map<?, ?> map -> text(List.copyOf(map.entrySet()));
            case Header header -> header.name() + "=" + new String(header.value(), UTF_8);
            default -> value.toString();
        };
    }

    private static boolean isText(ArgSpec argument) {
        return Set.of(String.class, Path.class, Header.class).contains(type(argument));
    }

    private static Class<?> type(ArgSpec argument) {
        return List.of(argument.auxiliaryTypes()).getLast();
    }

    private static String name(ArgSpec argument) {
        return argument.command().qualifiedName().replaceFirst("^walnut ", "") + " "
                + (argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel());
    }

    private static Stream<CommandLine> commands(CommandLine command) {
        return Stream.concat(
                Stream.of(command),
                command.getSubcommands().values().stream().distinct().flatMap(ExactArgumentsTest::commands));
    }
}
