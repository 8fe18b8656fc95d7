package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DocumentedPackagesTest {
    private static final Path ROOT = Path.of("..");

    @Test
    void everyPackageIsInTheArchitecturePage() throws IOException {
        String page = Files.readString(ROOT.resolve("docs/internals/architecture.md"));
        for (String module : List.of(
                "wal-engine",
                "wal-engine/logs",
                "raft-node",
                "raft-node/kafka",
                "client",
                "raft-node/cli",
                "chaos-tests")) {
            Path sources = ROOT.resolve(module).resolve("src/main/java");
            try (Stream<Path> files = Files.walk(sources)) {
                assertThat(files.filter(file -> file.getFileName().toString().equals("package-info.java"))
                                .map(file -> sources.relativize(file.getParent())
                                        .toString()
                                        .replace('/', '.')))
                        .isNotEmpty()
                        .allSatisfy(name -> assertThat(page).contains("`" + name + "`"));
            }
        }
    }
}
