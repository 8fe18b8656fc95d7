package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands of the guide with the real curl, and compares their output. */
@Tag("full")
class RestGuideTest {
    private static final Pattern EXAMPLE = Pattern.compile("(?m)^\\$ (.*)\\n((?:(?!\\$ |```).*\\n)*)");

    @Test
    void everyCommandPrintsWhatTheGuideShows(@TempDir Path directory) throws Exception {
        if (new ProcessBuilder("sh", "-c", "command -v curl").start().waitFor() != 0) {
            Prerequisites.missing("curl is not installed");
        }
        var examples = EXAMPLE.matcher(Files.readString(Path.of("../docs/develop/http.md")))
                .results()
                .toList();
        assertThat(examples).hasSizeGreaterThan(10);
        try (RestCluster cluster = new RestCluster(directory, 1)) {
            for (var example : examples) {
                assertThat(example.group(1)).contains("localhost:7425");
                run(
                        example.group(1).replace(":7425", ":" + cluster.port(1)),
                        example.group(2).strip());
            }
        }
    }

    private static void run(String command, String expected) throws IOException {
        Process shell = new ProcessBuilder("sh", "-c", command.replace("curl ", "curl -sS --noproxy '*' -m 60 "))
                .redirectErrorStream(true)
                .start();
        try {
            long lines = command.contains("/tail/") ? expected.lines().count() : Long.MAX_VALUE;
            assertThat(shell.inputReader(UTF_8).lines().limit(lines).collect(Collectors.joining("\n")))
                    .as("%s", command)
                    .matches(Pattern.quote(expected).replace("...", "\\E.*\\Q"));
        } finally {
            shell.descendants().forEach(ProcessHandle::destroy);
            shell.destroy();
        }
    }
}
