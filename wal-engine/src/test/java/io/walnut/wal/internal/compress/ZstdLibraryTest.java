package io.walnut.wal.internal.compress;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each in a process of its own, since a process loads the library once. A missing directory stands for one mounted noexec. */
@Tag("full")
class ZstdLibraryTest {
    private static final String MISSING = "/no/such/directory";

    @TempDir
    Path directory;

    @Test
    void isLoadedFromTheHomeDirectoryWhereTheTemporaryOneWillNotDo() throws Exception {
        assertThat(roundTrip("-Djava.io.tmpdir=" + MISSING, "-Duser.home=" + directory, "-Duser.dir=" + MISSING))
                .endsWith("restored"); // after a warning of the JVM
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void saysWhatToChangeWhereNoDirectoryWillDo() throws Exception {
        assertThat(roundTrip("-Djava.io.tmpdir=" + MISSING, "-Duser.home=" + MISSING, "-Duser.dir=" + MISSING))
                .contains(MISSING, "noexec", "-DZstdTempFolder=DIR");
    }

    private static String roundTrip(String... options) throws Exception {
        var command = new ArrayList<>(
                List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-XX:TieredStopAtLevel=1"));
        command.addAll(List.of(options));
        command.addAll(List.of(
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                RoundTrip.class.getName()));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output.strip();
    }

    /** Compresses and decompresses; prints what came of it. */
    static final class RoundTrip {
        private RoundTrip() {}

        public static void main(String[] args) {
            byte[] text = "compress me ".repeat(100).getBytes(StandardCharsets.UTF_8);
            byte[] restored = new byte[text.length];
            try (Compressor compressor = Compressor.zstd(3)) {
                byte[] compressed = new byte[compressor.largest(text.length)];
                int length = compressor.compress(text, text.length, compressed, 0);
                System.out.println(
                        Codec.decompress(Codec.ZSTD, compressed, length, restored, text.length)
                                ? "restored"
                                : "damaged");
            } catch (IllegalStateException e) {
                System.out.println(e.getMessage());
            }
        }
    }
}
