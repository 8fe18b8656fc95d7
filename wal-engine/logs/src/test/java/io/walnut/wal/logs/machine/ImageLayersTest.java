package io.walnut.wal.logs.machine;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.QuietLog;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.index.IndexFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** An index whose images have layers, against one that gets the same commands and keeps everything in the heap. */
@Tag("full")
@ExtendWith(QuietLog.class)
class ImageLayersTest {
    private static final long SEED = Long.getLong("walnut.seed", 20_261_227);

    private final Random random = new Random(SEED);
    private final LogStateMachine heap = new LogStateMachine();
    private final Set<String> seenFiles = new HashSet<>();
    private FaultyStorage storage = new FaultyStorage();
    private LogStateMachine state = new LogStateMachine();

    @SuppressWarnings("NullAway.Init") // by start
    private IndexMaintenance maintenance;

    private long heapBatches;
    private long lsn;
    private int created;

    /** @param imageLogs the number of changed logs from which an image gets a new layer */
    private void start(int logs, int imageLogs) throws IOException {
        heapBatches = 32L * imageLogs;
        maintenance = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
        apply(new Command.Upgrade(StateVersion.INDEX_FILES));
        while (created < logs) {
            apply(new Command.Create(0, "log-" + ++created));
        }
    }

    private void apply(Command command) {
        assertThat(state.apply(lsn, command.encode())).isEqualTo(heap.apply(lsn, command.encode()));
        lsn++;
    }

    private void append(long logId) {
        apply(new Command.Append(lsn, List.of(new AppendItem(logId, 0, 0, 0, 1, 0, ByteBuffer.allocate(3)))));
    }

    private void change() {
        int id = 1 + (int) (created * Math.pow(random.nextDouble(), 2));
        String name = "log-" + id;
        switch (random.nextInt(12)) {
            case 0 -> apply(new Command.Delete(name, 0));
            case 1 -> apply(new Command.Create(lsn, name)); // may take the name of a deleted log in a layer
            case 2 -> apply(new Command.Create(lsn, "log-" + ++created));
            case 3 -> apply(new Command.CommitCursor(name, 0, "reader", random.nextInt(2)));
            case 4 -> apply(new Command.Trim(name, 0, random.nextInt(4)));
            default -> append(id);
        }
    }

    private void maintain() throws IOException {
        while (maintenance.step(Long.MAX_VALUE)) {}
    }

    /** Saves an image, and returns its length plus that of the layers which it has added. */
    private long saveAndMeasure() throws Exception {
        long bytes = LogStateMachineModelTest.save(state).length;
        for (IndexFile layer : state.images.layers.files()) {
            bytes += seenFiles.add(layer.name) ? layer.bytes() : 0;
        }
        return bytes;
    }

    private LogStateMachine load(byte[] image, Map<String, byte[]> files) throws Exception {
        LogStateMachine loaded = LogStateMachine.load(new ByteArrayInputStream(image));
        var _ = new IndexMaintenance(loaded, FaultyStorage.of(files), null, heapBatches, () -> {});
        return loaded;
    }

    private static List<Object> content(LogStateMachine logs) {
        return logs.logs().list("", "", Integer.MAX_VALUE).stream()
                .<Object>map(log ->
                        List.of(logs.logs().details(log.name()), logs.batches().locate(log.id(), 0, Integer.MAX_VALUE)))
                .toList();
    }

    private String bottomLayer() {
        return state.images.layers.files().getFirst().name;
    }

    @Test
    void anImageCostsWhatHasChanged() throws Exception {
        start(20_000, 100);
        long whole = saveAndMeasure();

        for (int image = 0; image < 50; image++) {
            for (int log = 1; log <= 20; log++) {
                apply(new Command.CommitCursor("log-" + 1000 * log, 0, "reader", 0));
            }
            assertThat(saveAndMeasure()).as("the same 20 logs change").isLessThan(whole / 200);
        }

        long bytes = 0;
        for (int image = 0; image < 100; image++) {
            for (int log = 1; log <= 200; log++) {
                apply(new Command.Seal("log-" + (200 * image + log), 0));
            }
            bytes += saveAndMeasure();
            assertThat(state.batches().fileCount()).isLessThan(8);
        }
        assertThat(bytes).as("100 images, in which each log changes once").isLessThan(8 * whole);
        maintain();
        assertThat(storage.list()).hasSize(2 * state.batches().fileCount());
    }

    @Test
    void aLayerThatIsDroppedBeforeTheNextMaintenanceIsDeleted() throws Exception {
        start(100, 4);
        maintain();
        long _ = saveAndMeasure();
        assertThat(storage.list()).isNotEmpty();

        state.images.allChanged();
        maintain();

        assertThat(storage.list()).isEmpty();
    }

    @Test
    void aFewLargeLogsThatDoNotChangeLeaveTheImage() throws Exception {
        start(10, 1_000);
        for (int i = 0; i < 10_000; i++) {
            apply(new Command.CommitCursor("log-" + (1 + i % 10), 0, "c".repeat(120) + i, 0));
        }
        long whole = saveAndMeasure();
        assertThat(whole).isGreaterThan(1 << 20);
        long _ = saveAndMeasure();

        assertThat(saveAndMeasure()).isLessThan(100);
    }

    @Test
    void eachImageHasTheStateOfItsCapture() throws Exception {
        start(150, 8);
        int mostLayers = 0;
        for (int round = 0; round < 150; round++) {
            for (int i = random.nextInt(15); i > 0; i--) {
                change();
            }
            List<Object> expected = content(heap);
            var image = new ByteArrayOutputStream();
            Map<String, byte[]> files;
            try (ImageCapture capture = state.capture()) {
                for (int i = random.nextInt(5); i > 0; i--) {
                    change();
                }
                if (random.nextInt(20) == 0) {
                    continue; // as if the disk were full
                }
                if (random.nextInt(20) == 0) {
                    byte[] _ = LogStateMachineModelTest.save(state); // a later capture overtakes this one
                }
                maintain();
                capture.writeTo(image);
                maintain();
                files = storage.contents();
            }
            assertThat(content(load(image.toByteArray(), files)))
                    .as("seed %d, round %d", SEED, round)
                    .isEqualTo(expected);
            mostLayers = Math.max(mostLayers, state.images.layers.files().size());
            if (random.nextInt(10) == 0) {
                state = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
                storage = FaultyStorage.of(storage.contents());
                maintenance = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
                assertThat(state.batches().neededLsn()).isEqualTo(heap.batches().neededLsn());
            }
        }
        assertThat(mostLayers).isGreaterThan(2);
        assertThat(state.index.files().endLsn).as("batches were moved to files").isPositive();
    }

    @Test
    void aLayerLoadsIfEachBlockIsIntactInOneInstance() throws Exception {
        start(1_000, 4);
        byte[] image = LogStateMachineModelTest.save(state);
        String name = bottomLayer();
        Map<String, byte[]> files = new HashMap<>(storage.contents());
        requireNonNull(files.get(name))[100] ^= 1;
        requireNonNull(files.get(name + ".copy"))[5_000] ^= 1;

        assertThat(IndexMaintenance.isLoadable(name, FaultyStorage.of(files))).isTrue();
        assertThat(content(load(image, files))).isEqualTo(content(heap));

        requireNonNull(files.get(name))[5_001] ^= 1;
        assertThat(IndexMaintenance.isLoadable(name, FaultyStorage.of(files))).isFalse();
        assertThatThrownBy(() -> load(image, files))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(name);
    }

    @Test
    void aDamagedLayerIsRepairedAndALostOneIsReplaced() throws Exception {
        start(1_000, 4);
        byte[] _ = LogStateMachineModelTest.save(state);
        String name = bottomLayer();

        storage.delete(name);
        maintenance.verify(name, _ -> {});
        maintain();
        assertThat(storage.list()).containsExactlyInAnyOrder(name, name + ".copy");
        assertThat(maintenance.needsImage()).isFalse();

        storage.delete(name);
        storage.delete(name + ".copy");
        maintenance.verify(name, _ -> {});
        maintain();
        assertThat(maintenance.lostFiles()).as("the heap has all of it").isEmpty();
        assertThat(maintenance.needsImage()).isTrue();

        byte[] image = LogStateMachineModelTest.save(state);
        assertThat(maintenance.needsImage()).isFalse();
        assertThat(content(load(image, storage.contents()))).isEqualTo(content(heap));
    }

    @Test
    void aLayerAndItsImageHaveTheDocumentedBytes() throws Exception {
        start(4, 4);
        byte[] _ = LogStateMachineModelTest.save(state);
        apply(new Command.Delete("log-2", 0));
        byte[] image = LogStateMachineModelTest.save(state);

        String name = bottomLayer();
        byte[] file = requireNonNull(storage.contents().get(name));
        assertThat(name).matches("[0-9a-f]{16}\\.logs");
        String empty = "00".repeat(7);
        assertThat(HexFormat.of().formatHex(file, 4, file.length))
                .isEqualTo("01" + "80" + "0044"
                        + "0100056c6f672d31" + empty + "0200056c6f672d32" + empty
                        + "0300056c6f672d33" + empty + "0400056c6f672d34" + empty
                        + "00".repeat(IndexFile.BLOCK_BYTES - 0x44));
        assertThat(HexFormat.of().formatHex(image, 0, image.length - 4))
                .isEqualTo("574c4f475304" + "0000000000000005" + "0000000000000000" + "00000000"
                        + "0000000000000000" + "00000000"
                        + "00000001" + name.substring(0, 16) + "00000001" + "00000004"
                        + "00000001" + "020000" + "00" + "000000" + "00");
    }
}
