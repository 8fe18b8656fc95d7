package io.walnut.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.walnut.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A script stands in for the launcher. The slice {@code aot-cache} of {@code .ci/long} runs the real training. */
class CacheCreationTest {
    private static final long AMPLE = Long.MAX_VALUE;

    @TempDir
    Path directory = Path.of(".");

    private Path cache() {
        return directory.resolve("cache/1.aot");
    }

    private CacheCreation creation(String script, long neededBytes) throws IOException {
        Path launcher = Files.writeString(directory.resolve("walnut"), "#!/bin/sh\n" + script);
        Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwx------"));
        return new CacheCreation(launcher, cache(), true, neededBytes);
    }

    @Test
    void theTrainingGetsNoSettingsOfTheNodeAndReplacesTheOldestCache() throws Exception {
        Files.createDirectory(directory.resolve("cache"));
        for (int old = 7; old <= 9; old++) {
            Files.setLastModifiedTime(
                    Files.createFile(cache().resolveSibling(old + ".aot")), FileTime.from(old, TimeUnit.DAYS));
        }
        creation("{ echo \"$1 $2\"; env; } >\"${3#*=}\"", 1).create(directory.resolve("data"), AMPLE);

        assertThat(cache())
                .content()
                .startsWith("aot-cache --tls=true")
                .contains("JAVA_HOME=")
                .doesNotContain("WALNUT_");
        assertThat(directory.resolve("cache").toFile().list((_, name) -> name.endsWith(".aot")))
                .containsExactlyInAnyOrder("1.aot", "8.aot", "9.aot");
    }

    @Test
    void nothingIsCreatedWithoutRoomOrInTheDataDirectory() {
        String script = "touch \"${3#*=}\"";
        assertThatIOException()
                .isThrownBy(() -> creation(script, 1).create(directory, AMPLE))
                .withMessageContaining("XDG_CACHE_HOME");
        assertThat(directory.resolve("cache")).doesNotExist();
        assertThatIOException()
                .isThrownBy(() -> creation(script, 1).create(directory.resolve("data"), 0))
                .withMessageContaining("found 0 MiB of spare memory");
        assertThatIOException()
                .isThrownBy(() -> creation(script, AMPLE).create(directory.resolve("data"), AMPLE))
                .withMessageContaining("free space");
        assertThat(cache()).doesNotExist();
    }

    @Test
    void aCacheCountsAsIgnoredIfTheJvmSharesNoClasses() {
        assertThat(CacheCreation.isIgnored(List.of("-XX:AOTCache=a"), "mixed mode"))
                .isTrue();
        assertThat(CacheCreation.isIgnored(List.of("-XX:AOTCache=a"), "mixed mode, sharing"))
                .isFalse();
        assertThat(CacheCreation.isIgnored(List.of("-Xshare:off"), "mixed mode"))
                .isFalse();
    }

    @Test
    @Tag("full")
    void theNodesOfAKilledTrainingAreEnded() throws IOException {
        // The script stays long enough for its child to be noticed.
        String script = "(trap '' HUP; exec sleep 60) & echo $!; sleep 3; kill -9 $$";
        assertThatIOException().isThrownBy(() -> creation(script, 1).create(directory.resolve("data"), AMPLE));

        long child = Long.parseLong(
                Files.readString(cache().resolveSibling("training.log")).strip());
        Await.await(
                "the child has ended",
                () -> ProcessHandle.of(child)
                        .flatMap(process -> process.info().command())
                        .isEmpty());
    }

    @Test
    void aFailureNamesTheOutput() {
        assertThatIOException()
                .isThrownBy(() -> creation("echo broken; exit 2", 1).create(directory.resolve("data"), AMPLE))
                .withMessageEndingWith("training.log");
        assertThat(cache().resolveSibling("training.log")).hasContent("broken");
    }
}
