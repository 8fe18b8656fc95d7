package io.walnut.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.walnut.client.Log;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.ratis.util.JmxRegister;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

@Tag("full")
class EmbeddedWalnutTest {
    /** Appends each offset as a record, and prints it once it is acknowledged. */
    static final class Service {
        private Service() {}

        public static void main(String[] args) {
            Map<String, String> settings = Map.of("index.heap-batches", "10", "snapshot.every", "1s");
            try (Walnut walnut = EmbeddedWalnut.open(Path.of(args[0]), settings, Walnut.builder())) {
                Log log = walnut.log("numbers");
                long from = log.createIfAbsent(LogSettings.KEEP_ALL).endOffset();
                for (long offset = from; offset < from + Long.parseLong(args[1]); offset++) {
                    System.out.println("acknowledged "
                            + log.append(Record.of(Long.toString(offset).getBytes(UTF_8)))
                                    .firstOffset());
                }
                Thread.currentThread().interrupt(); // as when a framework shuts the service down
            }
        }
    }

    private static Process start(Path data, int records) throws IOException {
        return new ProcessBuilder(
                        ProcessHandle.current().info().command().orElseThrow(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Service.class.getName(),
                        data.toString(),
                        Integer.toString(records))
                .redirectErrorStream(true)
                .start();
    }

    @Test
    void aKindOfCommandCanBeRefused(@TempDir Path data) {
        assertThatThrownBy(() -> EmbeddedWalnut.open(data, Map.of("raft.refuse-commands", "Sael"), Walnut.builder()))
                .hasMessageContaining("raft.refuse-commands has 'Sael'");
        try (Walnut walnut =
                EmbeddedWalnut.open(data, Map.of("raft.refuse-commands", "Retain, Seal"), Walnut.builder())) {
            walnut.createLog("a");
            assertThatThrownBy(() -> walnut.seal("a")).hasMessageContaining("writes no command Seal");
            assertThat(walnut.describe("a").sealed()).isFalse();
        }
        try (Walnut walnut = EmbeddedWalnut.open(data, Map.of("raft.refuse-commands", "Append"), Walnut.builder())) {
            assertThatThrownBy(() -> walnut.append("a", Record.of(new byte[1])))
                    .hasMessageContaining("writes no command Append");
            assertThat(walnut.describe("a").endOffset()).isZero();
        }
    }

    @Test
    void severalDirectoriesAreOpenAtOnceWithoutAnError(@TempDir Path data) {
        var logger = (Logger) LoggerFactory.getLogger(JmxRegister.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        Level before = logger.getLevel();
        logger.setLevel(Level.ERROR);
        logger.addAppender(lines);
        try (Walnut first = EmbeddedWalnut.open(data.resolve("a"));
                Walnut second = EmbeddedWalnut.open(data.resolve("b"))) {
            first.createLog("x");
            second.createLog("x");
        } finally {
            logger.detachAppender(lines);
            logger.setLevel(before);
        }
        assertThat(lines.list).isEmpty();
    }

    @Test
    @Timeout(180)
    @EnabledOnOs(value = OS.LINUX, disabledReason = "reads /proc")
    void aServiceHasNoPortSurvivesAKillAndEndsAfterClosing(@TempDir Path data) throws Exception {
        Process service = start(data, 1_000_000);
        try {
            assertThat(service.inputReader(UTF_8).lines().anyMatch("acknowledged 99"::equals))
                    .isTrue();
            assertThat(service.inputReader(UTF_8).lines().anyMatch(_ -> MemberIndexFiles.areInASnapshot(data)))
                    .isTrue();
            assertThat(tcpSockets(service.pid())).isEmpty();
            service.destroyForcibly().waitFor();
            service = start(data, 1);
            assertThat(service.waitFor()).isZero();
        } finally {
            service.destroyForcibly();
        }
        try (Walnut walnut = EmbeddedWalnut.open(data)) {
            List<String> values = LogContractTest.values(walnut.read("numbers", 0));
            assertThat(values)
                    .hasSizeGreaterThan(100)
                    .isEqualTo(IntStream.range(0, values.size())
                            .mapToObj(Integer::toString)
                            .toList());
        }
    }

    private static List<String> tcpSockets(long pid) throws IOException {
        List<String> sockets = new ArrayList<>();
        try (DirectoryStream<Path> tables = Files.newDirectoryStream(Path.of("/proc/" + pid + "/net"), "{tcp,tcp6}")) {
            for (Path table : tables) {
                Files.readAllLines(table)
                        .forEach(row -> sockets.add("socket:[" + row.strip().split(" +", -1)[9] + "]"));
            }
        }
        List<String> open = new ArrayList<>();
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/" + pid + "/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    open.add(Files.readSymbolicLink(descriptor).toString());
                } catch (NoSuchFileException e) {
                    // It was closed meanwhile.
                }
            }
        }
        sockets.retainAll(open);
        return sockets;
    }
}
