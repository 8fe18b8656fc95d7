package io.walnut.node;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Searches every file of three members and of their archive for the bytes of removed records. */
@Tag("full")
class ErasureTest {
    private static final Duration DEADLINE = Duration.ofSeconds(20);
    private static final Pattern SECRET = Pattern.compile("secret-[a-z]+");

    @TempDir
    Path directory;

    @Test
    void noFileHasARemovedRecordAfterTheDeadline() throws Exception {
        Map<String, String> settings = Map.of(
                "storage.erase-within",
                DEADLINE.toSeconds() + "s",
                "tier.location",
                Files.createDirectory(directory.resolve("archive")).toString(),
                "tier.interval",
                "100ms",
                "tier.max-delay",
                "100ms",
                "tier.delete-delay",
                "2s");
        try (var cluster = new StorageCluster(directory, new Members(3))) {
            cluster.settings = settings;
            cluster.start(1, 2, 3);
            cluster.awaitReady();
            Walnut walnut = cluster.walnut;
            fill(walnut, "trimmed", LogSettings.KEEP_ALL);
            fill(walnut, "deleted", LogSettings.KEEP_ALL);
            fill(walnut, "archived", LogSettings.KEEP_ALL.withKeepLocalBytes(1));
            fill(walnut, "both", LogSettings.KEEP_ALL.withKeepLocalBytes(1));
            fill(walnut, "compacted", LogSettings.KEEP_ALL.withCompactByKey(true));
            await(
                    "the records are archived",
                    () -> secretsIn(directory.resolve("archive")).size() == 2);
            await("the search finds every record", () -> secretsIn(directory).size() == 5);

            walnut.trim("trimmed", 1);
            walnut.trim("archived", 1);
            walnut.delete("deleted");
            walnut.delete("both");
            walnut.append("compacted", Record.of(bytes("ada"), bytes("new")));
            walnut.compact("compacted");
            StorageCluster.Hash hash = cluster.hash();
            Thread.sleep(DEADLINE);
            cluster.stop(1, 2, 3);

            assertThat(secretsIn(directory)).isEmpty();
            cluster.start(1, 2, 3);
            cluster.assertHeals(hash);
            assertThat(LogContractTest.values(walnut.read("trimmed", 1))).containsExactly("kept");
            assertThat(LogContractTest.values(walnut.read("archived", 1))).containsExactly("kept");
            assertThat(LogContractTest.values(walnut.read("compacted", 0))).containsExactly("kept", "new");
        }
    }

    /** The two records are in one batch. */
    private static void fill(Walnut walnut, String log, LogSettings settings) {
        walnut.createLog(log, settings);
        walnut.append(
                log, Record.of(bytes("ada"), bytes("secret-" + log + ".")), Record.of(bytes("bob"), bytes("kept")));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    private static Set<String> secretsIn(Path path) {
        Set<String> found = new TreeSet<>();
        File[] children = path.toFile().listFiles();
        try {
            if (children != null) {
                Stream.of(children).forEach(child -> found.addAll(secretsIn(child.toPath())));
            } else {
                SECRET.matcher(Files.readString(path, ISO_8859_1))
                        .results()
                        .forEach(secret -> found.add(secret.group()));
            }
        } catch (NoSuchFileException e) {
            // A running member has deleted it.
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return found;
    }
}
