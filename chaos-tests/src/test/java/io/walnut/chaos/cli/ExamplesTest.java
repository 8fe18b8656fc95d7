package io.walnut.chaos.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.options.RootCommand;
import io.walnut.cli.output.Terminal;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** {@code CommandTreeTest} checks the examples of all other commands, but cannot see these. */
class ExamplesTest {
    @Test
    void theHelpOfEveryCommandHasExamplesThatParse() {
        CommandLine chaos = new CommandLine(new ChaosCommand());
        CommandLine walnut = RootCommand.with(Terminal.system(), chaos);
        assertThat(chaos.getSubcommands().values())
                .isNotEmpty()
                .allSatisfy(command -> assertThat(command.getUsageMessage()
                                .lines()
                                .dropWhile(line -> !line.equals("Examples:"))
                                .skip(1))
                        .isNotEmpty()
                        .allSatisfy(example -> assertThat(walnut.parseArgs(
                                                example.replace("  walnut ", "").split(" +"))
                                        .asCommandLineList())
                                .endsWith(command)));
    }
}
