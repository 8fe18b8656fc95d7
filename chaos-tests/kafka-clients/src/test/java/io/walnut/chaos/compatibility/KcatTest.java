package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("process")
@ExtendWith(DistributionCluster.Shared.class)
class KcatTest {
    @BeforeEach
    void requireKcat() throws InterruptedException {
        ChildProcess.require("install the package kcat", "kcat", "-V");
    }

    @ParameterizedTest
    @ValueSource(strings = {"none", "gzip", "snappy", "lz4", "zstd"})
    void writesAndReadsANewTopic(String codec, KafkaProbe kafka, @TempDir Path directory) throws Exception {
        String topic = "kcat-" + codec;
        List<String> kcat = List.of("kcat", "-b", kafka.servers(), "-t", topic, "-p", "0", "-K:");
        List<String> lines = IntStream.range(0, 1000)
                .mapToObj(n -> "key-" + n + ":value-" + n)
                .toList();
        Path input = Files.write(directory.resolve("input"), lines);

        ChildProcess.run(topic + "-producer", kcat, "-P", "-z", codec, "-l", input.toString());

        assertThat(ChildProcess.run(topic + "-consumer", kcat, "-C", "-e")).isEqualTo(lines);
        assertThat(kafka.read(topic))
                .extracting(entry -> entry.key() + ":" + entry.value())
                .isEqualTo(lines);
    }

    @Test
    void continuesAtTheOffsetsOfAGroup(KafkaProbe kafka) throws Exception {
        var job = CopyJob.prepare(kafka, "kcat-group");

        List<String> lines = ChildProcess.run(
                job.group(),
                List.of("kcat", "-b", kafka.servers(), "-e", "-Z", "-f", "%p %T %k %s\\n"),
                "-G",
                job.group(),
                job.source());

        assertThat(lines.stream().sorted(Comparator.comparingInt(line -> line.charAt(0))))
                .containsExactlyElementsOf(CopyJob.EXPECTED.stream()
                        .map(entry -> "%s %s %s %s"
                                .formatted(entry.partition(), entry.timeMs(), entry.key(), entry.value())
                                .replace("null", "NULL"))
                        .toList());
        job.verifyOffsets();
    }
}
