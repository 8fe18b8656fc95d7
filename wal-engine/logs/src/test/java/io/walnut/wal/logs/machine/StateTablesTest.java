package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * Runs the files in {@code src/test/resources/tables}. A step is a line for {@link TableCommands}, then {@code ----}, then the exact result
 * up to an empty line. A second result after {@code ---- version 5} applies if the table is run on that version of the state. A line without
 * a result only prepares, and must not be refused. {@code start FILE} begins again with an empty state, and runs the steps of that file.
 */
@Tag("full")
class StateTablesTest {
    private static final Path TABLES = Path.of("src/test/resources/tables");

    private record Step(String place, String command, List<String> expected) {}

    @TestFactory
    List<DynamicTest> eachCommandHasTheResultThatItsTableStates() throws IOException {
        List<DynamicTest> tests = new ArrayList<>();
        try (Stream<Path> files = Files.list(TABLES)) {
            for (String file :
                    files.map(path -> path.getFileName().toString()).sorted().toList()) {
                for (int version = StateVersion.SOFT_DELETES; version <= StateVersion.latest(); version++) {
                    tests.add(test(file, version, false));
                    tests.add(test(file, version, true));
                }
            }
        }
        assertThat(tests).isNotEmpty();
        return tests;
    }

    private static DynamicTest test(String file, int version, boolean reloads) {
        return dynamicTest(
                file + " on version " + version + (reloads ? ", loading the image after each command" : ""), () -> {
                    var commands = new TableCommands(version, reloads);
                    for (Step step : parse(file, version)) {
                        if (step.command.startsWith("start ")) {
                            commands = new TableCommands(version, reloads);
                        } else {
                            run(step, commands);
                        }
                    }
                });
    }

    private static void run(Step step, TableCommands commands) {
        String where = step.place + ": " + step.command;
        List<String> found;
        try {
            found = commands.run(step.command);
        } catch (Exception | AssertionError e) {
            throw new AssertionError(where + ": " + e, e);
        }
        if (step.expected.isEmpty()) {
            assertThat(found).as(where).noneMatch(line -> line.startsWith("refused"));
        } else {
            assertThat(String.join("\n", found)).as(where).isEqualTo(String.join("\n", step.expected));
        }
    }

    private static List<Step> parse(String file, int version) throws IOException {
        List<String> all = Files.readAllLines(TABLES.resolve(file));
        Deque<String> lines = new ArrayDeque<>(all);
        List<Step> steps = new ArrayList<>();
        while (!lines.isEmpty()) {
            String command = lines.remove();
            String place = file + ":" + (all.size() - lines.size());
            if (command.isBlank() || command.startsWith("#")) {
                continue;
            }
            List<String> usual = result(lines, "----", place);
            List<String> ofVersion5 = result(lines, "---- version 5", place);
            steps.add(new Step(place, command, version == 5 && !ofVersion5.isEmpty() ? ofVersion5 : usual));
            if (command.startsWith("start ")) {
                for (Step step : parse(command.substring("start ".length()), version)) {
                    steps.add(new Step(step.place + ", from " + place, step.command, step.expected));
                }
            }
        }
        return steps;
    }

    /** Removes and returns the result that follows a separator. Empty if the next line is not that separator. */
    private static List<String> result(Deque<String> lines, String separator, String place) {
        List<String> result = new ArrayList<>();
        if (separator.equals(lines.peek())) {
            lines.remove();
            while (!lines.isEmpty()
                    && !lines.element().isBlank()
                    && !lines.element().startsWith("----")) {
                result.add(lines.remove());
            }
            assertThat(result).as("%s: the result after %s", place, separator).isNotEmpty();
        }
        return result;
    }
}
