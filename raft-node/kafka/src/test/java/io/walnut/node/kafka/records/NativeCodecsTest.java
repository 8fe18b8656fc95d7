package io.walnut.node.kafka.records;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.errors.UnsupportedCompressionTypeException;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each test starts a process, because a process loads a library only once. A file stands for a directory that is mounted noexec. */
@Tag("full")
class NativeCodecsTest {
    @TempDir
    Path directory;

    @Test
    void theLibrariesAreLoadedFromTheHomeDirectoryIfTheTemporaryOneIsUnusable() throws Exception {
        Path home = Files.createDirectory(directory.resolve("home"));

        assertThat(roundTrips(home)).contains("snappy: restored", "zstd: restored", "lz4: restored");
        assertThat(home).isEmptyDirectory();
    }

    @Test
    void withoutAUsableDirectoryTheErrorsSayWhatToSet() throws Exception {
        assertThat(roundTrips(directory.resolve("file")))
                .containsPattern("snappy: .*-Dorg.xerial.snappy.tempdir=DIR")
                .containsPattern("zstd: .*-DZstdTempFolder=DIR")
                .contains("lz4: restored");
    }

    private String roundTrips(Path home) throws Exception {
        Path unusable = Files.createFile(directory.resolve("file"));
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-Djava.io.tmpdir=" + unusable,
                        "-Duser.dir=" + unusable,
                        "-Duser.home=" + home,
                        "-cp",
                        System.getProperty("java.class.path"),
                        EveryCodec.class.getName())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }

    static final class EveryCodec {
        private EveryCodec() {}

        public static void main(String[] args) {
            for (CompressionType codec : CompressionType.values()) {
                try {
                    NativeCodecs.load(codec);
                    MemoryRecords.withRecords(Compression.of(codec).build(), new SimpleRecord(Utils.utf8("restored")))
                            .records()
                            .forEach(record -> System.out.println(codec + ": " + Utils.utf8(record.value())));
                } catch (UnsupportedCompressionTypeException e) {
                    System.out.println(codec + ": " + e.getMessage());
                }
            }
        }
    }
}
