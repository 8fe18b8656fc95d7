package io.walnut.cli.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.walnut.node.Main;
import io.walnut.node.raft.health.Alarm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** Keeps the guides for operators in step with the program. */
class GuidesTest {
    private static final Path DOCS = Path.of("../../docs");

    private static List<String> found(String pattern, Path file) throws IOException {
        return Pattern.compile(pattern)
                .matcher(Files.readString(file))
                .results()
                .map(match -> match.group(1).strip())
                .toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"operate/runbooks.md", "operate/troubleshooting.md", "operate/checklist.md"})
    void everyCommandParses(String guide) throws IOException {
        CommandLine walnut = Main.commandLine();

        assertThat(found("(?m)(?:^|`)walnut ([^`#\\n]+)", DOCS.resolve(guide)))
                .isNotEmpty()
                .allSatisfy(command -> assertThatCode(() -> walnut.parseArgs(command.split(" +")))
                        .doesNotThrowAnyException());
    }

    @Test
    void everyAlarmHasARunbook() throws IOException {
        assertThat(found("(?m)^Alarm `([a-z-]+)`", DOCS.resolve("operate/runbooks.md")))
                .containsExactlyInAnyOrderElementsOf(List.of(Alarm.Kind.values()).stream()
                        .map(String::valueOf)
                        .toList());
    }
}
