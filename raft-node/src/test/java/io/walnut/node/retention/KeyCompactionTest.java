package io.walnut.node.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.record.BatchView;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compactions and pages of one log, compared with a list of everything that was appended. */
@Tag("full")
class KeyCompactionTest {
    private static final long KEEP_DELETES_MS = 50;

    @TempDir
    static Path directory;

    private static final class Log {
        final Map<Long, DeleteHolds> unstored = new HashMap<>();
        LogStateMachine state = new LogStateMachine();
        final List<ByteBuffer> commands = new ArrayList<>();
        int entriesRead;
        final PageReader pages = new PageReader(() -> state, lsn -> {
            entriesRead++;
            return commands.get((int) lsn);
        });
        final List<Record> records = new ArrayList<>();
        final List<Long> times = new ArrayList<>();
        long now = 1_000;

        boolean scheduled;

        Log() {
            this("log", StateVersion.latest());
        }

        Log(String name, int version) {
            apply(new Command.Upgrade(version));
            apply(new Command.Configure(
                    0, name, 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L, Setting.KEEP_DELETES_MS, KEEP_DELETES_MS)));
        }

        void apply(Command command) {
            commands.add(command.encode());
            if (state.apply(commands.size() - 1L, commands.getLast()) instanceof Result.Rejected rejected) {
                throw new Refused(rejected);
            }
        }

        LogInfo info() {
            return state.logs().describe(1).orElseThrow();
        }

        void append(List<Record> batch, int codec) {
            ByteBuffer bytes = ByteBuffer.wrap(
                    RecordBatch.newBuilder().addAllRecords(batch).build().toByteArray());
            apply(new Command.Append(
                    now,
                    List.of(new Command.AppendItem(
                            1, 0, 0, 0, batch.size(), crc(bytes), BatchCompression.compress(bytes, codec)))));
            records.addAll(batch);
            batch.forEach(_ -> times.add(now));
        }

        /** Returns false if the leader was lost after so many commands. */
        boolean compact(KeyCompaction.Bounds bounds, int mostCommands) throws IOException {
            int before = commands.size();
            try {
                new KeyCompaction(
                                pages,
                                (_, _) -> Set.of(),
                                command -> {
                                    if (commands.size() - before == mostCommands) {
                                        throw new CancellationException();
                                    }
                                    apply(command);
                                },
                                bounds,
                                1,
                                () -> Instant.ofEpochMilli(now),
                                unstored)
                        .run(scheduled);
                return true;
            } catch (CancellationException e) {
                return false;
            }
        }

        /** Returns the offsets that are left. */
        List<Long> compactAfter(long pauseMs) throws IOException {
            now += pauseMs;
            assertThat(compact(new KeyCompaction.Bounds(1 << 20, 100, directory), 100))
                    .isTrue();
            return read(info().startOffset(), 1_000, null);
        }

        /** Returns the offset of each key's value, for a reader that has got these offsets and respects times to live. */
        Map<ByteString, Long> table(List<Long> offsets) {
            Map<ByteString, Long> table = new HashMap<>();
            for (long offset : offsets) {
                Record record = records.get((int) offset);
                long born = record.hasTimeMs() ? record.getTimeMs() : times.get((int) offset);
                boolean gone =
                        record.getDelete() || (record.getTimeToLiveMs() > 0 && now - born >= record.getTimeToLiveMs());
                if (record.hasKey()) {
                    table.compute(record.getKey(), (_, _) -> gone ? null : offset);
                }
            }
            return table;
        }

        boolean superseded(int offset) {
            Record record = records.get(offset);
            return record.hasKey()
                    && records.stream()
                            .skip(offset + 1L)
                            .anyMatch(later -> later.hasKey() && later.getKey().equals(record.getKey()));
        }

        List<Long> survivors() {
            return IntStream.range((int) info().startOffset(), records.size())
                    .filter(offset -> {
                        Record record = records.get(offset);
                        long born = record.hasTimeMs() ? record.getTimeMs() : times.get(offset);
                        boolean over = record.getDelete()
                                ? now - times.get(offset) >= KEEP_DELETES_MS
                                : record.getTimeToLiveMs() > 0 && now - born >= record.getTimeToLiveMs();
                        return !over && !superseded(offset);
                    })
                    .mapToObj(offset -> (long) offset)
                    .toList();
        }

        /** Returns the offsets that a reader gets, after checking their records and that the gaps explain all others. */
        List<Long> read(long from, long pageBytes, @Nullable Predicate<BatchView> filter) throws IOException {
            List<Long> offsets = new ArrayList<>();
            for (long next = from; next < records.size(); ) {
                RecordPage page = pages.read(
                                1, new PageReader.Query(next, records.size(), Long.MAX_VALUE, pageBytes, filter))
                        .orElseThrow();
                assertThat(page.nextOffset()).isGreaterThan(next);
                assertThat(page.runs().size() + page.compacted().size()).isLessThan(15_000);
                for (RecordPage.Run run : page.runs()) {
                    assertThat(crc(run.bytes())).isEqualTo(run.crc32c());
                    assertThat(RecordBatch.parseFrom(run.bytes()).getRecordsList())
                            .isEqualTo(records.subList((int) run.baseOffset(), (int) run.baseOffset() + run.count()));
                    LongStream.range(Math.max(next, run.baseOffset()), run.baseOffset() + run.count())
                            .forEach(offsets::add);
                }
                if (filter == null) {
                    assertThat(page.recordsFrom(next) + page.compacted().offsets())
                            .isEqualTo(page.nextOffset() - next);
                }
                next = page.nextOffset();
            }
            return offsets;
        }
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }

    private static Record keyed(int key) {
        return Record.newBuilder()
                .setKey(ByteString.copyFromUtf8(key == 0 ? "" : "k" + key))
                .setValue(ByteString.copyFromUtf8("v".repeat(40)))
                .build();
    }

    private static Record delete(int key) {
        return keyed(key).toBuilder().clearValue().setDelete(true).build();
    }

    private static Record record(Random random, long now) {
        Record.Builder record = keyed(random.nextInt(12)).toBuilder();
        if (random.nextInt(4) == 0) {
            record.setTimeMs(now + random.nextInt(-100, 100));
        }
        if (random.nextInt(6) == 0) {
            return record.clearValue().setDelete(true).build();
        }
        if (random.nextInt(6) == 0) {
            record.setTimeToLiveMs(random.nextBoolean() ? Long.MAX_VALUE : random.nextInt(1, 100));
        }
        return (random.nextInt(10) == 0 ? record.clearKey() : record).build();
    }

    @Test
    void exactlyTheNewestRecordsStayAndNoOldValueReturnsWhereverACompactionStops() {
        long first = Long.getLong("walnut.seed", 1);
        for (long seed = first; seed < first + 100; seed++) {
            try {
                round(new Random(seed));
            } catch (IOException | RuntimeException | AssertionError e) {
                throw new AssertionError("repeat with -Dwalnut.seed=" + seed, e);
            }
        }
    }

    private static void round(Random random) throws IOException {
        Log log = new Log();
        for (int step = 0; step < 80; step++) {
            log.now += random.nextInt(10);
            if (random.nextInt(4) > 0) {
                log.append(
                        IntStream.range(0, random.nextInt(1, 6))
                                .mapToObj(_ -> record(random, log.now))
                                .toList(),
                        random.nextInt(3));
                continue;
            }
            if (random.nextInt(8) == 0) {
                log.apply(new Command.Trim("log", 1, random.nextInt(log.records.size() + 1)));
            }
            boolean whole = log.compact(
                    new KeyCompaction.Bounds(
                            random.nextInt(1, 2_000),
                            random.nextInt(1, 5),
                            random.nextBoolean() ? directory : directory.resolve("no space")),
                    random.nextInt(10));
            List<Long> left = log.read(log.info().startOffset(), random.nextInt(1, 1_000), null);
            assertThat(left).containsAll(log.survivors());
            Map<ByteString, Long> table = new HashMap<>();
            left.stream()
                    .filter(offset -> log.records.get(offset.intValue()).hasKey())
                    .forEach(offset ->
                            table.put(log.records.get(offset.intValue()).getKey(), offset));
            assertThat(table.values()).noneMatch(offset -> log.superseded(offset.intValue()));
            if (whole) {
                assertThat(left).noneMatch(offset -> log.superseded(offset.intValue()));
                if (random.nextInt(4) == 0) {
                    assertThat(log.compactAfter(KEEP_DELETES_MS)).isEqualTo(log.survivors());
                    left = log.survivors();
                }
                assertThat(log.state.compactions().due(log.now)).isEmpty();
            }
            long from = random.nextLong(log.info().startOffset(), log.records.size() + 1L);
            assertThat(log.read(from, random.nextInt(1, 1_000), BatchView::deletes))
                    .isEqualTo(left.stream()
                            .filter(offset -> offset >= from
                                    && log.records.get(offset.intValue()).getDelete())
                            .toList());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 4})
    void aReaderThatEndsInTimeGetsTheRightTable(int version) throws IOException {
        for (int seed = 0; seed < 300; seed++) {
            var random = new Random(seed);
            Log log = new Log("log", version);
            log.append(
                    Stream.generate(() -> record(random, log.now))
                            .limit(2 + seed % 20)
                            .toList(),
                    0);
            log.now += random.nextInt(200);
            int pausedAt = random.nextInt(log.records.size());
            List<Long> got = new ArrayList<>(log.read(0, 1_000, null).subList(0, pausedAt));
            for (int step = 0; step < 7; step++) {
                log.compact(
                        new KeyCompaction.Bounds(
                                random.nextInt(1, 2_000), random.nextInt(1, 3), directory.resolve("no space")),
                        random.nextInt(6));
                log.append(List.of(record(random, log.now)), 0);
                log.now += KEEP_DELETES_MS / 7;
            }
            got.addAll(log.read(pausedAt, 1_000, null));
            assertThat(log.table(got)).as("seed %d", seed).isEqualTo(log.table(log.survivors()));
        }
    }

    @Test
    void theTimeOfADeleteBeginsWhenItsValueGoesAndSurvivesTheUpgradeAndARestart() throws Exception {
        Log log = new Log("log", 3);
        log.append(List.of(keyed(1), delete(1)), 0);
        assertThat(log.compactAfter(10 * KEEP_DELETES_MS)).containsExactly(1L);
        log.apply(new Command.Upgrade(StateVersion.DELETE_HOLDS));
        assertThat(log.compactAfter(1)).containsExactly(1L);
        var image = new ByteArrayOutputStream();
        log.state.save(image);
        log.state = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()));
        log.unstored.clear();
        assertThat(log.compactAfter(KEEP_DELETES_MS - 2)).containsExactly(1L);
        assertThat(log.compactAfter(1)).isEmpty();
    }

    @Test
    void frequentCompactionsAtMostDoubleTheTimeOfADelete() throws IOException {
        Log log = new Log();
        for (int key = 0; key < 250; key++) {
            log.append(List.of(keyed(key), delete(key)), 0);
            assertThat((long) log.compactAfter(1).size())
                    .isBetween(Math.min(key, KEEP_DELETES_MS), 2 * KEEP_DELETES_MS);
        }
    }

    @Test
    void anExpiredRecordStaysOnlyIfItHasReplacedAValueThatLivesLonger() throws IOException {
        Log log = new Log();
        Record brief = keyed(1).toBuilder().setTimeToLiveMs(5).build();
        log.append(List.of(brief, brief), 0);
        assertThat(log.compactAfter(5)).isEmpty();
        log.append(List.of(keyed(1), brief), 0);
        assertThat(log.compactAfter(5)).containsExactly(3L);
        log.append(List.of(brief), 0);
        assertThat(log.compactAfter(5)).containsExactly(4L);
        assertThat(log.compactAfter(KEEP_DELETES_MS - 5)).isEmpty();
    }

    @Test
    void aPartitionKeepsItsKeysBelowAnEndThatAConsumerHasJustNoted() throws IOException {
        Log log = new Log("topic/0", 3);
        log.scheduled = true;
        log.append(List.of(keyed(1), keyed(1)), 0);
        log.now += KEEP_DELETES_MS;
        log.append(List.of(keyed(1)), 0);
        assertThat(log.compactAfter(KEEP_DELETES_MS - 1)).containsExactly(1L, 2L);
        assertThat(log.state.compactions().due(log.now)).isEmpty();
        assertThat(log.state.compactions().due(log.now + 1)).containsExactly(1L);
        log.scheduled = false;
        assertThat(log.compactAfter(0)).containsExactly(2L);
    }

    @Test
    void aLogIsReadAboutTwiceHoweverManyKeysItHas() throws IOException {
        Log log = new Log();
        var random = new Random(1);
        Map<Integer, Long> newest = new HashMap<>();
        for (int batch = 0; batch < 200; batch++) {
            List<Record> records = new ArrayList<>();
            for (int i = 0; i < 200; i++) {
                int key = random.nextInt(30_000);
                newest.put(key, 200L * batch + i);
                records.add(keyed(key));
            }
            log.append(records, 0);
        }

        assertThat(log.compact(new KeyCompaction.Bounds(100_000, 1_000, directory), 100))
                .isTrue();

        assertThat(log.entriesRead).as("in rounds, it would be read 30 times").isBetween(2 * 200, 3 * 200);
        assertThat(log.read(0, 1 << 20, null))
                .isEqualTo(newest.values().stream().sorted().toList());
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void aFileInPlaceOfTheTemporaryDirectoryOnlyMakesACompactionSlower(@TempDir Path other) throws IOException {
        Log log = new Log();
        log.append(IntStream.range(0, 100).mapToObj(i -> keyed(i % 50)).toList(), 0);
        var bounds = new KeyCompaction.Bounds(1_000, 100, Files.createFile(other.resolve("file")));
        assertThat(log.compact(bounds, 100)).isTrue();
        assertThat(log.read(0, 1 << 20, null)).isEqualTo(log.survivors());
    }

    @Test
    void aBatchWithVeryManyGapsIsSpreadOverPages() throws IOException {
        Log log = new Log();
        log.append(IntStream.range(0, 30_000).mapToObj(i -> keyed(i / 2)).toList(), 0);
        assertThat(log.compact(new KeyCompaction.Bounds(1 << 20, 100_000, directory), 100))
                .isTrue();
        assertThat(log.read(0, 1 << 20, null)).hasSize(15_000);
        assertThat(log.read(0, 1 << 20, _ -> false)).isEmpty();
    }

    @Test
    void theWalIsNoLongerNeededForSupersededBatchesAndADeleteGoesInTime() throws IOException {
        Log log = new Log();
        var bounds = new KeyCompaction.Bounds(1 << 20, 100, directory);
        log.append(List.of(keyed(1)), 0);
        log.append(List.of(keyed(1).toBuilder().clearValue().setDelete(true).build()), 0);
        assertThat(log.compact(bounds, 1)).isTrue();
        assertThat(log.state.batches().neededLsn()).isEqualTo(3);
        log.now += KEEP_DELETES_MS;
        assertThat(log.state.compactions().due(log.now - 1)).isEmpty();
        assertThat(log.state.compactions().due(log.now)).containsExactly(1L);
        assertThat(log.compact(bounds, 1)).isTrue();
        assertThat(log.state.batches().neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
    }

    @Test
    void aPartOfAnAlteredBatchNeverGetsAGoodChecksum() {
        Log log = new Log();
        log.append(List.of(keyed(1), keyed(2)), 0);
        log.commands.getLast().put(log.commands.getLast().limit() - 1, (byte) 'x');
        assertThatThrownBy(() -> log.read(1, 1_000, _ -> true)).hasMessageContaining("checksum of its writer");
    }

    @Test
    void aDeleteStaysWhileItMayHideARecordThatCannotBeParsed() throws IOException {
        Log log = new Log();
        var group = UnknownFieldSet.Field.newBuilder()
                .addGroup(UnknownFieldSet.getDefaultInstance())
                .build();
        log.append(
                List.of(
                        keyed(1),
                        keyed(1).toBuilder()
                                .setUnknownFields(UnknownFieldSet.newBuilder()
                                        .addField(9, group)
                                        .build())
                                .build()),
                0);
        log.append(List.of(keyed(1).toBuilder().clearValue().setDelete(true).build()), 0);
        log.now += KEEP_DELETES_MS;
        assertThat(log.compact(new KeyCompaction.Bounds(1 << 20, 100, directory), 1))
                .isTrue();
        assertThat(log.read(0, 1_000, null)).containsExactly(1L, 2L);
    }

    @Test
    void recordsWithinTheLagNeitherGoNorSupersedeOthers() throws IOException {
        Log log = new Log();
        var bounds = new KeyCompaction.Bounds(1 << 20, 100, directory);
        Record record = Record.newBuilder().setKey(ByteString.copyFromUtf8("k")).build();
        log.apply(new Command.Configure(0, "log", 1, false, Map.of(Setting.MIN_COMPACTION_LAG_MS, 100L)));
        log.append(List.of(record, record), 0);
        log.now += 100;
        log.append(List.of(record, record), 0);
        log.now += 99;

        log.compact(bounds, 10);
        assertThat(log.read(0, 1000, null)).containsExactly(1L, 2L, 3L);
        assertThat(log.state.compactions().due(log.now)).isEmpty();

        assertThat(log.state.compactions().due(++log.now)).containsExactly(1L);
        log.compact(bounds, 10);
        assertThat(log.read(0, 1000, null)).containsExactly(3L);
    }

    @Test
    void aDeleteOutlivesTheValueThatItHidesHoweverLongTheLagIs() throws IOException {
        Log log = new Log();
        var bounds = new KeyCompaction.Bounds(1 << 20, 100, directory);
        log.apply(new Command.Configure(0, "log", 1, false, Map.of(Setting.MIN_COMPACTION_LAG_MS, 100L)));
        log.append(
                List.of(
                        keyed(1),
                        keyed(1).toBuilder().clearValue().setDelete(true).build()),
                0);
        log.now += 100 + KEEP_DELETES_MS - 1;

        log.compact(bounds, 10);
        assertThat(log.read(0, 1000, null)).containsExactly(1L);
        assertThat(log.state.compactions().due(log.now)).isEmpty();

        log.apply(new Command.Configure(0, "log", 1, false, Map.of(Setting.KEEP_DELETES_MS, 1L)));
        assertThat(log.state.compactions().due(log.now)).containsExactly(1L);
        assertThat(log.compactAfter(0)).containsExactly(1L);
        assertThat(log.compactAfter(1)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 4})
    void aCompactionRemovesNothingMoreOnceTheLagHasBeenRaised(int version) throws IOException {
        Log log = new Log("log", version);
        log.append(List.of(keyed(1), keyed(1), keyed(2), keyed(2)), 0);
        var compaction = new KeyCompaction(
                log.pages,
                (_, _) -> Set.of(),
                command -> {
                    log.apply(command);
                    log.apply(
                            new Command.Configure(0, "log", 1, false, Map.of(Setting.MIN_COMPACTION_LAG_MS, 60_000L)));
                },
                new KeyCompaction.Bounds(1 << 20, 1, directory),
                1,
                () -> Instant.ofEpochMilli(log.now),
                log.unstored);

        // From state 4 on, the state refuses the command. Before it, the leader must notice the change.
        assertThatThrownBy(() -> compaction.run(false))
                .isInstanceOf(version < 4 ? ConcurrentModificationException.class : Refused.class)
                .hasMessageContaining("meanwhile; compact it again");
        assertThat(log.read(0, 1_000, null)).containsExactly(1L, 2L, 3L);
    }

    private static final class Refused extends RuntimeException {
        private static final long serialVersionUID = 1;

        Refused(Result.Rejected result) {
            super(result.rejection().message());
        }
    }
}
