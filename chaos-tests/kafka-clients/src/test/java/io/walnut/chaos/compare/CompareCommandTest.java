package io.walnut.chaos.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

@Tag("slow")
@Isolated
class CompareCommandTest {
    @Test
    void everyRowOfEverySystemGivesAFigure(@TempDir Path out) throws Exception {
        Path log = Path.of("target/compare.log");
        var command = new ProcessBuilder(
                        "./compare",
                        "--seconds=0.1",
                        "--repetitions=1",
                        "--warm-up=0",
                        "--first-warm-up=0",
                        "--kills=1",
                        "--rates=1000",
                        "--half-load=1000",
                        "--sync-delay=0.2",
                        "--round-trip=0.2",
                        "--stall=20",
                        "--count-work",
                        "--jvm-option=-XX:TieredStopAtLevel=1",
                        "--out=" + out)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        try (Stream<Path> built = Files.list(Path.of("../../deploy/target"))) {
            built.filter(home -> Files.exists(home.resolve("bin/walnut")))
                    .forEach(home -> command.environment().put("WALNUT_DISTRIBUTION", home.toString()));
        }
        Process process = command.start();
        try {
            assertThat(process.waitFor(Duration.ofMinutes(30)))
                    .as("timely exit; see %s", log)
                    .isTrue();
            assertThat(process.exitValue()).as("exit code; see %s", log).isZero();
        } finally {
            process.destroy();
        }

        assertThat(RowMeasurement.readAll(out.resolve("results.jsonl")))
                .hasSize(Contender.values().length * ComparisonRow.values().length)
                .allMatch(result -> result.rounds().getFirst().value() > 0);
        assertThat(out.resolve("report.md"))
                .content()
                .contains("walnut-native / kafka-sync", "did not settle", "| kafka | leader |");
        assertThat(out.resolve("latency.png")).isNotEmptyFile();
        assertThat(out).isDirectoryNotContaining(Files::isDirectory);
    }
}
