package io.walnut.node.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Walnut;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A JVM of its own pretends to run on musl, by mapping a file with the name of musl's loader. */
@EnabledOnOs(OS.LINUX)
@Tag("full")
class MuslTest {
    @ParameterizedTest
    @ValueSource(strings = {"client", "node"})
    void tlsWorksWithoutLoadingBoringSsl(String first, @TempDir Path directory) throws Exception {
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        OnMusl.class.getName(),
                        directory.toString(),
                        first)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(3, TimeUnit.MINUTES)).isTrue();
        } finally {
            process.destroyForcibly();
        }
        assertThat(Files.readString(output)).contains("BoringSSL is loaded: false");
    }

    static final class OnMusl {
        private OnMusl() {}

        public static void main(String[] arguments) throws Exception {
            Path directory = Path.of(arguments[0]);
            try (FileChannel loader = FileChannel.open(Files.writeString(directory.resolve("ld-musl-test.so.1"), "x"));
                    Arena arena = Arena.ofConfined();
                    SecureCluster cluster = new SecureCluster(directory, 1, "")) {
                var _ = loader.map(FileChannel.MapMode.READ_ONLY, 0, 1, arena);
                Walnut.Builder client = cluster.client(cluster.issue("admin:alice"));
                if (arguments[1].equals("client")) {
                    client.build().close();
                } else {
                    cluster.start(1, Map.of());
                    try (Walnut walnut = client.build()) {
                        walnut.createLog("log");
                    }
                }
                System.out.println("BoringSSL is loaded: "
                        + Files.readString(Path.of("/proc/self/maps")).contains("tcnative"));
            }
        }
    }
}
