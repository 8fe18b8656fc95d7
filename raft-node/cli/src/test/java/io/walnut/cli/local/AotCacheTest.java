package io.walnut.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AotCacheTest {
    @TempDir
    Path home;

    private Path cache;
    private Path jar;
    private Path checksums;

    @BeforeEach
    void installACache() throws IOException {
        Path lib = Files.createDirectory(home.resolve("lib"));
        cache = AotCache.of(home);
        checksums = lib.resolve("walnut.aot.jars");
        jar = Files.writeString(lib.resolve("a.jar"), "64MiB");
        Files.createFile(lib.resolve("B.jar"));
        AotCache.install(Files.createFile(home.resolve("created")), cache, AotCache.checksumJars(cache));
    }

    @Test
    void aFittingCacheIsUsedWithoutItsMachineCode() {
        assertThat(AotCache.optionsToUse(cache))
                .containsSubsequence(
                        "-XX:AOTCache=" + cache, "-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTAdapterCaching");
    }

    @Test
    void theChecksumsHaveTheFormThatTheLauncherCompares() {
        assertThat(checksums).content().matches("4294967295 0 B.jar\n\\d+ 5 a.jar\n");
    }

    @Test
    void theChecksumOfAUsersCacheHasNoName() throws IOException {
        AotCache.installForUser(Files.createFile(home.resolve("it's $new")), home.resolve("1.aot"));

        assertThat(home.resolve("1.aot")).exists();
        assertThat(home.resolve("1.aot.sum")).hasContent("4294967295 0\n");
    }

    @Test
    void theFilesOfATrainingAreDeletedEvenIfTheyAreNoCluster() throws IOException {
        Path work = home.resolve("work");
        Files.createFile(Files.createDirectories(work.resolve("n1")).resolve("node.log"));
        Files.createFile(work.resolve(UpLock.FILE));

        AotCacheCommand.deleteLeftovers(work);

        assertThat(work.toFile().list()).containsExactly(UpLock.FILE);
    }

    @Test
    void aJarThatChangedOnlyInContentMakesTheCacheStale() throws IOException {
        FileTime before = Files.getLastModifiedTime(jar);
        Files.setLastModifiedTime(Files.writeString(jar, "32MiB"), before);

        assertThat(AotCache.optionsToUse(cache)).isEmpty();
    }

    @Test
    void aCacheOfAVersionThatWritesNoChecksumsIsNotUsed() throws IOException {
        Files.setLastModifiedTime(checksums, FileTime.fromMillis(0));
        assertThat(AotCache.optionsToUse(cache)).isEmpty();

        Files.delete(checksums);
        assertThat(AotCache.optionsToUse(cache)).isEmpty();
    }
}
