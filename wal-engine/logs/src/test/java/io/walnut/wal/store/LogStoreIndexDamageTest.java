package io.walnut.wal.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.WalCorruptException;
import io.walnut.wal.io.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A store has no replica from which to fetch a lost index file. */
@Tag("full")
@ExtendWith(QuietLog.class)
@SuppressWarnings("deprecation") // LogStore
class LogStoreIndexDamageTest {
    private static final int BATCHES = 12;
    private static final LogStoreOptions OPTIONS =
            LogStoreOptions.defaults().withUpkeepEvery(Duration.ZERO).withHeapBatches(2);

    @TempDir
    Path directory = Path.of(".");

    @BeforeEach
    void writeTwoFiles() throws Exception {
        try (LogStore store = LogStore.open(directory, OPTIONS)) {
            var _ = store.create("a");
            for (int i = 0; i < BATCHES; i++) {
                var _ = store.append(LogAppend.of("a", 1, ByteBuffer.wrap(new byte[] {(byte) i})));
                if (i == 8 || i == BATCHES - 1) {
                    store.upkeep();
                }
            }
        }
        assertThat(StoreIndexCheck.verify(directory)).isEqualTo(2);
    }

    private List<Path> files(String suffix) throws IOException {
        try (Stream<Path> all = Files.list(directory)) {
            return all.filter(file -> file.toString().endsWith(suffix)).sorted().toList();
        }
    }

    private void damageFirst(String suffix) throws IOException {
        Path file = files(suffix).getFirst();
        byte[] bytes = Files.readAllBytes(file);
        bytes[20] ^= 1;
        Files.write(file, bytes);
    }

    private static void assertReadable(LogStore store, int from) throws Exception {
        LogReader reader = store.read("a", from);
        for (int i = from; i < BATCHES; i++) {
            assertThat(reader.next()).extracting(StoredBatch::bytes).isEqualTo(ByteBuffer.wrap(new byte[] {(byte) i}));
        }
    }

    @Test
    void theCheckTellsRepairableDamageFromALoss() throws Exception {
        damageFirst(".copy");
        assertThatThrownBy(() -> StoreIndexCheck.verify(directory))
                .isInstanceOf(WalCorruptException.class)
                .hasMessageContaining("Nothing is lost");

        damageFirst(".batches");
        assertThatThrownBy(() -> StoreIndexCheck.verify(directory))
                .isInstanceOf(WalCorruptException.class)
                .hasMessageContaining("Restore a backup");
    }

    @Test
    void deletingTheImagesRebuildsTheIndexFromTheSegments() throws Exception {
        damageFirst(".batches");
        damageFirst(".copy");
        try (LogStore store = LogStore.open(directory, OPTIONS)) {
            assertThatThrownBy(() -> store.read("a", 0).next())
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("docs/operate/storage.md");
        }

        for (Path image : files(".index")) {
            Files.delete(image);
        }

        try (LogStore store = LogStore.open(directory, OPTIONS)) {
            store.upkeep();
            assertReadable(store, 0);
        }
        assertThat(StoreIndexCheck.verify(directory)).isEqualTo(1);
    }

    @Test
    void trimmingBeyondALostFileEndsTheDamage() throws Exception {
        damageFirst(".batches");
        damageFirst(".copy");
        try (LogStore store = LogStore.open(directory, OPTIONS)) {
            var _ = store.trim("a", 10);
            store.upkeep();
            assertReadable(store, 10);
            assertThat(store.details("a").orElseThrow().bytes()).isEqualTo(2);
        }
        assertThat(StoreIndexCheck.verify(directory)).isEqualTo(1);
    }
}
