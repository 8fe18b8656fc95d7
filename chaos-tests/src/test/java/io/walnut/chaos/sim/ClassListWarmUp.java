package io.walnut.chaos.sim;

import io.walnut.node.Main;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;

/** Loads the classes that nodes and commands need, for the archive of {@code QuickStart}. */
public final class ClassListWarmUp {
    private ClassListWarmUp() {}

    public static void main(String[] args) throws IOException {
        Files.writeString(Path.of("lines"), "a: b\n");
        try (SimCluster cluster = SimCluster.start(2, 1);
                HttpClient _ = HttpClient.newHttpClient()) {
            for (String command : new String[] {
                "append --create log lines", "read log --output json", "log describe none", "server --config lines"
            }) {
                Main.commandLine().execute(("--endpoints " + cluster.endpoints() + " " + command).split(" ", -1));
            }
        }
        System.exit(0);
    }
}
