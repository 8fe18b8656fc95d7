package io.walnut.node.files;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks the order of the system calls that make a small file durable. Tests with power cuts would rarely notice a mistake: the journals of
 * file systems make most renames durable soon, even without a sync.
 */
@Tag("full")
class DurableFilesTest {
    private static final long LIMIT_SECONDS = 60;

    @TempDir
    Path directory;

    /** In a process of its own, whose calls are traced. */
    static final class Replacing {
        private Replacing() {}

        public static void main(String[] args) throws IOException {
            DurableFiles.replace(Path.of(args[0]), StandardCharsets.UTF_8.encode("vote"));
        }
    }

    @Test
    void aFileIsSyncedThenRenamedThenItsDirectorySynced() throws Exception {
        Path file = directory.resolve("vote");
        Path trace = directory.resolve("trace");
        List<String> command = List.of(
                "strace",
                "-f",
                "-y",
                "-o",
                trace.toString(),
                "-e",
                "trace=fsync,fdatasync,rename,renameat,renameat2",
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-cp",
                System.getProperty("java.class.path"),
                Replacing.class.getName(),
                file.toString());
        Process process;
        try {
            process = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(directory.resolve("output").toFile())
                    .start();
        } catch (IOException e) {
            missing(String.valueOf(e.getMessage()));
            return;
        }
        assertThat(process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)).isTrue();
        String output = Files.readString(directory.resolve("output"));
        assertThat(process.exitValue()).as(output).isZero();

        String real = directory.toRealPath().toString();
        List<String> calls = Files.readAllLines(trace).stream()
                .filter(line -> line.contains(real))
                .map(line -> line.replace(real, "DIR"))
                .map(line -> line.replaceFirst("^\\d+\\s+", "").replaceFirst("\\s*= 0$", ""))
                .toList();
        assertThat(calls).hasSize(3);
        assertThat(calls.get(0)).matches("f(data)?sync\\(\\d+<DIR/vote\\.new>\\)");
        assertThat(calls.get(1)).matches("rename.*DIR/vote\\.new\".*DIR/vote\".*");
        assertThat(calls.get(2)).matches("fsync\\(\\d+<DIR>\\)");
    }

    /** Skips the test. */
    private static void missing(String why) {
        Prerequisites.missing("the order of syncs cannot be traced without strace: " + why);
    }
}
