package io.walnut.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.output.Terminal;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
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

    @Test
    void theQuickHelpIsThatOfTheWholeProgram() {
        String help = WalnutCli.commandLineFor(Terminal.system(), "--help").getUsageMessage();
        assertThat(help)
                .isEqualTo(Main.commandLine().getUsageMessage())
                .containsSubsequence("walnut up", "Try it out:", "Consumers:");
        assertThat(help.substring(help.indexOf("Other commands:")))
                .as("give a new command a subject in CommandList")
                .matches("(?s)Other commands:\\n  bench [^\\n]+\\n  generate-completion .*");
    }

    @ParameterizedTest
    @CsvSource({
        "topic list, log",
        "status, cluster status",
        "produce orders, append",
        "consume orders, tail",
        "queue ls, group ls"
    })
    void aCommandOfAnotherProgramNamesOurs(String typed, String ours) {
        var err = new StringWriter();
        String[] args = typed.split(" ", -1);
        assertThat(WalnutCli.commandLineFor(Terminal.system(), args)
                        .setErr(new PrintWriter(err))
                        .execute(args))
                .isEqualTo(2);
        assertThat(err.toString()).contains("use 'walnut " + ours + "'");
    }

    @Test
    void helpAndVersionAreOptions() {
        assertThat(WalnutCli.withHelpAsOption("help", "log", "ls")).containsExactly("log", "ls", "--help");
        assertThat(WalnutCli.withHelpAsOption("version")).containsExactly("--version");
        assertThat(WalnutCli.withHelpAsOption("help", "queue", "work", "a", "b", "--", "job"))
                .containsExactly("queue", "work", "a", "b", "--help");
        assertThat(WalnutCli.withHelpAsOption("read", "help")).containsExactly("read", "help");
    }

    @Test
    void aCommandLineForOneCommandHasNoOther() {
        assertThat(Main.commandLine().getSubcommands().keySet())
                .filteredOn(name -> !name.equals("generate-completion"))
                .allSatisfy(name -> assertThat(WalnutCli.commandLineFor(Terminal.system(), name)
                                .getSubcommands())
                        .containsOnlyKeys(name));
    }

    @TestFactory
    Stream<DynamicTest> everyCommandKnowsHelpAndVersion() {
        List<List<String>> paths = new ArrayList<>();
        collect(Main.commandLine(), List.of(), paths);
        assertThat(paths).contains(List.of("demo"), List.of("wal", "verify"), List.of("log", "create"));
        return paths.stream()
                .map(path -> DynamicTest.dynamicTest(String.join(" ", path), () -> {
                    assertThat(run(path, "--help")).contains("Usage: walnut " + String.join(" ", path));
                    assertThat(run(path, "--version"))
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
    Stream<DynamicTest> theHelpOfEveryCommandHasExamplesThatParse() {
        List<List<String>> paths = new ArrayList<>(List.of(List.of()));
        collect(Main.commandLine(), List.of(), paths);
        Pattern call = Pattern.compile("walnut ([^|&>\\n]+)");
        CommandLine walnut = Main.commandLine();
        return paths.stream()
                .map(path -> DynamicTest.dynamicTest("walnut " + String.join(" ", path), () -> {
                    CommandLine command = walnut;
                    for (String name : path) {
                        command =
                                Objects.requireNonNull(command.getSubcommands().get(name));
                    }
                    String help = command.getUsageMessage();
                    assertThat(help).as("add a line to examples.txt").contains("\nExamples:\n");
                    assertThat(call.matcher(help.substring(help.indexOf("\nExamples:")))
                                    .results())
                            .isNotEmpty()
                            .allSatisfy(example -> {
                                assertThat(example.group(1)).startsWith(String.join(" ", path));
                                assertThat(walnut.parseArgs(
                                                        example.group(1).strip().split(" +"))
                                                .asCommandLineList()
                                                .getLast()
                                                .getSubcommands())
                                        .isEmpty();
                            });
                }));
    }

    private static void collect(CommandLine command, List<String> path, List<List<String>> found) {
        command.getSubcommands().forEach((name, subcommand) -> {
            List<String> longer = Stream.concat(path.stream(), Stream.of(name)).toList();
            if (name.equals(subcommand.getCommandName())) {
                found.add(longer);
                collect(subcommand, longer, found);
            }
        });
    }

    private static String run(List<String> path, String option) {
        StringWriter out = new StringWriter();
        CommandLine command = WalnutCli.commandLineFor(Terminal.system(), path.toArray(String[]::new));
        command.setOut(new PrintWriter(out, true));
        List<String> arguments = new ArrayList<>(path);
        arguments.add(option);
        assertThat(command.execute(arguments.toArray(String[]::new))).isZero();
        return out.toString();
    }
}
