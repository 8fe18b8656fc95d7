package io.walnut.wal.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
class GradualDeletionTest {
    private static final int BYTES = 9 << 20;

    @TempDir
    Path directory;

    private final byte[] content = new byte[BYTES];
    private Path file;

    @BeforeEach
    void write() throws IOException {
        new Random(1).nextBytes(content);
        file = Files.write(directory.resolve("segment"), content);
    }

    private void assertWhole(byte[] found) {
        assertThat(Arrays.mismatch(found, content)).isEqualTo(-1);
    }

    private void deleteAndWait() throws IOException {
        GradualDeletion.delete(file);
        assertThat(file).doesNotExist();
        GradualDeletion.awaitFreed();
    }

    @Test
    void anotherNameKeepsAllBytes() throws IOException {
        Path link = Files.createLink(directory.resolve("snapshot"), file);
        deleteAndWait();
        assertWhole(Files.readAllBytes(link));
    }

    @Test
    void aReaderKeepsAllBytes() throws IOException {
        try (InputStream reader = Files.newInputStream(file)) {
            deleteAndWait();
            assertWhole(reader.readAllBytes());
        }
    }

    @Test
    void aMappingKeepsAllBytesAfterItsChannelIsClosed() throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment mapped;
            try (FileChannel channel = FileChannel.open(file)) {
                mapped = channel.map(FileChannel.MapMode.READ_ONLY, 0, BYTES, arena);
            }
            deleteAndWait();
            assertThat(mapped.mismatch(MemorySegment.ofArray(content))).isEqualTo(-1);
        }
    }

    @Test
    void aSymbolicLinkIsDeletedAlone() throws IOException {
        GradualDeletion.delete(Files.createSymbolicLink(directory.resolve("link"), file));
        GradualDeletion.awaitFreed();
        assertWhole(Files.readAllBytes(file));
    }

    @Test
    void noDescriptorStaysOpen() throws IOException {
        deleteAndWait();
        try (Stream<Path> descriptors = Files.list(Path.of("/proc/self/fd"))) {
            assertThat(descriptors.map(GradualDeletionTest::target))
                    .isNotEmpty()
                    .noneMatch(name -> name.contains(directory.getFileName().toString()));
        }
    }

    @Test
    void theOnlyUserIsRecognised() throws IOException {
        int descriptor = LinuxFiles.open(file);
        try {
            try (FileChannel _ = FileChannel.open(file)) {
                assertThat(LinuxFiles.isOnlyUser(descriptor)).isFalse();
            }
            if (LinuxFiles.isOnExt4OrXfs(descriptor)) {
                assertThat(LinuxFiles.isOnlyUser(descriptor)).isTrue();
            }
        } finally {
            assertThat(LinuxFiles.close(descriptor)).isTrue();
        }
    }

    private static String target(Path descriptor) {
        try {
            return Files.readSymbolicLink(descriptor).toString();
        } catch (IOException e) {
            return ""; // closed meanwhile
        }
    }
}
