package io.walnut.node.security;

import static org.assertj.core.api.Assertions.assertThat;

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
