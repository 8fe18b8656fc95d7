package io.walnut.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.Main;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import picocli.CommandLine;

/** The command line as a whole. */
@Tag("full")
class CommandTreeTest {
    @Test
    void theCommandIsFoundBehindEveryGlobalOption() {
        for (var option : Main.commandLine().getCommandSpec().options()) {
            for (String name : option.names()) {
                boolean takesValue = option.arity().max() > 0;
                assertThat(WalnutCli.command(name, "server", "wal")).as(name).isEqualTo(takesValue ? "wal" : "server");
                assertThat(WalnutCli.command(name + "=true", "wal")).as(name).isEqualTo("wal");
            }
        }
        assertThat(WalnutCli.command("-v")).isEmpty();
    }

    @TestFactory
    Stream<DynamicTest> everyVerbKnowsHelpAndVersion() {
        List<List<String>> verbs = new ArrayList<>();
        verbs(Main.commandLine(), List.of(), verbs);
        assertThat(verbs).contains(List.of("demo"), List.of("wal", "verify"), List.of("log", "create"));
        return verbs.stream()
                .map(verb -> DynamicTest.dynamicTest(String.join(" ", verb), () -> {
                    assertThat(run(verb, "--help")).contains("Usage: walnut " + String.join(" ", verb));
                    assertThat(run(verb, "--version"))
                            .isEqualTo(run(List.of(), "--version"))
                            .isNotBlank();
                }));
    }

    @TestFactory
    Stream<DynamicTest> everyCommandInTheReadmeOfTheDistributionIsValid() throws IOException {
        Pattern commandLine = Pattern.compile("bin/walnut ([^#|`\\n]+)");
        String readme = Files.readString(Path.of("../../deploy/src/distribution/README.md"));
        List<String> lines = commandLine
                .matcher(readme)
                .results()
                .map(found -> found.group(1).strip())
                .toList();
        assertThat(lines).contains("up", "demo");
        return lines.stream()
                .map(line ->
                        DynamicTest.dynamicTest(line, () -> Main.commandLine().parseArgs(line.split(" +"))));
    }

    @TestFactory
    Stream<DynamicTest> theHelpOfEveryVerbHasExamplesThatParse() {
        List<List<String>> verbs = new ArrayList<>(List.of(List.of()));
        verbs(Main.commandLine(), List.of(), verbs);
        Pattern call = Pattern.compile("walnut ([^|&>\\n]+)");
        CommandLine walnut = Main.commandLine();
        return verbs.stream()
                .map(verb -> DynamicTest.dynamicTest("walnut " + String.join(" ", verb), () -> {
                    CommandLine command = walnut;
                    for (String name : verb) {
                        command =
                                Objects.requireNonNull(command.getSubcommands().get(name));
                    }
                    String help = command.getUsageMessage();
                    assertThat(help).as("add a line to examples.txt").contains("\nExamples:\n");
                    assertThat(call.matcher(help.substring(help.indexOf("\nExamples:")))
                                    .results())
                            .isNotEmpty()
                            .allSatisfy(example -> {
                                assertThat(example.group(1)).startsWith(String.join(" ", verb));
                                assertThat(walnut.parseArgs(
                                                        example.group(1).strip().split(" +"))
                                                .asCommandLineList()
                                                .getLast()
                                                .getSubcommands())
                                        .isEmpty();
                            });
                }));
    }

    private static void verbs(CommandLine command, List<String> path, List<List<String>> found) {
        command.getSubcommands().forEach((name, verb) -> {
            List<String> longer = Stream.concat(path.stream(), Stream.of(name)).toList();
            if (name.equals(verb.getCommandName())) {
                found.add(longer);
                verbs(verb, longer, found);
            }
        });
    }

    private static String run(List<String> verb, String option) {
        StringWriter out = new StringWriter();
        CommandLine command = Main.commandLine();
        command.setOut(new PrintWriter(out, true));
        List<String> arguments = new ArrayList<>(verb);
        arguments.add(option);
        assertThat(command.execute(arguments.toArray(String[]::new))).isZero();
        return out.toString();
    }
}
