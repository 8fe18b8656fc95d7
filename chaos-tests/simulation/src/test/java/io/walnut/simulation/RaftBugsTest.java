package io.walnut.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.simulation.RaftSimulation;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** {@link RaftSimulation} finds each bug that is planted in the Raft layer. A bug's file names the rule that must be broken. */
class RaftBugsTest {
    private static final Path BUGS = Path.of("src/test/resources/raft-bugs");
    private static final String BREAKS = "# breaks: ";
    private static final Duration SEARCH = Duration.ofMinutes(8);

    static List<Path> bugs() throws IOException {
        String prefix = System.getProperty("walnut.bug", "");
        try (Stream<Path> files = Files.list(BUGS)) {
            return files.filter(file -> file.getFileName().toString().startsWith(prefix))
                    .sorted()
                    .toList();
        }
    }

    @Tag("slow")
    @ParameterizedTest
    @MethodSource("bugs")
    void newSeedsFindTheBug(Path bug, @TempDir Path directory) throws Exception {
        String rule = Files.readAllLines(bug).stream()
                .filter(line -> line.startsWith(BREAKS))
                .findFirst()
                .orElseThrow()
                .substring(BREAKS.length());
        long startNanos = System.nanoTime();
        List<String> results = search(bug, directory)
                .lines()
                .filter(line -> line.matches(".*Seed \\d+ .*"))
                .toList();
        System.out.printf(
                "%s: %d s%n%s%n",
                bug.getFileName(),
                Duration.ofNanos(System.nanoTime() - startNanos).toSeconds(),
                String.join("\n", results));
        assertThat(results).anyMatch(line -> line.contains("breaks the rule " + rule + ":"));
    }

    private static String search(Path bug, Path directory) throws Exception {
        Path agent = Path.of(org.jboss.byteman.agent.Main.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(List.of("-javaagent:" + agent + "=script:" + bug, "-Djava.io.tmpdir=" + directory));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), RaftSimulation.class.getName()));
        command.addAll(List.of("" + SEARCH.toSeconds(), "" + System.currentTimeMillis()));
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(SEARCH.multipliedBy(2)))
                    .as("the search has ended")
                    .isTrue();
            return Files.readString(output);
        } finally {
            process.destroyForcibly();
        }
    }
}
