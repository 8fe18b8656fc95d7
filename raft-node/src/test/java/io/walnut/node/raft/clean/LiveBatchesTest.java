package io.walnut.node.raft.clean;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.pack.PackWriter;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.read.PageReader;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.ReducedEntry;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Reduces random entries again and again, and compares what readers get with the whole entries. */
class LiveBatchesTest {
    private static final int LOGS = 3;

    private final LogStateMachine state = new LogStateMachine();
    private final List<WalRecord> whole = new ArrayList<>();
    private final NavigableMap<Long, WalRecord> cleaned = new TreeMap<>();
    private int records;

    @BeforeEach
    void createLogs() {
        apply(new Command.Upgrade(StateVersion.REDUCED_ENTRIES));
        for (int log = 1; log <= LOGS; log++) {
            apply(new Command.Configure(0, "log" + log, 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L)));
        }
    }

    static LongStream seeds() {
        return LongStream.range(0, 30);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void readersGetTheSameRecordsAndNoOtherIsStored(long seed) throws Exception {
        var random = new Random(seed);
        for (int round = 0; round < 8; round++) {
            for (int entry = 0; entry < 3; entry++) {
                apply(new Command.Append(
                        0,
                        random.ints(random.nextInt(1, 5), 1, LOGS + 1)
                                .mapToObj(log -> batch(log, random.nextInt(1, 12), random.nextInt(3)))
                                .toList()));
            }
            removeSome(random);
            clean(random.nextInt(4 * LiveBatches.WINDOW));
            long live = 0;
            for (long log : state.logs().ids()) {
                LogInfo info = state.logs().describe(log).orElseThrow();
                for (long from = info.startOffset(); from < info.endOffset(); from += random.nextInt(1, 9)) {
                    assertThat(read(state, cleaned::get, log, from))
                            .isEqualTo(read(state, lsn -> whole.get((int) lsn), log, from));
                }
                live += read(state, cleaned::get, log, info.startOffset()).size();
            }
            assertThat(storedRecords()).isEqualTo(live);
        }
    }

    @Test
    void anOlderStateGetsAnErrorInPlaceOfAnErasedRecord() throws Exception {
        apply(new Command.Append(0, List.of(batch(1, 3, 0), batch(2, 1, 0))));
        var older = new LogStateMachine();
        whole.forEach(entry -> older.apply(entry.lsn(), command(entry)));
        apply(new Command.Trim("log1", 1, 1));
        apply(new Command.Delete("log2", 2));
        clean(0);

        assertThatThrownBy(() -> read(older, cleaned::get, 1, 0)).hasMessageContaining("offset 0 was erased");
        assertThatThrownBy(() -> read(older, cleaned::get, 2, 0)).hasMessageContaining("holds no batch 1");
        assertThat(read(older, cleaned::get, 1, 1)).containsOnlyKeys(1L, 2L);
    }

    @Test
    void recordsThatDieAfterTheIndexWasReadStay() throws Exception {
        apply(new Command.Append(0, List.of(batch(1, 3, 0))));
        WalRecord entry = whole.getLast();
        var live = new LiveBatches(state, List.of(new LsnRange(0, whole.size())), 1);
        apply(new Command.Delete("log1", 1));

        assertThat(live.reduce(entry, entry.lsn())).isSameAs(entry);
    }

    @Test
    void aReducedEntryHasTheDocumentedBytesAndStopsAStateMachine() throws Exception {
        apply(new Command.Append(0, List.of(batch(2, 1, 0), batch(1, 2, 0))));
        apply(new Command.Delete("log2", 2));
        apply(new Command.Trim("log1", 1, 1));
        clean(0);

        ByteBuffer reduced = Objects.requireNonNull(cleaned.get(4L)).payload();
        byte[] record = HexFormat.of().parseHex("0a0a1208" + "7265636f72642033");
        assertThat(HexFormat.of()
                        .formatHex(ByteString.copyFrom(reduced.duplicate()).toByteArray()))
                .isEqualTo("7f0402" + "01010211%08x".formatted(PackWriter.crc32c(ByteBuffer.wrap(record)))
                        + "004d010001" + HexFormat.of().formatHex(record));
        assertThatThrownBy(() -> state.apply(7, reduced)).isInstanceOf(UnsupportedCommandException.class);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void alteredBytesGiveAnErrorOfInputOrTheRightValues(long seed) throws Exception {
        apply(new Command.Append(0, List.of(batch(2, 1, 0), batch(1, 20, (int) seed % 3))));
        apply(new Command.Trim("log1", 1, 3));
        clean(0);
        Collection<String> values = read(state, cleaned::get, 1, 3).values();
        var random = new Random(seed);
        int errors = 0;
        for (int i = 0; i < 50; i++) {
            byte[] bytes = ByteString.copyFrom(
                            Objects.requireNonNull(cleaned.get(4L)).payload().duplicate())
                    .toByteArray();
            bytes[random.nextInt(1, bytes.length)] = (byte) random.nextInt();
            var altered = new WalRecord(4, 0, ByteBuffer.wrap(bytes, 0, bytes.length - random.nextInt(2)));
            try {
                assertThat(read(state, _ -> altered, 1, 3).values()).isSubsetOf(values);
            } catch (IOException e) {
                errors++;
            }
        }
        assertThat(errors).isPositive();
    }

    @Test
    void aBatchThatCannotBeDecodedStaysWholeAndIsCounted() throws Exception {
        appendTwoAndTrimOne("0a024b4c" + "0a03120162"); // the first has a Protobuf group
        var live = new LiveBatches(state, List.of(new LsnRange(0, whole.size())), 1);

        assertThat(live.reduce(whole.get(4), 5)).isSameAs(whole.get(4));
        assertThat(live.undecodable()).isOne();
    }

    private void appendTwoAndTrimOne(String hex) {
        ByteBuffer bytes = ByteBuffer.wrap(HexFormat.of().parseHex(hex));
        apply(new Command.Append(0, List.of(ReducedEntry.batch(1, 2, PackWriter.crc32c(bytes), bytes))));
        apply(new Command.Trim("log1", 1, 1));
    }

    private void apply(Command command) {
        long lsn = whole.size();
        LogEntryProto.Builder entry = LogEntryProto.newBuilder().setTerm(1).setIndex(lsn);
        entry.getStateMachineLogEntryBuilder().setLogData(ByteString.copyFrom(command.encode()));
        whole.add(new WalRecord(
                lsn, EntryTag.of(entry.build()), ByteBuffer.wrap(entry.build().toByteArray())));
        cleaned.put(lsn, whole.getLast());
        assertThat(state.apply(lsn, command.encode())).isNotInstanceOf(Result.Rejected.class);
    }

    private Command.AppendItem batch(long log, int count, int codec) {
        var batch = new BatchWriter();
        while (batch.count() < count) {
            batch.put(("record " + ++records).getBytes(ISO_8859_1));
        }
        return ReducedEntry.batch(
                log, count, PackWriter.crc32c(batch.bytes()), BatchCompression.compress(batch.bytes(), codec));
    }

    private void removeSome(Random random) {
        for (long id : state.logs().ids()) {
            LogInfo log = state.logs().describe(id).orElseThrow();
            var removed = new OffsetRanges.Builder();
            LongStream.range(0, log.endOffset())
                    .filter(_ -> random.nextInt(4) == 0)
                    .forEach(at -> removed.add(at, at + 1));
            apply(
                    random.nextInt(3) == 0
                            ? new Command.Trim(log.name(), id, random.nextLong(log.endOffset() + 1))
                            : new Command.Compact(id, 0, new Compaction(removed.build(), 0, 0, Compaction.NEVER)));
        }
    }

    private void clean(long expectedBatches) throws Exception {
        var live = new LiveBatches(state, List.of(new LsnRange(0, 2), new LsnRange(2, whole.size())), expectedBatches);
        for (WalRecord entry : List.copyOf(cleaned.values())) {
            WalRecord kept = live.reduce(entry, whole.size() - 1);
            cleaned.compute(entry.lsn(), (_, _) -> kept);
        }
        assertThat(live.counts().getLast().records).isEqualTo(storedRecords());
    }

    private long storedRecords() throws Exception {
        long count = 0;
        for (WalRecord entry : cleaned.values()) {
            for (Command.AppendItem item : BatchReader.items(command(entry), entry.lsn())) {
                for (var view = new BatchView()
                                .over(BatchCompression.expand(item.bytes(), 0).records());
                        view.next(); ) {
                    count++;
                }
            }
        }
        return count;
    }

    private static ByteBuffer command(WalRecord entry) {
        return EntryBytes.command(entry.payload()).orElseThrow();
    }

    private static Map<Long, String> read(LogStateMachine state, LongFunction<WalRecord> entries, long log, long from)
            throws Exception {
        var pages = new PageReader(() -> state, lsn -> command(entries.apply(lsn)));
        NavigableMap<Long, String> found = new TreeMap<>();
        long end = state.logs().describe(log).orElseThrow().endOffset();
        for (long next = from; next < end; ) {
            RecordPage page = pages.read(log, new PageReader.Query(next, end, 7, 1 << 20, null))
                    .orElseThrow();
            for (RecordPage.Run run : page.runs()) {
                if (PackWriter.crc32c(run.bytes()) != run.crc32c()) {
                    throw new IOException("a client would find a wrong checksum");
                }
                var view = new BatchView().over(run.bytes());
                for (long offset = run.baseOffset(); view.next(); offset++) {
                    found.put(offset, ISO_8859_1.decode(view.value()).toString());
                }
                assertThat(found.lastKey()).isEqualTo(run.baseOffset() + run.count() - 1);
            }
            assertThat(page.nextOffset()).isGreaterThan(next);
            next = page.nextOffset();
        }
        return found.tailMap(from);
    }
}
