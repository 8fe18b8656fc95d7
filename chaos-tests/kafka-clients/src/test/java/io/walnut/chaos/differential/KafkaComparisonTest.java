package io.walnut.chaos.differential;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** See "Comparison with Kafka" in docs/internals/testing.md. */
@Tag("process")
@Isolated
class KafkaComparisonTest {

    @Test
    @Tag("slow")
    @Timeout(value = 4, unit = TimeUnit.HOURS)
    void newSequencesShowOnlyListedDifferences(@TempDir Path directory) throws Exception {
        Duration time = Duration.ofSeconds(Long.getLong("walnut.seconds", 720));
        long first = Long.getLong("walnut.seed", System.currentTimeMillis() / 1000);
        List<String> findings = new ArrayList<>();
        try (var comparison = new Comparison(directory, "")) {
            long seed = first;
            for (long end = System.nanoTime() + time.toNanos(); seed == first || System.nanoTime() - end < 0; seed++) {
                for (Comparison.Finding finding : comparison.run(seed)) {
                    Path trace = Files.write(
                            Path.of("target/programs/sequence-" + seed + "-"
                                    + finding.trace().size() + ".txt"),
                            finding.trace());
                    findings.add(finding + " (see " + trace + ")");
                    System.out.println(findings.getLast());
                }
            }
            System.out.println((seed - first) + " sequences from seed " + first + ", " + comparison.steps
                    + " steps; listed differences: " + comparison.listed);
            assertThat(findings).as("differences that are not listed").isEmpty();
            if (time.toMinutes() >= 10) {
                assertThat(comparison.unsent())
                        .as("versions that were not compared")
                        .isEmpty();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"markers-in-gaps", "default-retention-is-lost", "forgotten-kafka-producer"})
    @Tag("slow")
    @Timeout(value = 10, unit = TimeUnit.MINUTES)
    void sequencesFindAPlantedBug(String bug, @TempDir Path directory) throws Exception {
        Path agent = Path.of(org.jboss.byteman.agent.Main.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        Path rules = Path.of("src/test/resources/bugs", bug + ".btm").toAbsolutePath();
        Pattern symptom = Pattern.compile(Files.readAllLines(rules).get(1).replace("# shows: ", ""));
        long first = Long.getLong("walnut.seed", System.currentTimeMillis() / 1000);
        try (var comparison = new Comparison(directory, "-javaagent:" + agent + "=script:" + rules)) {
            long seed = first;
            while (comparison.run(seed).stream()
                    .flatMap(finding -> finding.mismatches().stream())
                    .noneMatch(mismatch -> symptom.matcher(mismatch.toString()).find())) {
                assertThat(++seed - first)
                        .as("sequences from seed %d that have not found the bug", first)
                        .isLessThan(50);
            }
            System.out.println(bug + ": found in sequence " + (seed - first + 1) + " from seed " + first);
        }
    }
}
