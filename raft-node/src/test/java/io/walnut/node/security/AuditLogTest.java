package io.walnut.node.security;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.joran.JoranConfigurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import com.codahale.metrics.Counter;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditLogTest {
    private static final String HOSTILE =
            "a\"}\r\nforged" + Character.toString(0x1b) + "[2J" + Character.toString(0x9b) + Character.toString(0x202e);

    private final Counter dropped = new Counter();
    private final Path file;
    private final AuditLog audit;

    AuditLogTest(@TempDir Path directory) throws IOException {
        file = directory.resolve("audit.log");
        audit = AuditLog.start(file, "n1", dropped);
    }

    @AfterEach
    void close() {
        audit.close();
    }

    private List<String> linesAfterChanging(String log) throws Exception {
        audit.changed(Principal.ANYONE, "::1", "DeleteLog", log, "", "ok");
        audit.close();
        Objects.requireNonNull(audit.writer).join();
        return Files.readAllLines(file);
    }

    @Test
    void textStaysOnItsLineInAFileThatOthersCannotRead() throws Exception {
        List<String> lines = linesAfterChanging(HOSTILE);

        assertThat(lines).singleElement().asString().matches("[ -~]+");
        assertThat(new ObjectMapper().readTree(lines.getFirst()).get("log").asText())
                .isEqualTo(HOSTILE);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
    }

    @Test
    void aFloodOfRefusalsIsCountedAndHidesNothingElse() throws Exception {
        for (int i = 0; i < 50_000; i++) {
            audit.refused("10.0.0.1", "Read", new AccessRefusedException("flood"));
        }
        audit.refused("10.0.0.2", "Read", new AccessRefusedException("single"));
        List<String> lines = linesAfterChanging("orders");

        assertThat(String.join("\n", lines)).contains("single", "orders", "\"event\":\"dropped\"");
        assertThat(lines)
                .filteredOn(line -> line.contains("flood"))
                .hasSizeLessThan(2 * AuditLog.REFUSALS_OF_ONE)
                .hasSize(50_000 - (int) dropped.getCount());
    }

    @Test
    void aFullFileDisplacesTheOldest() throws Exception {
        Files.write(file, new byte[(int) AuditLog.FILE_BYTES]);
        for (int age = 1; age <= AuditLog.OLD_FILES; age++) {
            Files.writeString(Path.of(file + "." + age), "was " + age);
        }
        assertThat(linesAfterChanging("orders")).hasSize(1);
        assertThat(Path.of(file + ".1")).hasSize(AuditLog.FILE_BYTES);
        assertThat(Path.of(file + ".7")).hasContent("was 6");
        assertThat(Path.of(file + ".8")).doesNotExist();
    }

    @Test
    void aFloodOfRefusalsIsCountedAndHidesNothingElse() throws Exception {
        for (int i = 0; i < 50_000; i++) {
            audit.refused("10.0.0.1", "Read", new AccessRefusedException("flood"));
        }
        audit.refused("10.0.0.2", "Read", new AccessRefusedException("single"));
        List<String> lines = linesAfterChanging("orders");

        assertThat(String.join("\n", lines)).contains("single", "orders", "\"event\":\"dropped\"");
        assertThat(lines)
                .filteredOn(line -> line.contains("flood"))
                .hasSizeLessThan(2 * AuditLog.REFUSALS_OF_ONE)
                .hasSize(50_000 - (int) dropped.getCount());
    }

    @Test
    void aFullFileDisplacesTheOldest() throws Exception {
        Files.write(file, new byte[(int) AuditLog.FILE_BYTES]);
        for (int age = 1; age <= AuditLog.OLD_FILES; age++) {
            Files.writeString(Path.of(file + "." + age), "was " + age);
        }
        assertThat(linesAfterChanging("orders")).hasSize(1);
        assertThat(Path.of(file + ".1")).hasSize(AuditLog.FILE_BYTES);
        assertThat(Path.of(file + ".7")).hasContent("was 6");
        assertThat(Path.of(file + ".8")).doesNotExist();
    }

    @Test
    void textCannotBeginALineOfTheNodesLogEither() throws Exception {
        LoggerContext context = new LoggerContext();
        JoranConfigurator configuration = new JoranConfigurator();
        configuration.setContext(context);
        configuration.doConfigure("src/main/resources/logback.xml");
        var root = context.getLogger("ROOT");
        var event = new LoggingEvent("", root, Level.WARN, "log {}", new IOException(HOSTILE), new Object[] {HOSTILE});

        List<String> lines = new String(
                        ((ConsoleAppender<ILoggingEvent>) root.getAppender("stderr"))
                                .getEncoder()
                                .encode(event),
                        UTF_8)
                .lines()
                .toList();

        assertThat(lines.getFirst()).matches("[ -~]+").contains("\\nforged");
        assertThat(lines.subList(1, lines.size()))
                .allMatch(line -> line.matches("[ \t][ -~]+"))
                .anyMatch(line -> line.startsWith("\tat "));
    }

    @Test
    void aFloodOfChangesGoesToAFileOfItsOwn() throws Exception {
        for (int i = 0; i < 10_000; i++) {
            audit.changed(new Principal(Principal.Role.CLIENT, "flood"), "::1", "CreateLog", "same", "", "ok");
        }
        List<String> lines = linesAfterChanging("orders");

        assertThat(lines.getLast()).contains("orders");
        assertThat(Files.size(file)).isLessThan(3L * AuditLog.SHARE_BYTES);
        assertThat(Files.readAllLines(Path.of(file + ".excess"))).hasSize(10_001 - lines.size());
    }
}
