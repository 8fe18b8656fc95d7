package io.walnut.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import com.google.common.collect.Lists;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random seeds find each planted bug. A bug's file names the rules of which one must be broken. If the bug is rare, it also names the
 * activities that every seed gets.
 */
@Tag("slow")
class SimulatedBugsTest {
    static final Path BUGS = Path.of("src/test/resources/bugs");
    private static final int MINUTES = 8;

    private static final String BREAKS = "# breaks:";
    private static final String ACTIVITIES = "# activities:";
    private static final String NO_SHRINKING = "-Dwalnut.shrink-runs=0";
    private static final Pattern FAILURE = Pattern.compile("Seed (\\d+) of \\w+ breaks the rule \"(.*)\"\\. Its trace");

    static List<String> bugs() throws IOException {
        List<String> prefixes = Splitter.on(',').splitToList(System.getProperty("walnut.bug", ""));
        try (Stream<Path> files = Files.list(BUGS)) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> prefixes.stream().anyMatch(name::startsWith))
                    .sorted()
                    .toList();
        }
    }

    /** With {@code -Dwalnut.part=3/10}, returns every tenth bug, beginning with the third. */
    static Stream<String> bugsOfPart() throws IOException {
        List<Integer> part = Splitter.on('/')
                .splitToStream(System.getProperty("walnut.part", "1/1"))
                .map(Integer::valueOf)
                .toList();
        return Lists.partition(bugs(), part.getLast()).stream()
                .flatMap(group -> group.stream().skip(part.getFirst() - 1).limit(1));
    }

    @ParameterizedTest
    @MethodSource("bugsOfPart")
    void randomSeedsFindTheBug(String bug, @TempDir Path directory) throws Exception {
        Path agent = Path.of(org.jboss.byteman.agent.Main.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        List<String> listed = header(bug, BREAKS);
        String activities = "-Dwalnut.activity=" + String.join(",", header(bug, ACTIVITIES));
        String world = "-Dwalnut.world=" + (bug.startsWith("repair-") ? "repair" : "product");
        List<String> options = List.of(
                "-javaagent:" + agent + "=script:" + BUGS.resolve(bug),
                world,
                activities,
                "-Dwalnut.first-failure=true",
                NO_SHRINKING);
        long endNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(MINUTES);
        for (long seed = System.currentTimeMillis(); ; seed++) {
            double minutes = Math.max(0, endNanos - System.nanoTime()) / 60e9;
            String output = SimulationProcess.run(directory, options, "" + minutes, "" + seed);
            output.lines()
                    .filter(line -> line.contains(" seeds from "))
                    .forEach(line -> System.out.println(bug + ": " + line));
            Matcher failure = FAILURE.matcher(output);
            assertThat(failure.find())
                    .as("a seed breaks one of %s:%n%s", listed, output)
                    .isTrue();
            if (listed.contains(failure.group(2))) {
                return;
            }
            // A bug can break further rules. The search goes on if the planted bug is what the seed has found.
            seed = Long.parseLong(failure.group(1));
            List<String> withoutBug = List.of(world, activities, "-Dwalnut.seed=" + seed, NO_SHRINKING);
            assertThat(SimulationProcess.run(directory, withoutBug, "0"))
                    .as("seed %d without the planted bug", seed)
                    .contains("Passed, with the digest");
        }
    }

    private static List<String> header(String bug, String prefix) throws IOException {
        return Files.readAllLines(BUGS.resolve(bug)).stream()
                .filter(line -> line.startsWith(prefix))
                .flatMap(line -> Splitter.on('|').trimResults().splitToStream(line.substring(prefix.length())))
                .toList();
    }
}
