package io.walnut.wal.logs.machine;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.QuietLog;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.StorageFullException;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.index.IndexDirectory;
import io.walnut.wal.logs.index.IndexFile;
import io.walnut.wal.logs.index.IndexMerge;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** An index with files, against one that gets the same commands and keeps everything in the heap. */
@ExtendWith(QuietLog.class)
class IndexMaintenanceTest {
    private static final long SEED = Long.getLong("walnut.seed", 20_261_226);

    private final Random random = new Random(SEED);
    private final LogStateMachine heap = new LogStateMachine();
    private FaultyStorage storage = new FaultyStorage();
    private LogStateMachine state = new LogStateMachine();

    @SuppressWarnings("NullAway.Init") // by start
    private IndexMaintenance maintenance;

    private long lsn;
    private int logs;

    private void start(int count, long heapBatches) throws IOException {
        maintenance = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
        apply(new Command.Upgrade(StateVersion.INDEX_FILES));
        for (logs = 0; logs < count; logs++) {
            apply(new Command.Configure(0, name(logs + 1), 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L)));
        }
    }

    private static String name(long id) {
        return "log-" + id;
    }

    private void apply(Command command) {
        assertThat(state.apply(lsn, command.encode())).isEqualTo(heap.apply(lsn, command.encode()));
        lsn++;
    }

    /** Appends batches in one command. Logs with low ids get most of them, and some get one only now and then. */
    private void append(int batches) {
        List<AppendItem> items = new ArrayList<>();
        for (int i = 0; i < batches; i++) {
            long log = 1 + (long) (logs * Math.pow(random.nextDouble(), 8));
            items.add(new AppendItem(log, 0, 0, 0, 1 + random.nextInt(3), 0, ByteBuffer.allocate(random.nextInt(9))));
        }
        apply(new Command.Append(lsn / 3, items));
    }

    private void fill(int commands, int batches) throws IOException {
        for (int i = 0; i < commands; i++) {
            append(batches);
            maintain();
        }
    }

    private void maintain() throws IOException {
        while (maintenance.step(Long.MAX_VALUE)) {}
    }

    private long end(long log) {
        return heap.logs().describe(name(log)).map(LogInfo::endOffset).orElse(0L);
    }

    private void remove() {
        long log = 1L + random.nextInt(random.nextBoolean() ? Math.min(2, logs) : logs);
        long end = end(log);
        if (random.nextInt(3) == 0) {
            apply(new Command.Trim(name(log), 0, random.nextLong(end / 2 + 1)));
        } else {
            var ranges = new OffsetRanges.Builder();
            random.longs(5, 0, end + 1).sorted().forEach(at -> ranges.add(at, at + 1 + random.nextLong(end / 20 + 3)));
            apply(new Command.Compact(log, 0, new Compaction(ranges.build(), 0, 0, Compaction.NEVER)));
        }
    }

    private void assertSame(LogStateMachine actual, LogStateMachine expected) {
        assertThat(actual.logs().list("", "", logs)).isEqualTo(expected.logs().list("", "", logs));
        for (LogInfo log : expected.logs().list("", "", logs)) {
            long id = log.id();
            assertThat(actual.logs().details(log.name()))
                    .as("seed %d", SEED)
                    .isEqualTo(expected.logs().details(log.name()));
            assertThat(actual.batches()
                            .locate(id, 0, Integer.MAX_VALUE)
                            .equals(expected.batches().locate(id, 0, Integer.MAX_VALUE)))
                    .as("seed %d, batches of log %d", SEED, id)
                    .isTrue();
            for (int i = 0; i < 20; i++) {
                long offset = random.nextLong(log.endOffset() + 1);
                long time = random.nextLong(lsn / 3 + 2);
                assertThat(actual.batches().locate(id, offset, 3))
                        .isEqualTo(expected.batches().locate(id, offset, 3));
                assertThat(actual.batches().offsetAt(id, time))
                        .isEqualTo(expected.batches().offsetAt(id, time));
            }
        }
    }

    private void reopen(Map<String, byte[]> files) throws Exception {
        state = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
        storage = FaultyStorage.of(files);
        maintenance = new IndexMaintenance(state, storage, null, 1000, () -> {});
    }

    @Test
    void aSpanEndsWithTheEntryInWhichItHasEnoughBytes() throws Exception {
        var filed = new IndexWithFiles(8);
        filed.apply(new Command.Create(0, "a"));
        var batch = new AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(10));
        for (int entry = 0; entry < 10; entry++) {
            filed.apply(new Command.Append(0, List.of(batch, batch, batch)));
            filed.maintain();
        }

        for (int offset = 0; offset < 30; offset++) {
            for (int maxBytes : List.of(0, 9, 10, 35, 100)) {
                // The first batch may have no live record, so it does not count. The one that exceeds the limit is
                // included.
                int last = Math.min(29, offset + maxBytes / 10 + 1);
                assertThat(filed.state
                                .batches()
                                .span(1, offset, 100, maxBytes)
                                .orElseThrow()
                                .batches())
                        .isEqualTo(filed.state.batches().locate(1, offset, last / 3 * 3 + 3 - offset));
            }
        }
    }

    @Test
    @Tag("full")
    void filesWithThreeLevelsAnswerAsTheHeapDoes() throws Exception {
        start(40, 20_000);
        fill(200, 1000);
        assertThat(state.index.files().list.getFirst().blocks).isGreaterThan(200);
        assertThat(state.batches().inHeap()).isLessThan(20_000);
        assertSame(state, heap);

        apply(new Command.Trim(name(1), 0, end(1) * 3 / 4)); // takes several steps
        for (int i = 0; i < 20; i++) {
            remove();
        }
        assertSame(state, heap);
        maintain();
        assertSame(state, heap);
        assertThat(state.batches().neededLsn()).isEqualTo(heap.batches().neededLsn());
    }

    @Test
    void theNumberOfFilesGrowsWithTheLogarithmOfTheBatches() throws Exception {
        start(30, 50);
        fill(600, 50);

        assertThat(state.batches().fileCount()).isLessThan(3 * IndexMerge.WIDTH);
        assertThat(storage.list()).hasSize(2 * state.batches().fileCount());
        assertSame(state, heap);
    }

    @Test
    void aQuietLogDoesNotKeepTheIndexOfTheBusyOnes() throws Exception {
        start(2, 5_000);
        apply(new Command.Create(0, "quiet"));
        apply(new Command.Append(0, List.of(new AppendItem(3, 0, 0, 0, 1, 0, ByteBuffer.allocate(1)))));
        fill(30, 1000);
        long before = maintenance.bytesOnDisk();
        AtomicLong removed = new AtomicLong();
        state.addListener(new LogStateMachine.Listener() {
            @Override
            public void removed(long at, int bytes) {
                removed.incrementAndGet();
            }
        });

        apply(new Command.Delete(name(1), 0));
        apply(new Command.Trim(name(2), 0, end(2)));
        maintain();

        assertThat(removed).hasValue(30_000);
        assertThat(before).isGreaterThan(300_000);
        assertThat(maintenance.bytesOnDisk()).isEqualTo(2 * IndexFile.BLOCK_BYTES);
        assertThat(state.batches().oldestLog()).contains("quiet");
        assertSame(state, heap);

        apply(new Command.Upgrade(StateVersion.SOFT_DELETES));
        apply(new Command.SoftDelete(0, new LogSeries("quiet", Command.ANY_LOG, 0), Command.ANY_OFFSET));
        assertThat(state.batches().oldestLog()).as("a deleted log is not named").isEmpty();
    }

    @Test
    void applyingAndCapturingDoNoIo() throws Exception {
        start(10, 500);
        fill(20, 100);
        apply(new Command.Alter(name(1), 0, new LogSettings(1, 0, 100, 0)));
        List<Command> expiry = state.retention().expiry(lsn / 3, 100);
        assertThat(expiry).hasSize(1);
        storage.refuse((_, kind, file) -> {
            throw new AssertionError(kind + " of " + file);
        });

        expiry.forEach(this::apply);
        apply(new Command.Expire(lsn, List.of(1L, 2L)));
        for (int i = 0; i < 50; i++) {
            remove();
            append(100);
        }
        apply(new Command.Delete(name(1), 0));
        state.capture().close();
    }

    @Test
    void retentionReadsNoFileUnlessItHasSomethingToTrim() throws Exception {
        start(10, 500);
        fill(20, 100);
        for (int log = 1; log <= logs; log++) {
            apply(new Command.Alter(name(log), 0, new LogSettings(1_000_000, 1_000_000, 1_000_000, 0)));
        }
        storage.refuse((_, kind, file) -> {
            throw new AssertionError(kind + " of " + file);
        });

        assertThat(state.retention().expiry(lsn, 100)).isEmpty();
    }

    @Test
    void aTrimThatTheLeaderHasChosenIsIgnoredIfTheLimitWasRaisedMeanwhile() throws Exception {
        start(1, 500);
        fill(30, 100);
        for (LogSettings settings : List.of(new LogSettings(2, 0, 0, 0), new LogSettings(0, 0, 100, 0))) {
            apply(new Command.Alter(name(1), 0, settings));
            List<Command> expiry = state.retention().expiry(lsn / 3, 100);
            apply(new Command.Alter(
                    name(1), 0, new LogSettings(settings.maxAgeMs() * 99, 0, settings.maxBytes() * 999, 0)));

            assertThat(expiry).hasSize(1).allSatisfy(this::apply);
            assertThat(state.logs().describe(name(1)).orElseThrow().startOffset())
                    .isZero();
        }
    }

    @Test
    void anImageHasTheStateOfItsCaptureWhateverHappensUntilItIsWritten() throws Exception {
        start(20, 300);
        fill(20, 100);
        remove();
        apply(new Command.CommitCursor(name(4), 0, "reader", 1));
        LogStateMachine expected = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(heap)));

        var image = new ByteArrayOutputStream();
        Map<String, byte[]> files;
        try (ImageCapture capture = state.capture()) {
            apply(new Command.Delete(name(3), 0));
            apply(new Command.Delete(name(20), 0));
            apply(new Command.Create(0, "later"));
            apply(new Command.CommitCursor(name(4), 0, "reader", 2));
            apply(new Command.Seal(name(19), 0));
            for (int i = 0; i < 30; i++) {
                remove();
                fill(2, 100);
            }
            assertThat(maintenance.files()).doesNotContainAnyElementsOf(capture.files());
            capture.writeTo(image);
            files = storage.contents();
        }

        LogStateMachine loaded = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()));
        try (var _ = new IndexMaintenance(loaded, FaultyStorage.of(files), null, 300, () -> {})) {
            assertSame(loaded, expected);
            assertThat(loaded.batches().neededLsn())
                    .isEqualTo(expected.batches().neededLsn());
        }
        maintain();
        assertThat(storage.list())
                .as("the captured files are deleted now")
                .hasSize(2 * state.batches().fileCount());
    }

    @Test
    @Tag("full")
    void readersImagesAndTheMaintenanceRunBesideTheCommands() throws Exception {
        start(12, 200);
        AtomicBoolean done = new AtomicBoolean();
        CompletableFuture<?> maintaining = repeat(done, () -> maintenance.step(Long.MAX_VALUE));
        Random choice = new Random(SEED);
        CompletableFuture<?> reading = repeat(done, () -> {
            Batches.Span span =
                    state.batches().span(1 + choice.nextInt(3), 0, 2_000).orElseThrow();
            long next = span.log().startOffset();
            for (BatchLocation batch : span.batches()) {
                assertThat(span.compaction().removed().skip(next)).isBetween(batch.baseOffset(), batch.endOffset() - 1);
                next = batch.endOffset();
            }
            if (span.batches().size() < 2_000) {
                assertThat(span.compaction().removed().skip(next))
                        .isEqualTo(span.log().endOffset());
            }
            return true;
        });
        try {
            for (int round = 0; round < 25; round++) {
                LogStateMachine expected =
                        LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(heap)));
                try (ImageCapture capture = state.capture()) {
                    var image = new ByteArrayOutputStream();
                    CompletableFuture<?> writing = repeat(done, () -> {
                        capture.writeTo(image);
                        return null;
                    });
                    for (int i = 0; i < 40; i++) {
                        append(10);
                        remove();
                        assertThat(state.batches().neededLsn())
                                .isLessThanOrEqualTo(heap.batches().neededLsn());
                    }
                    writing.join();
                    LogStateMachine loaded = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()));
                    try (var _ =
                            new IndexMaintenance(loaded, FaultyStorage.of(storage.contents()), null, 9, () -> {})) {
                        assertSame(loaded, expected);
                    }
                }
            }
        } finally {
            done.set(true);
        }
        maintaining.join();
        reading.join();
        maintain();
        assertSame(state, heap);
        assertThat(state.batches().neededLsn()).isEqualTo(heap.batches().neededLsn());
    }

    /** Calls a task in a thread of its own until it returns null, or {@code done} is set. */
    private static CompletableFuture<?> repeat(AtomicBoolean done, Callable<?> task) {
        return CompletableFuture.runAsync(
                () -> {
                    try {
                        while (task.call() != null && !done.get()) {
                            LockSupport.parkNanos(10_000);
                        }
                    } catch (Exception e) {
                        throw new AssertionError(e);
                    }
                },
                run -> new Thread(run).start());
    }

    @Test
    @Tag("full")
    void damageInAFileOrItsCopyIsReadAroundAndRepaired() throws Exception {
        start(5, 1000);
        fill(30, 100);
        Map<String, byte[]> intact = storage.contents();
        for (int round = 0; round < 15; round++) {
            Map<String, byte[]> files = FaultyStorage.of(intact).contents();
            List<String> names = files.keySet().stream().sorted().toList();
            String name = names.get(random.nextInt(names.size()));
            byte[] bytes = requireNonNull(files.get(name)).clone();
            switch (round % 5) {
                case 0 -> bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
                case 1 -> bytes = Arrays.copyOf(bytes, random.nextInt(bytes.length));
                case 2 -> System.arraycopy(bytes, 0, bytes, IndexFile.BLOCK_BYTES, IndexFile.BLOCK_BYTES);
                case 3 -> bytes = files.get(names.get((names.indexOf(name) + 2) % names.size()));
                default -> bytes = null;
            }
            files = new HashMap<>(files);
            files.put(name, bytes);
            files.values().remove(null);

            reopen(files);
            assertSame(state, heap);
            maintenance.files().forEach(file -> maintenance.verify(file, _ -> {}));
            maintain();

            assertThat(maintenance.repairs())
                    .as("round %d, seed %d", round, SEED)
                    .isEqualTo(1);
            assertThat(storage.durable()).usingRecursiveComparison().isEqualTo(intact);
        }
    }

    @Test
    void aBlockThatIsDamagedTwiceFailsItsReadsAndNothingElse() throws Exception {
        start(1, 1000);
        fill(30, 100);
        Map<String, byte[]> files = storage.contents();
        String name = maintenance.files().get(1);
        requireNonNull(files.get(name))[100]++;
        requireNonNull(files.get(name + ".copy"))[200]++;
        reopen(files);

        assertThatThrownBy(() -> state.batches().locate(1, 0, Integer.MAX_VALUE))
                .isInstanceOf(UncheckedIOException.class)
                .hasMessageContaining(name)
                .hasMessageContaining("block 0 is damaged");
        maintain();
        assertThat(maintenance.lostFiles()).containsExactly(name);

        fill(100, 100);
        assertThat(state.batches().inHeap()).isLessThan(1000);
        assertThat(state.batches().locate(1, 0, 900)).isEqualTo(heap.batches().locate(1, 0, 900));
        assertThat(state.batches().locate(1, end(1) / 2, 9000))
                .isEqualTo(heap.batches().locate(1, end(1) / 2, 9000));
    }

    /** Starts with three files of one log, the first of which has lost its first block in both instances. */
    private void startWithALostBlock() throws Exception {
        start(1, 1000);
        fill(30, 100);
        Map<String, byte[]> files = storage.contents();
        String name = maintenance.files().getFirst();
        requireNonNull(files.get(name))[100]++;
        requireNonNull(files.get(name + ".copy"))[200]++;
        reopen(files);
        maintenance.verify(name, _ -> {});
        maintain();
        assertThat(maintenance.lostFiles()).containsExactly(name);
    }

    @Test
    void aTrimPastALostBlockFreesTheWalAndDoesNotPreventImages() throws Exception {
        startWithALostBlock();

        apply(new Command.Trim(name(1), 0, end(1) / 2));
        byte[] image = LogStateMachineModelTest.save(state);
        maintain();

        assertThat(state.batches().neededLsn()).isEqualTo(heap.batches().neededLsn());
        assertThat(maintenance.lostFiles()).isEmpty();
        assertSame(state, heap);
        LogStateMachine loaded = LogStateMachine.load(new ByteArrayInputStream(image));
        try (var _ = new IndexMaintenance(loaded, FaultyStorage.of(storage.contents()), null, 1000, () -> {})) {
            assertSame(loaded, heap);
        }
    }

    @Test
    void deletingALogWithALostBlockFreesTheWalAndTheFiles() throws Exception {
        startWithALostBlock();

        apply(new Command.Delete(name(1), 0));
        maintain();

        assertThat(state.batches().neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
        assertThat(storage.list()).isEmpty();
    }

    @Test
    void aLostBlockDoesNotKeepTheOtherFilesFromBeingMerged() throws Exception {
        startWithALostBlock();

        fill(2 * IndexMerge.WIDTH, 1000);

        assertThat(state.batches().fileCount()).isLessThan(IndexMerge.WIDTH);
    }

    @Test
    void verifyingAFileFindsTheDeadBatchesThatARestartLeftUncounted() throws Exception {
        start(1, 5_000);
        apply(new Command.Create(0, "quiet"));
        apply(new Command.Append(0, List.of(item(2, 1))));
        fill(10, 1000);
        apply(new Command.Delete(name(1), 0));
        reopen(storage.contents());

        maintenance.files().forEach(file -> maintenance.verify(file, _ -> {}));
        maintain();

        assertThat(maintenance.bytesOnDisk()).isEqualTo(2 * IndexFile.BLOCK_BYTES);
        assertSame(state, heap);
    }

    @Test
    void aFullDiskLeavesTheBatchesInTheHeapAndNoFileBehind() throws Exception {
        start(5, 100);
        append(500);
        storage.refuse((_, kind, _) -> {
            if (kind == FaultyStorage.Kind.WRITE) {
                throw new StorageFullException("no room", new IOException());
            }
        });

        assertThatThrownBy(this::maintain).isInstanceOf(StorageFullException.class);
        assertThat(storage.list()).isEmpty();
        assertSame(state, heap);

        storage.refuse((_, _, _) -> {});
        maintain();
        assertThat(state.batches().inHeap()).isZero();
        assertSame(state, heap);
    }

    @Test
    void onlySoManyFilesAreOpen() throws Exception {
        AtomicLong open = new AtomicLong();
        Storage counting = new ForwardingStorage(storage) {
            @Override
            public StorageFile open(String name, boolean writable) throws IOException {
                open.incrementAndGet();
                return new ForwardingFile(super.open(name, writable)) {
                    @Override
                    public void close() throws IOException {
                        open.decrementAndGet();
                        super.close();
                    }
                };
            }
        };
        start(1, 10);
        maintenance = new IndexMaintenance(state, counting, null, 10, () -> {});
        for (int i = 0; i < 3 * IndexDirectory.MAX_OPEN; i++) {
            append(10);
            while (maintenance.step(0)) {} // no room for merges
        }

        assertSame(state, heap);
        assertThat(state.batches().fileCount()).isEqualTo(3 * IndexDirectory.MAX_OPEN);
        assertThat(open).hasValue(IndexDirectory.MAX_OPEN);
        maintenance.close();
        assertThat(open).hasValue(0);
    }

    @Test
    void aFileHasTheBytesOfTheFormat() throws Exception {
        start(2, 1);
        apply(new Command.Append(7, List.of(item(2, 1), item(1, 3), item(1, 1))));
        apply(new Command.Append(9, List.of(item(1, 2))));
        maintain();

        String name = maintenance.files().getFirst();
        byte[] file = requireNonNull(storage.contents().get(name));
        assertThat(name).matches("0{20}-0{19}5-[0-9a-f]{16}\\.batches");
        assertThat(HexFormat.of().formatHex(file, 4, file.length))
                .isEqualTo("01" + "80" + "0026"
                        + "01" + "12" + "000307" + "0300040005" + "0100080005" + "0201000205"
                        + "01" + "08" + "000307" + "0100000005"
                        + "00".repeat(IndexFile.BLOCK_BYTES - 0x26));
        var crc = new CRC32C();
        crc.update(HexFormat.of().parseHex(name.substring(42, 58) + "00000000"));
        crc.update(file, 4, file.length - 4);
        assertThat(ByteBuffer.wrap(file).getInt()).isEqualTo((int) crc.getValue());
    }

    private static AppendItem item(long log, int count) {
        return new AppendItem(log, 0, 0, 0, count, 0, ByteBuffer.allocate(5));
    }
}
