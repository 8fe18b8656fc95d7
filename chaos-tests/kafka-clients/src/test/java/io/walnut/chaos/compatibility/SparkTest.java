package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

@Tag("process")
@Isolated
class SparkTest {
    private static final String SOURCE = "source";
    private static final String TARGET = "target";

    @Test
    @Tag("slow")
    void streamingQueryContinuesFromItsCheckpoint(@TempDir Path directory) throws Exception {
        List<String> program = InstalledPrograms.compile(
                "spark",
                "SparkCopy",
                directory,
                "-Xmx1g",
                "-Djava.io.tmpdir=" + directory,
                "--add-opens=java.base/java.nio=ALL-UNNAMED",
                "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                "--add-opens=java.base/jdk.internal.ref=ALL-UNNAMED",
                "--add-opens=java.base/sun.util.calendar=ALL-UNNAMED");
        try (var cluster = DistributionCluster.secure(3, Map.of())) {
            KafkaProbe kafka = cluster.probe();
            kafka.create(SOURCE, Map.of());
            kafka.create(TARGET, Map.of());
            String settings =
                    InstalledPrograms.writeSettings(directory.resolve("client.properties"), kafka.settings(Map.of()));
            String[] arguments = {
                settings, SOURCE, TARGET, directory.resolve("checkpoint").toString()
            };
            Map<String, String> environment = Map.of("SPARK_LOCAL_IP", "127.0.0.1");

            List<TopicEntry> written;
            try (var input = new SteadyInput(kafka, SOURCE)) {
                try (var first = new ChildProcess("spark-first", environment, program, arguments)) {
                    cluster.killLeaderDuring(first, TARGET);
                }
                try (var second = new ChildProcess("spark-second", environment, program, arguments)) {
                    kafka.awaitProgress(second, TARGET);
                    written =
                            input.finish().stream().map(TopicEntry::withoutTime).toList();
                    kafka.awaitLast(second, TARGET, written);
                }
            }

            // Spark's sink sets its own times, and repeats the batch that the kill of Spark has interrupted.
            List<TopicEntry> copied =
                    kafka.read(TARGET).stream().map(TopicEntry::withoutTime).toList();
            assertThat(copied.stream().distinct().toList()).isEqualTo(written);
            assertThat(copied)
                    .as("a copy that did not start again from the beginning")
                    .containsOnlyOnce(written.getFirst());
            System.out.printf("%d records, %d repeated%n", written.size(), copied.size() - written.size());
        }
    }
}
