package io.walnut.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Random seeds find each planted bug. A rule's file names the promises that the bug breaks. */
@Tag("slow")
class SimulatedBugsTest {
    private static final Path BUGS = Path.of("src/test/resources/bugs");
    /** Most bugs show within ten seeds, and the rarest in about one of forty. */
    private static final int MINUTES = 8;

    private static final String BREAKS = "# breaks:";

    static List<String> bugs() throws IOException {
        try (Stream<Path> files = Files.list(BUGS)) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> name.startsWith(System.getProperty("walnut.bug", "")))
                    .sorted()
                    .toList();
        }
    }

    @ParameterizedTest
    @MethodSource("bugs")
    void randomSeedsFindTheBug(String bug, @TempDir Path directory) throws Exception {
        Path agent = Path.of(org.jboss.byteman.agent.Main.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        String[] broken = Files.readAllLines(BUGS.resolve(bug)).stream()
                .filter(line -> line.startsWith(BREAKS))
                .flatMap(line -> Splitter.on('|').trimResults().splitToStream(line.substring(BREAKS.length())))
                .map(rule -> "{" + rule + "=1}")
                .toArray(String[]::new);
        String output = SimulationProcess.run(
                directory,
                List.of(
                        "-javaagent:" + agent + "=script:" + BUGS.resolve(bug),
                        "-Dwalnut.world=" + (bug.startsWith("repair-") ? "repair" : "product"),
                        "-Dwalnut.first-failure=true",
                        "-Dwalnut.shrink-runs=0"),
                "" + MINUTES,
                "" + System.currentTimeMillis());
        output.lines()
                .filter(line -> line.contains(" seeds from "))
                .forEach(line -> System.out.println(bug + ": " + line));
        assertThat(output).containsAnyOf(broken);
    }
}
