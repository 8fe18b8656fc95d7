package io.walnut.deploy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;

/** A checkout with the real launchers and no other sources. */
final class FakeCheckout {
    private FakeCheckout() {}

    static void create(Path root) throws IOException {
        for (String module : List.of(
                "",
                "client",
                "raft-node/cli",
                "client/testcontainers",
                "wal-engine",
                "wal-engine/logs",
                "raft-node",
                "raft-node/kafka",
                "deploy",
                "chaos-tests")) {
            Files.createDirectories(root.resolve(module).resolve("src/main"));
            Files.createDirectories(root.resolve(module).resolve("src/assembly"));
            Files.createFile(root.resolve(module).resolve("pom.xml"));
        }
        Files.createDirectories(root.resolve("deploy/src/distribution/bin"));
        for (String launcher : List.of("walnut", "deploy/src/distribution/bin/walnut")) {
            Files.copy(Path.of("..", launcher), root.resolve(launcher), StandardCopyOption.COPY_ATTRIBUTES);
        }
    }
}
