package io.walnut.chaos.example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.testing.Prerequisites;
import java.io.File;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Users compile the files with the {@code protoc} of their system, which may be older than that of the build. */
@Tag("full")
class ProtoFilesTest {
    private static final int COMMAND_NOT_FOUND = 127;

    @Test
    void allFilesCompileWithTheProtocOfTheSystem() throws Exception {
        Process protoc = new ProcessBuilder("sh", "-c", "protoc -o /dev/null $(find walnut -name '*.proto')")
                .directory(new File("../client/src/main/proto"))
                .redirectErrorStream(true)
                .start();
        String output = new String(protoc.getInputStream().readAllBytes(), UTF_8);
        if (protoc.waitFor() == COMMAND_NOT_FOUND) {
            Prerequisites.missing("install the package protobuf-compiler");
        }
        assertThat(protoc.exitValue()).as(output).isZero();
    }
}
