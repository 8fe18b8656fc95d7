package io.walnut.node;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.testing.Prerequisites;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

/** Runs JVMs without the launcher in a German locale, in which the C library translates the texts of errors. */
@Tag("full")
class GermanLocaleTest {
    private static final String NATIVE_ACCESS = "--enable-native-access=ALL-UNNAMED";

    @TempDir
    static Path locales;

    @TempDir
    Path directory;

    @BeforeEach
    void compileTheLocale() throws Exception {
        // Not UTF-8, so that the test also notices a text that is decoded wrongly.
        require(
                "the locale de_DE and glibc's translations",
                "{ [ -d \"$0/de_DE\" ] || localedef -i de_DE -f ISO-8859-15 \"$0/de_DE\"; }"
                        + " && LOCPATH=$0 LC_ALL=de_DE LANGUAGE= cat \"$0/missing\" 2>&1 | grep -a 'nicht gefunden'");
    }

    @ParameterizedTest
    @CsvSource({
        "ENOSPC, " + NATIVE_ACCESS + ", StorageFullException, kein Speicherplatz mehr verfügbar",
        "ENOSPC, --illegal-native-access=deny, StorageFullException, kein Speicherplatz mehr verfügbar",
        "EDQUOT, --illegal-native-access=warn, StorageFullException, ist überschritten",
        "EROFS, " + NATIVE_ACCESS + ", IOException, nur lesbar",
        "EIO, --illegal-native-access=deny, IOException, Ausgabefehler"
    })
    void onlyAFullDiskOrQuotaCountsAsFull(String error, String access, String type, String text) throws Exception {
        require("strace", "strace -o /dev/null true");
        List<String> failingWrites = List.of(
                "strace", "-f", "--seccomp-bpf", "-o/dev/null", "-etrace=pwrite64", "-einject=pwrite64:error=" + error);

        assertThat(run(0, failingWrites, access, FailedWrite.class.getName(), directory.toString()))
                .containsPattern("failed with " + type + ": .*" + text);
    }

    static final class FailedWrite {
        public static void main(String[] arguments) {
            try (var storage = FileChannelStorage.at(Path.of(arguments[0]));
                    StorageFile file = storage.create("file")) {
                file.write(ByteBuffer.allocate(1), 0);
            } catch (IOException e) {
                new PrintStream(System.out, true, UTF_8)
                        .println("failed with " + e.getClass().getSimpleName() + ": " + e.getMessage());
            }
        }
    }

    @Test
    void aNodeAndTheEngineTellAFullDiskFromAFailure() throws Exception {
        require("a file system in memory", "unshare -m mount -t tmpfs none \"$0\"");
        Path disk = Files.createDirectory(directory.resolve("disk"));
        List<String> onSmallDisk = List.of(
                "unshare", "-m", "sh", "-c", "mount -t tmpfs -o size=12m none \"$0\" && exec \"$@\"", disk.toString());

        run(0, onSmallDisk, NATIVE_ACCESS, FullDisk.class.getName(), disk.toString());
    }

    static final class FullDisk {
        private static final int RECORDS = 60;

        public static void main(String[] arguments) throws Exception {
            Path disk = Path.of(arguments[0]);
            aFollowerWaitsForRoom(disk);
            assertThatThrownBy(() -> {
                        try (Wal largerThanTheDisk = Wal.open(disk.resolve("wal"), WalOptions.defaults())) {
                            largerThanTheDisk.append(Batch.of(1, ByteBuffer.allocate(1)));
                        }
                    })
                    .isInstanceOf(WalStorageFullException.class)
                    .hasStackTraceContaining("Speicherplatz");
        }

        private static void aFollowerWaitsForRoom(Path disk) throws Exception {
            var refused = new CompletableFuture<Void>();
            onLogLine("accepts no entries", () -> refused.complete(null));
            var failure = new CompletableFuture<Throwable>();
            Path ballast = Files.write(disk.resolve("ballast"), new byte[10 << 20]);
            var members = new Members(3);
            try (Node _ = start(members, 1, disk.resolveSibling("n1"), failure);
                    Node _ = start(members, 2, disk.resolveSibling("n2"), failure);
                    Node third = start(members, 3, disk.resolve("n3"), failure);
                    Walnut walnut = Walnut.builder()
                            .endpoints(members.endpoints())
                            .deadline(Duration.ofSeconds(60))
                            .build()) {
                await("n3 is ready", () -> third.health().ready());
                walnut.createLog("orders");
                for (int i = 0; i < RECORDS; i++) {
                    walnut.append("orders", Record.of(new byte[64 << 10]));
                }
                await("n3 has found its disk full", () -> refused.isDone() || failure.isDone());
                assertThat(failure).isNotDone();

                var resumed = new CompletableFuture<Void>();
                onLogLine("the disk has free space again", () -> resumed.complete(null));
                Files.delete(ballast);
                await("n3 accepts entries again", resumed::isDone);
                assertThat(failure).isNotDone();
            }
        }

        /** The election timeout of n3 is so long that it never leads. */
        private static Node start(Members members, int n, Path data, CompletableFuture<Throwable> failure)
                throws Exception {
            return Node.start(
                    members.config(n, "test", data),
                    options -> options.withMaxEntryBytes(128 << 10)
                            .withSegmentBytes(256 << 10)
                            .withElectionTimeout(Duration.ofSeconds(n == 3 ? 300 : 1)),
                    failure::complete);
        }

        private static void onLogLine(String text, Runnable action) {
            var appender = new AppenderBase<ILoggingEvent>() {
                @Override
                protected void append(ILoggingEvent event) {
                    if (event.getFormattedMessage().contains(text)) {
                        action.run();
                    }
                }
            };
            appender.start();
            ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).addAppender(appender);
        }
    }

    @Test
    void aBrokenPipeEndsACommandQuietly() throws Exception {
        // The loop ends when the reader has gone, so the JVM finds the pipe broken.
        List<String> withoutReader = List.of(
                "bash", "-c", "set -o pipefail; { trap '' PIPE; while echo 2>&-; do :; done; \"$@\"; } | true", "bash");

        assertThat(run(141, withoutReader, NATIVE_ACCESS, Main.class.getName(), "--help"))
                .doesNotContain("walnut:");
    }

    @Test
    void aPortInUseIsReportedAsSuch() throws Exception {
        try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Path config =
                    Files.writeString(directory.resolve("walnut.yaml"), """
                    node: {id: n1, data-dir: "%1$s/data", bind-host: 127.0.0.1}
                    cluster: {id: one, peers: [{id: n1, peer-address: "127.0.0.1:7421", client-address: "127.0.0.1:%2$d"}]}
                    client: {port: %2$d}
                    """.formatted(directory, taken.getLocalPort()));

            assertThat(run(3, List.of(), NATIVE_ACCESS, Main.class.getName(), "server", "--config", config.toString()))
                    .contains("bereits verwendet", "stop the process that uses it");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRefusedConnectionIsReportedAsSuch(boolean withoutEpoll) throws Exception {
        try (var closed = new Socket()) {
            closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            String endpoint = "127.0.0.1:" + closed.getLocalPort();
            String transport = "-Dio.grpc.netty.shaded.io.netty.transport.noNative=" + withoutEpoll;

            run(0, List.of(), NATIVE_ACCESS, transport, RefusedCall.class.getName(), endpoint);
        }
    }

    static final class RefusedCall {
        private static final int ATTEMPTS = 200;

        public static void main(String[] arguments) {
            try (Walnut walnut = Walnut.builder()
                    .endpoints(arguments[0])
                    .deadline(Duration.ofMillis(300))
                    .build()) {
                // On a busy machine, the first calls reach their deadline before the connection is attempted.
                String message = "";
                for (int i = 0; i < ATTEMPTS && !message.matches(".*(refused|abgelehnt).*"); i++) {
                    message = String.valueOf(catchThrowable(walnut::status));
                }
                assertThat(message).contains(arguments[0] + " refused the connection");
            }
        }
    }

    /** Runs a JVM in the German locale, checks its exit code, and returns its output. */
    private String run(int exitCode, List<String> wrapper, String... arguments) throws Exception {
        List<String> command = new ArrayList<>(wrapper);
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of("-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path")));
        command.addAll(List.of(arguments));
        Path output = directory.resolve("output");
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
        builder.environment().remove("LANGUAGE");
        builder.environment().putAll(Map.of("LOCPATH", locales.toString(), "LC_ALL", "de_DE"));
        Process process = builder.start();
        try {
            assertThat(process.waitFor(3, TimeUnit.MINUTES)).isTrue();
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
        String text = new String(Files.readAllBytes(output), UTF_8);
        assertThat(process.exitValue()).as(text).isEqualTo(exitCode);
        return text;
    }

    /** Skips the test with a message if the shell command fails. */
    private static void require(String what, String check) throws Exception {
        Process process = new ProcessBuilder("sh", "-c", check, locales.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        if (process.waitFor() != 0) {
            Prerequisites.missing("this test needs " + what + ": " + output);
        }
    }
}
