package io.walnut.wal.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.testing.Prerequisites;
import io.walnut.wal.internal.format.Blocks;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class DirectPhaseTest {
    private static final int SMALL = Blocks.BYTES;
    private static final int LARGE = 128 << 10;
    private static final int LENGTH = 4 << 20;

    private final AtomicBoolean wanted = new AtomicBoolean(true);
    private final DirectPhase phase = new DirectPhase(wanted::get);

    private boolean isDirect(int bytes) throws IOException {
        return phase.tryWrite(bytes, () -> true);
    }

    @Test
    void aSmallFirstWriteEndsThePhase() throws IOException {
        assertThat(isDirect(SMALL)).isFalse();
        assertThat(isDirect(LARGE)).isFalse();
    }

    @Test
    void onlyASeriesOfSmallWritesEndsItLater() throws IOException {
        for (int series = 0; series < 3; series++) {
            assertThat(isDirect(LARGE)).isTrue();
            for (int i = 1; i < ZerosAhead.SMALL_IN_A_ROW; i++) {
                assertThat(isDirect(SMALL)).isTrue();
            }
        }
        assertThat(isDirect(SMALL)).isFalse();
        assertThat(isDirect(LARGE)).isFalse();
    }

    @Test
    void itDoesNotResumeWhenItIsWantedAgain() throws IOException {
        assertThat(isDirect(LARGE)).isTrue();
        wanted.set(false);
        assertThat(isDirect(LARGE)).isFalse();
        wanted.set(true);
        assertThat(isDirect(LARGE)).isFalse();
    }

    @Test
    void aWriteThatCannotBeDirectEndsIt() throws IOException {
        assertThat(phase.tryWrite(LARGE, () -> false)).isFalse();
        assertThat(isDirect(LARGE)).isFalse();
    }

    @Test
    @Timeout(60)
    void theEndWaitsForAWriteInFlightEvenIfThatFails() throws Exception {
        var ended = new CompletableFuture<Void>();
        Thread reader = Thread.ofPlatform().daemon().unstarted(() -> {
            phase.end();
            ended.complete(null);
        });
        assertThatThrownBy(() -> phase.tryWrite(LARGE, () -> {
                    reader.start();
                    while (reader.isAlive() && reader.getState() != Thread.State.WAITING) {
                        Thread.onSpinWait();
                    }
                    assertThat(ended).isNotDone();
                    throw new IOException("disk error");
                }))
                .hasMessage("disk error");
        ended.get();
        assertThat(isDirect(LARGE)).isFalse();
    }

    @Test
    void onlyTheWritesBeforeTheFirstReadBypassThePageCache(@TempDir Path directory) throws IOException {
        Prerequisites.require(
                !Files.getFileStore(directory).type().equals("tmpfs"), "tmpfs has nothing but the page cache");
        try (StorageFile file = reserved(directory);
                Arena arena = Arena.ofConfined()) {
            ByteBuffer bytes = arena.allocate(LARGE, Blocks.BYTES).asByteBuffer();
            file.writeDurably(bytes.clear(), 0);
            MemorySegment mapped = file.map(arena, 0, LENGTH);
            file.writeDurably(bytes.clear(), LENGTH - LARGE);

            assertThat(mapped.asSlice(0, LARGE).isLoaded()).isFalse();
            assertThat(mapped.asSlice(LENGTH - LARGE).isLoaded()).isTrue();
        }
    }

    @Test
    void everyByteSurvivesTheEndOfThePhase(@TempDir Path directory) throws IOException {
        for (int seed = 0; seed < 10; seed++) {
            var random = new Random(seed);
            byte[] expected = new byte[LENGTH];
            Path own = directory.resolve("seed" + seed);
            try (StorageFile file = reserved(own);
                    Arena arena = Arena.ofConfined()) {
                ByteBuffer buffer = arena.allocate(LARGE, Blocks.BYTES).asByteBuffer();
                int largeWrites = 1 + random.nextInt(8);
                for (int i = 0, at = 0; i < 40; i++) {
                    byte[] bytes = new byte[i < largeWrites || random.nextInt(20) == 0 ? LARGE : SMALL];
                    random.nextBytes(bytes);
                    file.writeDurably(buffer.clear().put(bytes).flip(), at);
                    System.arraycopy(bytes, 0, expected, at, bytes.length);
                    at += bytes.length;
                    if (random.nextInt(20) == 0) {
                        ByteBuffer read = ByteBuffer.allocate(at);
                        file.read(read, 0);
                        assertThat(read.flip()).isEqualTo(ByteBuffer.wrap(expected, 0, at));
                    }
                }
            }
            assertThat(ByteBuffer.wrap(Files.readAllBytes(own.resolve("segment"))))
                    .as("seed %d", seed)
                    .isEqualTo(ByteBuffer.wrap(expected));
        }
    }

    private static StorageFile reserved(Path directory) throws IOException {
        Storage storage = FileChannelStorage.at(directory);
        storage.bypassPageCacheWhile(() -> true);
        StorageFile file = storage.create("segment");
        Prerequisites.require(file.reserve(LENGTH), "this file system cannot reserve space");
        return file;
    }
}
