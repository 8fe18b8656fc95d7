package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.LogTransactions;
import io.walnut.wal.logs.state.Producers;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each test begins with an open transaction that has joined the empty log "a". */
class TransactionTableTest {
    private static final ProducerEpoch FIRST = new ProducerEpoch(7, 0);
    private static final long DAY_MS = 86_400_000;

    private IndexWithFiles logs;

    TransactionTableTest() throws IOException {
        logs = begin(StateVersion.latest());
    }

    private static IndexWithFiles begin(int version) throws IOException {
        var logs = new IndexWithFiles(1_000_000, version);
        logs.apply(new Command.Create(0, "a"));
        logs.apply(init("t", null));
        logs.apply(join(5, FIRST));
        return logs;
    }

    private static Command init(String id, @Nullable ProducerEpoch expected) {
        return new Command.InitTransactions(0, id, 100, 7, expected);
    }

    private static Command join(long timeMs, ProducerEpoch producer) {
        return new Command.JoinTransaction(timeMs, "t", producer, List.of(1L));
    }

    private static Command end(boolean commit) {
        return new Command.EndTransaction(0, "t", FIRST, commit);
    }

    private static AppendItem item(long producerId, int epoch, long sequence) {
        return new AppendItem(1, producerId, epoch, sequence, 1, 0, ByteBuffer.allocate(1));
    }

    private @Nullable Reason append(AppendItem... items) {
        return logs.refusal(new Command.Append(5, List.of(items)));
    }

    private LogInfo log() {
        return logs.state.logs().describe(1).orElseThrow();
    }

    private static AppendItem conditional(long expectedOffset, long writerEpoch) {
        return new AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1), expectedOffset, writerEpoch);
    }

    private static AppendItem continuing(long producerId, long sequence) {
        return new AppendItem(
                1, producerId, 0, sequence, 1, 0, ByteBuffer.allocate(1), Command.ANY_SEQUENCE, Command.NO_EPOCH);
    }

    @ParameterizedTest
    @CsvSource({"true, true", "true, false", "false, true", "false, false"})
    void anEndThatWasSeenDuringATransactionIsNeverAccepted(boolean commit, boolean atomic) throws Exception {
        append(item(7, 0, 0).inTransaction(), item(0, 0, 0));
        List<AppendItem> items = List.of(conditional(2, Command.NO_EPOCH));
        Command stale = atomic ? new Command.AtomicAppend(5, items, List.of()) : new Command.Append(5, items);
        assertThat(logs.refusal(stale)).isEqualTo(Reason.OFFSET_MISMATCH);

        logs.apply(end(commit));
        for (int writer = 0; writer < 2; writer++) {
            logs.restart();
            assertThat(logs.refusal(stale)).isEqualTo(Reason.OFFSET_MISMATCH);
        }
        assertThat(append(conditional(3, Command.NO_EPOCH))).isNull();
    }

    @Test
    void aPinLastsUntilItsTransactionEnds() throws Exception {
        logs.apply(new Command.PinTransaction("t", new ProducerEpoch(7, 1)));
        assertThat(isPinned()).isFalse();
        logs.apply(new Command.PinTransaction("t", FIRST));
        logs.apply(join(6, FIRST));
        logs.restart();
        assertThat(isPinned()).isTrue();

        logs.apply(end(true));
        logs.apply(new Command.PinTransaction("t", FIRST));
        logs.apply(join(7, FIRST));
        assertThat(isPinned()).isFalse();
    }

    @Test
    void aPinIsVisibleAfterARewind() {
        logs.apply(join(1_000_000, FIRST));
        logs.apply(new Command.Rewind(10));
        logs.apply(new Command.PinTransaction("t", FIRST));

        assertThat(isPinned()).isTrue();
    }

    private boolean isPinned() {
        return logs.state.transactions().find("t").orElseThrow().pinned();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aFirstWriterEpochAbortsTheOpenTransaction(boolean byAppend) {
        append(item(7, 0, 0).inTransaction());
        logs.apply(
                byAppend
                        ? new Command.Append(5, List.of(conditional(Command.ANY_OFFSET, 1)))
                        : new Command.Fence("a", 1, 1));

        assertThat(logs.state.transactions().stableOffset(1)).hasValue(log().endOffset());
        assertThat(logs.refusal(end(true))).isEqualTo(Reason.FENCED);
        assertThat(logs.state.batches().locate(1, 0, 9)).hasSize(byAppend ? 1 : 0);
    }

    @Test
    void aWriterCanRelyOnTheEndAfterItsFence() {
        append(item(7, 0, 0).inTransaction());
        logs.apply(end(true));
        logs.apply(new Command.Fence("a", 1, 1));

        assertThat(append(conditional(log().endOffset(), 1))).isNull();
    }

    @Test
    void version3KeepsItsResults() throws Exception {
        logs = begin(3);
        append(item(7, 0, 0).inTransaction());
        assertThat(append(continuing(8, 5))).isEqualTo(Reason.OUT_OF_SEQUENCE);
        assertThat(append(conditional(1, 1))).isNull();
        assertThat(logs.refusal(end(true))).isNull();
        assertThat(append(conditional(2, 1))).isNull();

        logs.apply(join(5, FIRST));
        logs.state.transactions().expiry(105, DAY_MS, 10).forEach(logs::apply);
        assertThat(logs.refusal(end(false))).isEqualTo(Reason.FENCED);
        assertThat(logs.refusal(init("t", FIRST))).isEqualTo(Reason.FENCED);
    }

    @Test
    void aProducerContinuesInTheNextEpochAfterATimeout() {
        logs.state.transactions().expiry(105, DAY_MS, 10).forEach(logs::apply);

        assertThat(logs.refusal(end(true))).isEqualTo(Reason.FENCED);
        assertThat(logs.refusal(end(false))).isNull();
        assertThat(logs.refusal(join(106, FIRST))).isEqualTo(Reason.FENCED);
        assertThat(logs.apply(init("t", FIRST))).isEqualTo(new Result.Initialized(new ProducerEpoch(7, 1)));
    }

    @Test
    void theProducerOfAFinishedTransactionIsSmallExpiresAndCanContinue() {
        append(item(7, 0, 0).inTransaction());
        HeapUsage.Amount small = logs.state.heapUsage().producers();
        IntStream.range(1, 40).forEach(i -> append(item(7, 0, i).inTransaction()));
        logs.apply(end(true));
        assertThat(logs.state.heapUsage().producers()).isEqualTo(small);

        var idle = new IdleProducers(DAY_MS);
        idle.search(logs.state, 2 * DAY_MS).steps().forEach(step -> logs.apply(idle.command(2 * DAY_MS, step)));
        assertThat(logs.state.producers().position(1, 7)).isEmpty();

        logs.apply(join(2 * DAY_MS, FIRST));
        assertThat(append(item(7, 0, 40).inTransaction())).isEqualTo(Reason.OUT_OF_SEQUENCE);
        assertThat(append(continuing(7, 40).inTransaction(), continuing(7, 40).inTransaction()))
                .isNull();
        assertThat(append(continuing(7, 42).inTransaction())).isEqualTo(Reason.OUT_OF_SEQUENCE);
        assertThat(log().endOffset()).isEqualTo(41);
    }

    @Test
    void aRepeatedRequestForTheNextEpochSucceedsUntilThatIsUsed() throws Exception {
        var second = new ProducerEpoch(7, 1);
        assertThat(logs.apply(init("t", FIRST))).isEqualTo(new Result.Initialized(second));
        logs.restart();
        assertThat(logs.apply(init("t", FIRST))).isEqualTo(new Result.Initialized(second));
        logs.apply(join(5, second));
        assertThat(logs.refusal(init("t", FIRST))).isEqualTo(Reason.FENCED);
        assertThat(logs.state.transactions().openIn(1)).hasSize(1);

        logs.apply(init("t", null));
        assertThat(logs.refusal(init("t", FIRST))).isEqualTo(Reason.FENCED);
        assertThat(logs.refusal(init("t", second))).isEqualTo(Reason.FENCED);
    }

    @Test
    void anIdGetsAnUnusedProducerIdAfterItsLastEpoch() {
        assertThat(logs.apply(init("other", null))).isEqualTo(new Result.Initialized(new ProducerEpoch(8, 0)));
        for (int epoch = 0; epoch < ProducerEpoch.MAX_EPOCH; epoch++) {
            logs.apply(init("t", null));
        }
        var last = new ProducerEpoch(7, ProducerEpoch.MAX_EPOCH);

        assertThat(logs.apply(init("t", last))).isEqualTo(new Result.Initialized(new ProducerEpoch(9, 0)));
        assertThat(logs.refusal(join(5, last))).isEqualTo(Reason.UNKNOWN_TRANSACTION);
        assertThat(append(item(7, last.epoch(), 0).inTransaction())).isEqualTo(Reason.UNKNOWN_TRANSACTION);
    }

    @Test
    void aLateTimeoutSparesTheNextTransaction() {
        assertThat(logs.state.transactions().expiry(104, DAY_MS, 10)).isEmpty();
        Command timeout = logs.state.transactions().expiry(105, DAY_MS, 10).getFirst();
        logs.apply(end(true));
        logs.apply(join(106, FIRST));
        logs.apply(timeout);

        assertThat(append(item(7, 0, 0).inTransaction())).isNull();
    }

    @Test
    void aTransactionThatBeganWhileTheClockWasAheadStillTimesOut() {
        logs.apply(end(true));
        logs.apply(join(DAY_MS, FIRST));
        logs.apply(new Command.Rewind(1000));

        assertThat(logs.state.transactions().find("t").orElseThrow().sinceMs()).isEqualTo(1000);
        assertThat(logs.state.transactions().expiry(1099, DAY_MS, 10)).isEmpty();
        logs.state.transactions().expiry(1100, DAY_MS, 10).forEach(logs::apply);
        assertThat(logs.refusal(end(true))).isEqualTo(Reason.FENCED);
    }

    @Test
    void aProducerCannotAppendOutsideItsOpenTransaction() {
        assertThat(append(item(7, 0, 0))).isEqualTo(Reason.TRANSACTION_STATE);
    }

    @Test
    void retentionAndCompactionStopAtTheStableOffset() {
        logs.apply(new Command.Configure(0, "a", 1, false, Map.of(Setting.MAX_AGE_MS, 1L, Setting.COMPACT_BY_KEY, 1L)));
        append(item(0, 0, 0), item(7, 0, 0).inTransaction(), item(0, 0, 0));

        logs.state.retention().expiry(50, 10).forEach(logs::apply);
        assertThat(log().startOffset()).isEqualTo(1);
        assertThat(logs.state.retention().expiry(50, 10)).isEmpty();
        assertThat(logs.state.compactions().compactableEnd(1, 50)).isEqualTo(1);
        assertThat(logs.state.compactions().due(50)).isEmpty();

        logs.apply(end(true));
        assertThat(logs.state.compactions().due(50)).containsExactly(1L);
        logs.state.retention().expiry(50, 10).forEach(logs::apply);
        assertThat(log().startOffset()).isEqualTo(3);
    }

    @ParameterizedTest
    @CsvSource({"MAX_BYTES, 4, 1", "MAX_BYTES, 1, 2", "MAX_RECORDS, 2, 1"})
    void openAndAbortedRecordsDoNotCountTowardsALimit(Setting setting, long limit, long start) throws Exception {
        logs.apply(new Command.Configure(0, "a", 1, false, Map.of(setting, limit)));
        var twoBytes = new AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(2));
        append(twoBytes, twoBytes, twoBytes);
        IntStream.range(0, 10).forEach(i -> append(item(7, 0, i).inTransaction()));

        logs.state.retention().expiry(50, 10).forEach(logs::apply);
        assertThat(log().startOffset()).isEqualTo(start);

        logs.apply(end(false));
        logs.restart();
        assertThat(logs.state.retention().expiry(50, 10)).isEmpty();

        append(twoBytes);
        logs.state.retention().expiry(50, 10).forEach(logs::apply);
        assertThat(log().startOffset()).isEqualTo(start + 1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aBatchIsNoDuplicateOfOneInAnEarlierTransaction(boolean commit) {
        append(item(7, 0, 0).inTransaction());
        logs.apply(end(commit));
        logs.apply(join(5, FIRST));

        assertThat(append(item(7, 0, 0).inTransaction())).isEqualTo(Reason.OUT_OF_SEQUENCE);
        assertThat(append(item(7, 0, 1).inTransaction())).isNull();
        assertThat(append(item(7, 0, 1).inTransaction())).isNull();
        assertThat(append(item(7, 0, 0).inTransaction())).isEqualTo(Reason.OUT_OF_SEQUENCE);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void version3KeepsAnIdleProducerUntilItsIdExpiresOrBeginsAnotherEpoch(boolean expires) throws Exception {
        logs = begin(3);
        var idle = new IdleProducers(DAY_MS);
        append(item(7, 0, 0).inTransaction());
        logs.apply(end(true));

        logs.apply(idle.command(2 * DAY_MS, List.of(1L)));
        assertThat(idle.search(logs.state, 2 * DAY_MS).steps()).isEmpty();
        logs.apply(join(2 * DAY_MS, FIRST));
        assertThat(append(item(7, 0, 1).inTransaction())).isNull();
        logs.apply(end(true));

        logs.apply(expires ? new Command.ExpireTransactions(4 * DAY_MS, DAY_MS, List.of(7L)) : init("t", null));
        idle.search(logs.state, 4 * DAY_MS).steps().forEach(step -> logs.apply(idle.command(4 * DAY_MS, step)));
        assertThat(logs.state.producers().position(1, 7)).isEmpty();
    }

    @Test
    void listenersLearnOfAnAbortAndItsBatches() {
        append(item(7, 0, 0).inTransaction());
        List<String> events = new ArrayList<>();
        logs.state.addListener(new LogStateMachine.Listener() {
            @Override
            public void changed(long logId) {
                events.add("changed " + logId);
            }

            @Override
            public void removed(long lsn, int bytes) {
                events.add("removed " + lsn);
            }
        });
        logs.apply(end(false));

        assertThat(events).containsExactly("removed 4", "changed 1");
        assertThat(logs.state.batches().neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
    }

    @Test
    void forgettingProducersCannotDuplicateABatchOfAnOpenTransaction() {
        AppendItem first = item(7, 0, 0).inTransaction();
        append(first);
        logs.apply(new Command.ForgetProducers(50, 1, List.of(1L)));
        assertThat(append(first)).isNull();
        assertThat(log().endOffset()).isEqualTo(1);

        append(IntStream.range(0, Producers.MAX)
                .mapToObj(i -> item(100L + i, 0, 0))
                .toArray(AppendItem[]::new));
        assertThat(append(first)).isEqualTo(Reason.OUT_OF_SEQUENCE);
    }

    @Test
    void abortsTakeLittleHeapAndAtItsLimitStopOnlyTheirOwnLog() throws Exception {
        logs.apply(new Command.Create(0, "b"));
        for (int i = 0; i < 1000; i++) {
            logs.apply(join(5, FIRST));
            append(item(0, 0, 0), item(7, 0, i).inTransaction());
            logs.apply(end(false));
        }
        logs.restart();
        assertThat(logs.state.heapUsage().compactedRanges().bytes()).isLessThan(4000);

        var full = new HeapLimit(logs.state.heapUsage().bytes());
        assertThat(full.refuses(logs.state, join(5, FIRST))).contains(HeapUsage.Kind.COMPACTED_RANGES);
        assertThat(full.refuses(logs.state, new Command.JoinTransaction(5, "t", FIRST, List.of(2L))))
                .isEmpty();
        logs.apply(new Command.Trim("a", 1, 1000));
        assertThat(full.refuses(logs.state, join(5, FIRST))).isEmpty();
    }

    @Test
    void aFullHeapRefusesNewWorkButLetsTransactionsEnd() {
        var full = new HeapLimit(1);

        assertThat(full.refuses(logs.state, init("new", null))).contains(HeapUsage.Kind.TRANSACTIONS);
        assertThat(full.refuses(logs.state, join(5, FIRST))).contains(HeapUsage.Kind.TRANSACTIONS);
        assertThat(full.refuses(logs.state, init("t", null))).isEmpty();
        assertThat(full.refuses(logs.state, end(false))).isEmpty();
    }

    @Test
    @Tag("full")
    void aFullTableRefusesNewIdsUntilSomeAreEvicted() {
        for (int i = 1; i < TransactionTable.MAX_IDS; i++) {
            logs.apply(new Command.InitTransactions(0, "id-" + i, 100, 100L + i, null));
        }
        assertThat(logs.refusal(init("new", null))).isEqualTo(Reason.TRANSACTION_LIMIT);
        assertThat(logs.refusal(init("t", null))).isNull();

        assertThat(logs.state.transactions().expiry(DAY_MS, 7 * DAY_MS, 4096)).isEmpty();
        new TransactionalIdShares(logs.state.transactions().all())
                .eviction(90_000, DAY_MS, 4096)
                .forEach(logs::apply);
        assertThat(logs.refusal(init("new", null))).isNull();
    }

    @Test
    @Tag("full")
    void aTransactionWithTooManyRangesCanStillEnd() {
        for (int i = 0; i < LogTransactions.MAX_RANGES; i++) {
            append(item(7, 0, i).inTransaction(), item(0, 0, 0));
        }
        assertThat(append(item(7, 0, LogTransactions.MAX_RANGES).inTransaction()))
                .isEqualTo(Reason.TRANSACTION_LIMIT);

        logs.apply(end(false));
        assertThat(logs.state.batches().inHeap()).isEqualTo(LogTransactions.MAX_RANGES);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void anEndThatBeginsAnEpochCanBeRepeatedButSparesTheNextTransaction(boolean commit) throws Exception {
        var next = new ProducerEpoch(7, 1);
        Command end = new Command.EndTransaction(5, "t", FIRST, commit, 8);
        append(item(7, 0, 0).inTransaction());
        assertThat(logs.apply(end)).isEqualTo(new Result.Initialized(next));
        logs.restart();
        assertThat(logs.apply(end)).isEqualTo(new Result.Initialized(next));
        assertThat(logs.refusal(new Command.EndTransaction(5, "t", FIRST, !commit, 8)))
                .isEqualTo(Reason.TRANSACTION_STATE);

        logs.apply(join(5, next));
        assertThat(append(item(7, 1, 0).inTransaction())).isNull();
        assertThat(logs.refusal(end)).isEqualTo(Reason.FENCED);
        assertThat(logs.refusal(join(5, FIRST))).isEqualTo(Reason.FENCED);
        assertThat(append(item(7, 0, 1).inTransaction())).isEqualTo(Reason.FENCED);
        assertThat(logs.state.transactions().find("t").orElseThrow().status()).isEqualTo(TransactionInfo.Status.OPEN);
    }

    @Test
    void theEndOfTheLastEpochGivesANewProducerId() {
        ProducerEpoch producer = FIRST;
        ProducerEpoch last = producer;
        while (producer.producerId() == FIRST.producerId()) {
            last = producer;
            producer = ((Result.Initialized) logs.apply(new Command.EndTransaction(5, "t", last, false, 8))).producer();
        }
        assertThat(last.epoch()).isEqualTo(ProducerEpoch.MAX_EPOCH);
        assertThat(producer).isEqualTo(new ProducerEpoch(8, 0));
        assertThat(logs.apply(new Command.EndTransaction(5, "t", last, false, 9)))
                .isEqualTo(new Result.Initialized(producer));
        assertThat(logs.refusal(new Command.EndTransaction(5, "t", producer, true, 9)))
                .isEqualTo(Reason.TRANSACTION_STATE);
    }

    @Test
    void theImageHasTheBytesOfTheFormat() throws Exception {
        append(item(7, 0, 0).inTransaction().withRecordTimes(new RecordTimes(3, false)));
        logs.apply(new Command.ConfigureSeries(new LogSeries("a", 1, 0), Map.of(), "x"));
        logs.apply(new Command.ChangeAccess(new TreeMap<>(Map.of("k", "v"))));
        byte[] image = LogStateMachineModelTest.save(logs.state);

        String producer = "0000000000000007" + "00000000";
        assertThat(HexFormat.of().formatHex(image, 0, image.length - 4))
                .endsWith(
                        "010001610005000130" // the log, up to its flags
                                + "0104020001050103" // its batch
                                + "02" + producer + "010000010001000500" // its producers
                                + "0000000178" // compaction lag, idempotency window and attributes
                                + "01" + producer + "010001" // its open transactions
                                + "01000174" + producer + "006401050101" // the transactional ids
                                + "000000" + "00" + "00" // the packs, the dropped pages and the keys
                                + "01" + "00016b" + "000176" // the access table
                                + "00" // the marks of backups
                                + "00" // the former names
                                + "0000000000"); // the removed cursors
    }
}
