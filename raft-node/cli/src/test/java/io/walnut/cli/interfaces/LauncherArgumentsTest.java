package io.walnut.cli.interfaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.ImmutableList;
import io.walnut.client.LogReader;
import io.walnut.client.StoredRecord;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Arguments on their whole way: from a shell through {@code bin/walnut}, the JVM and picocli into a record. */
@Tag("full")
@EnabledOnOs(OS.LINUX)
class LauncherArgumentsTest {
    private static AllPorts ports;

    @TempDir
    Path directory;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
    }

    @AfterAll
    static void stop() {
        ports.close();
    }

    /** After an ssh login, some categories of the locale are often not installed. Java then has only ASCII. */
    @Test
    void keysAndHeadersArriveUnchanged() throws Exception {
        ports.java.createLog("exact");
        Files.writeString(directory.resolve("alice"), "bob");

        int code = run("""
                unset LC_ALL; export LC_CTYPE=C.UTF-8 LC_TIME=xx_XX.UTF-8
                echo value | walnut append exact --key @alice --header '@@a=*' --header=-h=--help --header 'b= ${HOME} "x\\' \\
                  --header $'c=\\xc3\\xbc\\n' --header $'d=\\xef\\xbf\\xbd' --header 'e= queue work '
                """);

        assertThat(code).as(output()).isZero();
        StoredRecord record = records("exact").getFirst();
        assertThat(new String(record.key().orElseThrow(), UTF_8)).isEqualTo("@alice");
        assertThat(record.headers())
                .extracting(header -> header.name() + "=" + new String(header.value(), UTF_8))
                .containsExactly("@@a=*", "-h=--help", "b= ${HOME} \"x\\", "c=\u00fc\n", "d=\ufffd", "e= queue work ");
    }

    @Test
    void bytesThatAreNotTextAreRefused() throws Exception {
        ports.java.createLog("binary");

        int code = run("echo value | LC_ALL=C walnut append binary --key $'m\\xfcller'");

        assertThat(code).as(output()).isEqualTo(2);
        assertThat(output()).contains("argument 4 is not valid UTF-8");
        assertThat(records("binary")).isEmpty();
    }

    private int run(String script) throws Exception {
        Path launcher = Files.createDirectory(directory.resolve("bin")).resolve("walnut");
        Files.copy(Path.of("../../deploy/src/distribution/bin/walnut"), launcher);
        Files.writeString(directory.resolve("options"), "-cp \"" + System.getProperty("java.class.path") + "\"");
        var builder = new ProcessBuilder("bash", "-c", "walnut() { bash bin/walnut \"$@\"; }\n" + script)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile());
        builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
        builder.environment().put("WALNUT_CLIENT_JAVA_OPTS", "@options -XX:TieredStopAtLevel=1");
        builder.environment().put("WALNUT_CLIENT_CACHE", "off");
        builder.environment().put("WALNUT_ENDPOINTS", ports.members.endpoints());
        builder.environment().put("XDG_CONFIG_HOME", directory.toString());
        Process process = builder.start();
        try {
            assertThat(process.waitFor(2, TimeUnit.MINUTES)).as("ended").isTrue();
            return process.exitValue();
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
    }

    private String output() throws Exception {
        return new String(Files.readAllBytes(directory.resolve("output")), UTF_8);
    }

    private static List<StoredRecord> records(String log) {
        try (LogReader reader = ports.java.read(log, 0)) {
            return ImmutableList.copyOf(reader);
        }
    }
}
