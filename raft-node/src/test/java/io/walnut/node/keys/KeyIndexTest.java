package io.walnut.node.keys;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.node.read.PageReader;
import io.walnut.node.read.RecordScan;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class KeyIndexTest {
    @TempDir
    Path directory = Path.of(".");

    private final Map<Long, ByteBuffer> wal = new ConcurrentHashMap<>();
    private final Set<Long> lost = ConcurrentHashMap.newKeySet();
    private final AtomicLong reads = new AtomicLong();
    private volatile LogStateMachine logs = new LogStateMachine();
    private volatile boolean diskFull;
    private volatile long unreachable = -1;
    private volatile Runnable duringRead = () -> {};
    private final PageReader pages = new PageReader(() -> logs, lsn -> {
        reads.incrementAndGet();
        duringRead.run();
        if (lsn == this.unreachable) {
            throw new IOException("the archive does not answer");
        }
        if (lost.contains(lsn)) {
            throw new AcceptedLossException(lsn);
        }
        return Objects.requireNonNull(wal.get(lsn)).duplicate();
    });
    private final Map<Integer, Long> newest = new HashMap<>();
    private long nowMs = 1;

    @BeforeEach
    void createLog() {
        logs = new LogStateMachine();
        newest.clear();
        apply(new Command.Upgrade(3));
        apply(new Command.Configure(1, "a", 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L)));
    }

    private void apply(Command command) {
        long lsn = wal.size();
        wal.put(lsn, command.encode());
        assertThat(logs.apply(lsn, command.encode())).isNotInstanceOf(io.walnut.wal.logs.Result.Rejected.class);
    }

    private long end() {
        return logs.logs().describe(1).orElseThrow().endOffset();
    }

    private static byte[] key(int number) {
        return ("key-" + number).getBytes(UTF_8);
    }

    /** A negative number deletes the key of its absolute value. */
    private Command.AppendItem batch(long producer, IntStream keys) {
        BatchWriter batch = new BatchWriter();
        keys.forEach(number -> {
            if (number < 0) {
                newest.remove(-number);
                batch.delete(key(-number));
            } else {
                newest.put(number, end() + batch.count());
                batch.put(key(number), new byte[1]);
            }
        });
        return item(producer, batch);
    }

    private static Command.AppendItem item(long producer, BatchWriter batch) {
        CRC32C crc = new CRC32C();
        crc.update(batch.bytes());
        return new Command.AppendItem(1, producer, 0, 0, batch.count(), (int) crc.getValue(), batch.bytes());
    }

    private void append(IntStream keys) {
        apply(new Command.Append(nowMs++, List.of(batch(0, keys))));
    }

    private void fill(int from, int to) {
        for (int i = from; i < to; i += 100) {
            append(IntStream.range(i, i + 100));
        }
    }

    private KeyIndex open() {
        KeyIndex index = new KeyIndex(
                pages, directory, () -> CompletableFuture.completedFuture(null), () -> diskFull, Environment.system());
        logs.addListener(index.listener());
        return index;
    }

    private void writeFiles() throws IOException {
        var indexer = new KeyIndexer(
                pages, directory, () -> CompletableFuture.completedFuture(null), () -> diskFull, Environment.system());
        while (indexer.step()) {
            assertThat(indexer.failure(1)).isNull();
        }
    }

    private List<Path> files() throws IOException {
        try (Stream<Path> all = Files.list(directory)) {
            return all.sorted().toList();
        }
    }

    private static long deadline() {
        return System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
    }

    private void check(KeyIndex index, IntStream keys) throws Exception {
        for (int number : keys.toArray()) {
            assertThat(index.newest(1, ByteBuffer.wrap(key(number)), deadline()).map(RecordPage.Run::baseOffset))
                    .as("key %d", number)
                    .isEqualTo(Optional.ofNullable(newest.get(number)));
        }
    }

    @Test
    void aLogThatWasDeletedDuringALookupHasAllItsKeysWhenItIsBack() throws Exception {
        deleteBetweenTwoPages();

        try (KeyIndex index =
                new KeyIndex(pages, directory, CompletableFuture::new, () -> diskFull, Environment.system())) {
            assertThat(index.newest(1, ByteBuffer.wrap(key(8)), deadline())).isEmpty();
            apply(new Command.Undelete(1, "a", false, false));
            check(index, IntStream.rangeClosed(1, 8));
        }
    }

    @Test
    void aLogThatIsDeletedWhileItIsIndexedGetsNoFileThatLacksKeys() throws Exception {
        deleteBetweenTwoPages();

        writeFiles();

        assertThat(logs.logs().describe(1)).isEmpty();
        assertThat(files()).isEmpty();
    }

    private void deleteBetweenTwoPages() {
        apply(new Command.Upgrade(StateVersion.SOFT_DELETES));
        for (int number = 1; number <= 8; number++) {
            newest.put(number, end());
            BatchWriter batch = new BatchWriter();
            batch.put(key(number), new byte[400_000]);
            apply(new Command.Append(nowMs++, List.of(item(0, batch))));
        }
        duringRead = () -> {
            duringRead = () -> {};
            apply(new Command.SoftDelete(nowMs++, new LogSeries("a", 1, 0), Command.ANY_OFFSET));
        };
    }

    @Test
    void agreesWithAMapThroughMergesCompactionsTrimsAndRestarts() throws Exception {
        var random = new Random(39);
        fill(0, 50_000); // more than a tail holds, so the lookups need the files
        for (int round = 0; round < 30; round++) {
            append(random.ints(random.nextInt(1, 2000), -1000, 3000));
            if (round % 7 == 6) {
                var dead = new OffsetRanges.Builder();
                Set<Long> live = Set.copyOf(newest.values());
                LongStream.range(0, end())
                        .filter(offset -> !live.contains(offset))
                        .forEach(offset -> dead.add(offset, offset + 1));
                apply(new Command.Compact(1, 0, new Compaction(dead.build(), end(), nowMs, Compaction.NEVER)));
            }
            long start = round * 100L;
            apply(new Command.Trim("a", 1, start));
            newest.values().removeIf(offset -> offset < start);
            writeFiles();
            assertThat(files()).hasSizeBetween(1, 8);
            try (KeyIndex index = open()) {
                check(index, random.ints(50, 0, 4000));
                append(random.ints(50, -50, 50));
                check(index, IntStream.range(0, 50));
            }
        }
    }

    /** Such a log never has enough records for a file, so all its keys pass through the tail. */
    @Test
    void aShortLogWithEverNewKeysIsStillSearchedAfterItsTailHasFilled() throws Exception {
        try (KeyIndex index = open()) {
            for (int from = 0; from < HeapKeys.maxKeys() + 1000; from += 200) {
                apply(new Command.Trim("a", 1, end()));
                newest.clear();
                fill(from, from + 200);
                check(index, IntStream.of(from / 2, from, from + 199));
            }
        }
        assertThat(files()).isEmpty();
    }

    @Test
    void aLookupAfterARestartReadsOnlyItsRecord() throws Exception {
        fill(0, 40_000);
        writeFiles();
        reads.set(0);
        try (KeyIndex index = open()) {
            check(index, IntStream.of(17, 40_001));
        }
        assertThat(reads.get()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"flipped", "truncated", "shifted", "deleted"})
    void aDamagedFileIsRebuilt(String damage) throws Exception {
        fill(0, 40_000);
        writeFiles();
        Path file = files().getFirst();
        byte[] bytes = Files.readAllBytes(file);
        try (KeyIndex index = open()) {
            check(index, IntStream.of(0));
            switch (damage) {
                case "flipped" -> {
                    for (int i = 0; i < bytes.length; i += 24) {
                        bytes[i] ^= 1;
                    }
                    Files.write(file, bytes);
                }
                case "truncated" -> Files.write(file, Arrays.copyOf(bytes, 4096));
                case "shifted" -> Files.write(file, Arrays.copyOfRange(bytes, 4096, bytes.length + 4096));
                default -> Files.delete(file);
            }
            check(index, IntStream.range(0, 400).map(i -> i * 101));
        }
    }

    @ParameterizedTest
    @CsvSource({"false, 20000, 20100", "false, 39999, 40000", "true, 0, 1", "true, 20000, 30000"})
    void aFileOfAnEarlierReleaseThatLacksKeysIsRebuilt(boolean history, long from, long to) throws Exception {
        fillTwice(history);
        writeOldFile(history, offset -> offset < from || offset >= to);
        int number = (int) (from % 20_000);

        try (KeyIndex index = open()) {
            check(index, IntStream.of(number, 19_999));
            if (history) {
                var search = new KeyIndex.Search(KeyHash.of(ByteBuffer.wrap(key(number))), 0, end(), false, 10);
                assertThat(index.offsets(1, search, deadline())).containsExactly((long) number, number + 20_000L);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"true, 0", "false, 220"})
    void aCompleteFileOfAnEarlierReleaseIsKeptAndCheckedOnceByItsOverwrittenRecords(boolean history, long mostReads)
            throws Exception {
        fillTwice(history);
        Path file = writeOldFile(history, _ -> true);
        byte[] old = Files.readAllBytes(file);
        reads.set(0);

        writeFiles();
        assertThat(reads.getAndSet(0)).isLessThanOrEqualTo(mostReads);
        writeFiles();

        assertThat(reads).hasValue(0);
        assertThat(files()).containsExactly(file);
        assertThat(Files.readAllBytes(file)).startsWith(old);
    }

    @Test
    void theCheckOfAFileGoesOnAfterEachTurnAndPastLostRecords() throws Exception {
        fillTwice(false);
        lost.add(logs.batches().locate(1, 5000, 1).getFirst().lsn());

        assertThat(turnsToCheck(writeOldFile(false, _ -> true))).isGreaterThan(10);
        assertThatThrownBy(() -> turnsToCheck(writeOldFile(false, offset -> offset < 39_999)))
                .hasMessageEndingWith("lacks keys of its log");
    }

    private int turnsToCheck(Path path) throws IOException {
        KeyFile file = Objects.requireNonNull(
                KeyFile.parse(directory, path.getFileName().toString()));
        var check = new KeyFileCheck(file, Objects.requireNonNull(LiveRecords.of(logs, 1)));
        var calls = new AtomicLong();
        int turns = 1;
        for (;
                !check.proceed(new RecordScan(pages, 1).skippingLosses(), () -> calls.incrementAndGet() > 999);
                turns++) {
            calls.set(0);
        }
        return turns;
    }

    @Test
    void whileAnOldFileCannotBeCheckedOnlyTheKeysThatNeedItWait() throws Exception {
        fillTwice(false);
        var _ = writeOldFile(false, _ -> true);
        unreachable = logs.batches().locate(1, 5000, 1).getFirst().lsn();
        fill(50_000, 90_000);

        try (KeyIndex index = open()) {
            check(index, IntStream.of(50_000, 89_999));
            assertThatThrownBy(() -> index.newest(1, ByteBuffer.wrap(key(7)), System.nanoTime() + 50_000_000))
                    .isInstanceOf(TimeoutException.class);

            unreachable = -1;
            check(index, IntStream.of(7));
        }
    }

    /** Writes each of 20,000 keys twice. */
    private void fillTwice(boolean history) {
        apply(new Command.Upgrade(5));
        if (history) {
            apply(new Command.Configure(
                    nowMs, "a", 1, false, Map.of(Setting.COMPACT_BY_KEY, 0L, Setting.INDEX_KEYS, 1L)));
        }
        fill(0, 20_000);
        fill(0, 20_000);
    }

    /** Writes the file that release 0.5.0 would have merged after it had seen only some records of {@link #fillTwice}. */
    private Path writeOldFile(boolean history, LongPredicate seen) throws IOException {
        Iterator<KeyFile.Entry> entries = LongStream.range(0, 40_000)
                .filter(seen)
                .filter(offset -> history || offset >= 20_000 || !seen.test(offset + 20_000))
                .mapToObj(offset -> new KeyFile.Entry(KeyHash.of(ByteBuffer.wrap(key((int) offset % 20_000))), offset))
                .sorted()
                .iterator();
        var range = new KeyFile.Range(1, logs.logs().describe(1).orElseThrow().createdMs(), 0, 40_000, nowMs);
        Path file = KeyFile.write(directory, range, history, () -> entries.hasNext() ? entries.next() : null)
                .path();
        byte[] bytes = Files.readAllBytes(file);
        return Files.write(file, Arrays.copyOf(bytes, bytes.length / 4096 * 4096));
    }

    @Test
    void filesOfOtherRecordsWithTheSameOffsetsAreNotUsed() throws Exception {
        fill(0, 40_000);
        writeFiles();
        createLog();
        fill(100, 40_100);
        try (KeyIndex index = open()) {
            check(index, IntStream.of(0, 100, 40_099));
        }
    }

    @Test
    void filesShrinkWithTheirLogAndEndWithIt() throws Exception {
        fill(0, 10_000);
        writeFiles();
        apply(new Command.Trim("a", 1, 9_900));
        writeFiles();
        assertThat(files()).singleElement().satisfies(file -> assertThat(file).hasSize(4096 + "WKY2".length()));
        Files.createFile(directory.resolve("1.tmp"));
        apply(new Command.Delete("a", 1));
        writeFiles();
        assertThat(files()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aTransactionCountsOnlyOnceItHasCommitted(boolean commit) throws Exception {
        append(IntStream.of(1));
        var producer = new ProducerEpoch(9, 0);
        apply(new Command.InitTransactions(nowMs, "t", 60_000, 9, null));
        apply(new Command.JoinTransaction(nowMs, "t", producer, List.of(1L)));
        apply(new Command.Append(nowMs, List.of(batch(9, IntStream.of(1)).inTransaction())));
        try (KeyIndex index = open()) {
            newest.put(1, 0L);
            check(index, IntStream.of(1));
            var log = logs.logs().describe(1).orElseThrow();
            assertThat(index.hasRecordFrom(log, 1, ByteBuffer.wrap(key(1)), deadline()))
                    .isTrue();
            assertThat(index.hasRecordFrom(log, 1, ByteBuffer.wrap(key(2)), deadline()))
                    .isFalse();
            assertThatThrownBy(() -> index.hasRecordFrom(log, 1, ByteBuffer.wrap(key(2)), System.nanoTime()))
                    .isInstanceOf(TimeoutException.class);
            apply(new Command.EndTransaction(nowMs, "t", producer, commit));
            assertThat(index.hasRecordFrom(log, 1, ByteBuffer.wrap(key(1)), deadline()))
                    .as("for a reader that has seen the transaction open")
                    .isEqualTo(commit);
            newest.put(1, commit ? 1L : 0L);
            check(index, IntStream.of(1));
        }
    }

    @Test
    void anAcceptedLossFailsGetsButCostsOnlyTheLostIdempotencyKeys() throws Exception {
        for (int id = 0; id < 4096; id++) {
            var checks = new KeyChecks(null, null, new KeyChecks.Idempotency(new KeyHash(0, id), 0, 0, null));
            apply(new Command.Append(nowMs, List.of(batch(0, IntStream.of(id)).withKeys(checks))));
            if (id % 2048 == 2047) {
                apply(new Command.Append(nowMs, IdempotencyLog.dueBatches(logs, 1 << 20)));
            }
        }
        for (long logId : logs.logs().ids()) {
            lost.add(logs.batches().locate(logId, 0, 1).getFirst().lsn());
        }
        try (KeyIndex index = open()) {
            assertThatThrownBy(() -> check(index, IntStream.of(0))).hasCauseInstanceOf(AcceptedLossException.class);
            assertThat(index.newest(2, FirstAppend.recordKey(new KeyHash(0, 2047)), deadline()))
                    .isEmpty();
            assertThat(index.newest(2, FirstAppend.recordKey(new KeyHash(0, 2048)), deadline()))
                    .isPresent();
        }
    }

    @Test
    void aHistoryHasEachOffsetOnceAfterAFailedRead() throws Exception {
        apply(new Command.Upgrade(5));
        apply(new Command.Configure(nowMs, "a", 1, false, Map.of(Setting.COMPACT_BY_KEY, 0L, Setting.INDEX_KEYS, 1L)));
        for (int i = 0; i < 3; i++) { // each batch fills a page, so the scan fails after it has seen records
            BatchWriter batch = new BatchWriter();
            batch.put(key(0), new byte[1 << 20]);
            apply(new Command.Append(nowMs++, List.of(item(0, batch))));
        }
        lost.add(wal.size() - 1L);
        var search = new KeyIndex.Search(KeyHash.of(ByteBuffer.wrap(key(0))), 0, end(), false, 10);
        try (KeyIndex index = open()) {
            assertThatThrownBy(() -> index.offsets(1, search, deadline())).isInstanceOf(IOException.class);
            lost.clear();

            assertThat(index.offsets(1, search, deadline())).containsExactly(0L, 1L, 2L);
        }
    }

    @Test
    void aHistoryAgreesWithAListThroughMergesTrimsRestartsAndChangesOfTheSetting() throws Exception {
        var random = new Random(74);
        List<Integer> keys = new ArrayList<>();
        apply(new Command.Upgrade(5));
        for (int round = 0; round < 24; round++) {
            boolean compacted = round % 8 == 0;
            apply(new Command.Configure(
                    nowMs, "a", 1, false, Map.of(Setting.COMPACT_BY_KEY, compacted ? 1L : 0L, Setting.INDEX_KEYS, 1L)));
            for (int size : new int[] {random.nextInt(1, 3000), random.nextInt(1, 100)}) {
                writeFiles();
                int[] batch =
                        random.ints(size, 0, random.nextBoolean() ? 3 : 500).toArray();
                IntStream.of(batch).forEach(keys::add);
                append(IntStream.of(batch));
            }
            long start = Math.min(end(), round * 50L);
            apply(new Command.Trim("a", 1, start));
            newest.values().removeIf(offset -> offset < start);
            try (KeyIndex index = open()) {
                check(index, IntStream.range(0, 20));
                for (int left = compacted ? 0 : 40; left > 0; left--) {
                    int number = random.nextInt(random.nextBoolean() ? 3 : 600);
                    long from = random.nextBoolean() ? 0 : random.nextLong(end());
                    var search = new KeyIndex.Search(
                            KeyHash.of(ByteBuffer.wrap(key(number))),
                            from,
                            random.nextLong(from, end() + 1),
                            random.nextBoolean(),
                            random.nextInt(1, 900));
                    List<Long> all = LongStream.range(Math.max(from, start), search.toOffset())
                            .filter(offset -> keys.get((int) offset) == number)
                            .boxed()
                            .toList();

                    assertThat(index.offsets(1, search, deadline()))
                            .as("%s", search)
                            .isEqualTo((search.backwards() ? all.reversed() : all)
                                    .subList(0, Math.min(all.size(), search.limit())));
                }
            }
        }
    }

    @Test
    void nothingIsWrittenWhileTheDiskIsFull() throws IOException {
        fill(0, 1_000);
        var indexer = new KeyIndexer(
                pages, directory, () -> CompletableFuture.completedFuture(null), () -> diskFull, Environment.system());
        diskFull = true;
        indexer.step();
        assertThat(directory).isEmptyDirectory();
        assertThat(indexer.failure(1)).hasMessageContaining("the disk is full");

        diskFull = false;
        indexer.step();
        assertThat(indexer.files(1)).isNotEmpty();
    }

    @Test
    void aFailingArchiveIsTriedOnceInAStepAndAfterTheLocalLogs() throws IOException {
        apply(new Command.Upgrade(5));
        Map<Setting, Long> archived =
                Map.of(Setting.COMPACT_BY_KEY, 0L, Setting.INDEX_KEYS, 1L, Setting.KEEP_LOCAL_MS, 1L);
        apply(new Command.Configure(1, "a", 1, false, archived));
        apply(new Command.Configure(1, "b", 0, true, archived));
        apply(new Command.Configure(1, "local", 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L)));
        Command.AppendItem batch = batch(0, IntStream.range(0, 300));
        LongFunction<Command.AppendItem> to = id -> new Command.AppendItem(
                id, 0, 0, 0, 300, batch.crc32c(), batch.bytes().duplicate());
        apply(new Command.Append(5, List.of(to.apply(3))));
        unreachable = wal.size();
        apply(new Command.Append(5, List.of(to.apply(1), to.apply(2))));
        for (long id = 1; id <= 2; id++) {
            var pack = new Pack(new PackId(1, id), "history", 10_000, 0);
            var summary = new BatchSummary(0, 300, batch.bytes().remaining(), 5, 5, 5, 5);
            apply(new Command.Archive(pack, List.of(new Extent(id, pack.id(), 0, 10_000, 10, 0, summary))));
            assertThat(logs.archive().extents(id).isEmpty()).isFalse();
        }
        var indexer = new KeyIndexer(
                pages, directory, () -> CompletableFuture.completedFuture(null), () -> false, Environment.system());
        indexer.step();
        assertThat(indexer.files(3)).isNotEmpty();
        assertThat(indexer.failure(1) == null).isNotEqualTo(indexer.failure(2) == null);
        indexer.step();
        assertThat(Stream.of(1, 2).map(indexer::failure)).doesNotContainNull();
    }
}
