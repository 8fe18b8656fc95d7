package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.bootstrap.RestoredMember;
import io.walnut.node.read.RecordHash;
import io.walnut.node.retention.ProducerExpiry;
import io.walnut.node.retention.RetentionScheduler;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.coordinator.CoordinatorLog;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.producer.TransactionOperations;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.node.service.read.ReadSink;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.node.task.Environment;
import io.walnut.wal.Wal;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.record.BatchWriter;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Each test begins with a log whose offset 1 is in an open transaction, between two records of another writer. */
class TransactionOperationsTest {
    private final Path directory;
    private final RaftOptions options;
    private final ProducerEpoch producer;
    private final List<Runnable> borrowed = new ArrayList<>();
    private ServedMember member;

    private static final class OffsetSink implements ReadSink {
        final List<Long> offsets = new CopyOnWriteArrayList<>();
        volatile long endOffset = -1;
        Runnable beforePage = () -> {};

        @Override
        public boolean isReady() {
            beforePage.run();
            return true;
        }

        @Override
        public boolean isCancelled() {
            return false;
        }

        @Override
        public void send(LogInfo log, RecordPage page, boolean atEnd) {
            page.runs().forEach(run -> offsets.add(run.baseOffset()));
            endOffset = log.endOffset();
        }
    }

    TransactionOperationsTest(@TempDir Path directory) throws Exception {
        this.directory = directory;
        options = ServedMember.options(directory, 1).getFirst();
        member = new ServedMember(options).awaitLeading();
        var _ = member.leader
                .submit(new Command.Upgrade(StateVersion.TRANSACTIONS))
                .join();
        member.service.logs().create(CALL, "log", Map.of(), false);
        producer = member.service.transactions().init(CALL, "t", 60_000, null);
        member.service.transactions().join(CALL, "t", producer, List.of("log"));
        member.append("log", null, 0);
        member.append("log", new NewBatch.Stamp(producer.producerId(), 0, 0, OptionalLong.empty(), true), 0);
        member.append("log", null, 0);
    }

    @AfterEach
    void stop() throws IOException {
        borrowed.forEach(Runnable::run);
        member.close();
    }

    private static ReadSpec from(long offset, boolean acceptsGaps) {
        return new ReadSpec("log", Command.ANY_LOG, offset, Consistency.LINEARIZABLE, null, null, acceptsGaps);
    }

    private List<Long> read(long offset, boolean acceptsGaps) throws ServiceException {
        var sink = new OffsetSink();
        member.service.reads().read(CALL, from(offset, acceptsGaps), 0, 0, sink);
        return sink.offsets;
    }

    private void end(boolean commit) throws ServiceException {
        member.service.transactions().end(CALL, "t", producer, commit);
    }

    @Test
    void readersStopAtTheStableOffsetUntilTheCommitEvenAfterARestart() throws Exception {
        member.raft.takeSnapshot();
        member.close();
        member = new ServedMember(options).awaitLeading();
        ReadOperations reads = member.service.reads();

        assertThat(read(0, false)).containsExactly(0L);
        assertThat(read(2, false)).isEmpty();
        assertThat(reads.fetch(CALL, member.log("log"), 0, 9, 999, borrowed::add)
                        .nextOffset())
                .isEqualTo(1);
        assertThat(reads.fetchAsStored(CALL, member.log("log"), 0, 3, 999, Duration.ZERO, borrowed::add)
                        .runs())
                .hasSize(3);
        end(true);
        assertThat(read(0, false)).containsExactly(0L, 1L, 2L);
    }

    @Test
    void aSealAndTheTailOfItsLogWaitForTheCommit() throws Exception {
        assertThatThrownBy(() -> member.service.fences().seal(CALL, "log", Command.ANY_LOG))
                .isInstanceOfSatisfying(
                        ServiceException.class,
                        e -> assertThat(e.isRetryable() && e.mayHaveBeenApplied())
                                .isTrue());
        var sink = new OffsetSink();
        var tail = new FutureTask<>(() -> {
            member.service.reads().tail(CALL, from(0, true), 0, sink);
            return sink.offsets;
        });
        Thread.startVirtualThread(tail);
        await("the tail is at the stable offset", () -> sink.endOffset == 1);

        end(true);
        assertThat(tail.get(60, TimeUnit.SECONDS)).containsExactly(0L, 1L, 2L);
        assertThat(member.service.fences().seal(CALL, "log", Command.ANY_LOG).sealed())
                .isTrue();
    }

    @Test
    void neitherACursorNorATrimPassesHiddenRecords() throws Exception {
        var toEnd = new CursorUpdate("log", "c", 3, OptionalLong.empty(), Command.NO_EPOCH);
        List<CallRunner.Work<?>> calls = List.of(
                () -> member.service.cursors().commit(CALL, Command.ANY_LOG, toEnd),
                () -> member.service.appends().appendAll(CALL, List.of(), List.of(toEnd)),
                () -> member.service.trims().trim(CALL, "log", Command.ANY_LOG, 3));
        for (var call : calls) {
            assertThatThrownBy(call::run)
                    .hasFieldOrPropertyWithValue("code", Code.OFFSET_BEYOND_END)
                    .hasFieldOrPropertyWithValue("endOffset", 1L);
        }
        end(true);
        for (var call : calls) {
            assertThat(call.run()).isNotNull();
        }
    }

    /** By the time that such a command is applied, the transaction may have appended records up to the command's offset. */
    @Test
    void anOffsetBeyondTheEndIsRefusedWithoutACommand() {
        var beyond = new CursorUpdate("log", "c", 4, OptionalLong.empty(), Command.NO_EPOCH);
        long applied = member.replica.appliedIndex();
        for (CallRunner.Work<?> call : List.<CallRunner.Work<?>>of(
                () -> member.service.cursors().commit(CALL, Command.ANY_LOG, beyond),
                () -> member.service.appends().appendAll(CALL, List.of(), List.of(beyond)),
                () -> member.service.trims().trim(CALL, "log", Command.ANY_LOG, 4))) {
            assertThatThrownBy(call::run)
                    .hasFieldOrPropertyWithValue("code", Code.OFFSET_BEYOND_END)
                    .hasMessageContaining("it ends at 3");
        }
        assertThat(member.replica.appliedIndex()).isEqualTo(applied);
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 4})
    void aConditionFailsBehindATransactionAndNamesTheReadableEnd(int version) {
        var _ = member.leader.submit(new Command.Upgrade(version)).join();
        assertThat(member.replica.stateVersion()).isEqualTo(version);
        var records = Batches.of("x");
        for (long expected : List.of(0L, 1L, 3L)) {
            var batch = new NewBatch(
                    "log",
                    records.getRecords().asReadOnlyByteBuffer(),
                    1,
                    records.getCrc32C(),
                    null,
                    OptionalLong.of(expected),
                    Command.NO_EPOCH,
                    "");
            assertThatThrownBy(member.service.appends().append(CALL, batch)::join)
                    .cause()
                    .hasFieldOrPropertyWithValue("code", Code.OFFSET_MISMATCH)
                    .hasFieldOrPropertyWithValue("endOffset", 1L);
        }
    }

    @Test
    void anAbortLeavesGapsThatNoReaderMisses() throws Exception {
        LogInfo before = member.log("log");
        end(false);

        assertThat(read(0, true)).containsExactly(0L, 2L);
        assertThatThrownBy(() -> read(0, false))
                .isInstanceOfSatisfying(
                        ServiceException.OutOfRange.class,
                        gap -> assertThat(gap.startOffset).isEqualTo(2));
        assertThat(member.service
                        .reads()
                        .fetch(CALL, before, 0, 9, 999, borrowed::add)
                        .nextOffset())
                .isEqualTo(3);
        assertThat(member.log("log").endOffset()).isEqualTo(4);
        assertThat(member.service.logs().recordCount(member.log("log"))).isEqualTo(2);
        var all = new RecordHash.Position("", 0);
        assertThat(RecordHash.of(member.raft.logs().pages(), Long.MAX_VALUE, all, all, 1 << 20, false)
                        .records())
                .isEqualTo(2);
    }

    @Test
    void theLeaderAbortsATransactionThatTimesOutWhileTheDisksAreFull() throws Exception {
        member.leader.freeSpace().groupFull("the disks are full");
        InstantSource later = InstantSource.offset(InstantSource.system(), Duration.ofMinutes(2));
        try (var _ = new RetentionScheduler(
                member.raft.logs().pages(),
                member.replica.hiddenValues(),
                () -> true,
                member.leader::submit,
                later,
                4096,
                new ProducerExpiry(Duration.ofDays(1), () -> 1L << 30),
                directory,
                1 << 30,
                Environment.system())) {
            await(
                    "the transaction has ended",
                    () -> member.replica.transactions().openIn(1).isEmpty());
        }

        assertThat(read(0, true)).containsExactly(0L, 2L);
        assertThatThrownBy(() -> end(true)).hasFieldOrPropertyWithValue("code", Code.FENCED);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void noProducerContinuesItsTransactionAfterARestore(boolean committed) throws Exception {
        if (committed) {
            end(true);
        }
        member.close();
        RaftOptions restored =
                ServedMember.options(directory.resolve("restored"), 1).getFirst();
        try (Wal old = Wal.open(options.groupDirectory().resolve("wal"), options.wal());
                var target = new RestoredMember(restored)) {
            for (long lsn = 0; lsn < old.endLsn(); lsn++) {
                target.add(old.read(lsn));
            }
            target.finish();
        }
        member = new ServedMember(restored).awaitLeading();

        assertThat(read(0, true)).isEqualTo(committed ? List.of(0L, 1L, 2L) : List.of(0L, 2L));
        TransactionOperations transactions = member.service.transactions();
        var restarted = new ProducerEpoch(producer.producerId(), 1);
        for (ProducerEpoch old : List.of(restarted, producer)) {
            assertThatThrownBy(() -> transactions.join(CALL, "t", old, List.of("log")))
                    .hasFieldOrPropertyWithValue("reason", Result.Reason.UNKNOWN_TRANSACTION);
        }
        assertThat(transactions.init(CALL, "t", 60_000, producer).producerId()).isNotEqualTo(producer.producerId());
        assertThatThrownBy(() -> end(true)).hasFieldOrPropertyWithValue("reason", Result.Reason.UNKNOWN_TRANSACTION);
    }

    @Test
    void theLastRecordsAreNeitherOpenNorAborted() throws Exception {
        LogOperations logs = member.service.logs();
        assertThat(logs.offsetOfLast(member.log("log"), 1)).isZero();

        end(false);
        assertThat(logs.offsetOfLast(member.log("log"), 1)).isEqualTo(2);
        assertThat(logs.offsetOfLast(member.log("log"), 2)).isZero();
    }

    @Test
    void aGapExtendsAReadOnlyIfTheLogIsOrWasCompacted() throws Exception {
        end(false);
        assertThat(readsALaterRecord()).isFalse();

        apply(new Command.Configure(0, "log", 1, false, Map.of(LogPolicy.Setting.COMPACT_BY_KEY, 1L)));
        assertThat(readsALaterRecord()).isTrue();

        apply(new Command.Compact(1, 0, new Compaction(OffsetRanges.NONE, 4, 1, Compaction.NEVER)));
        apply(new Command.Configure(0, "log", 1, false, Map.of(LogPolicy.Setting.COMPACT_BY_KEY, 0L)));
        assertThat(readsALaterRecord()).isTrue();
    }

    private void apply(Command command) {
        assertThat(member.leader.submit(command).join()).isInstanceOf(Result.Done.class);
    }

    private boolean readsALaterRecord() throws ServiceException {
        long later = member.log("log").endOffset();
        var sink = new OffsetSink();
        sink.beforePage = () -> member.append("log", null, 0);
        member.service.reads().read(CALL, from(0, true), 0, 0, sink);
        return sink.offsets.contains(later);
    }

    @Test
    void aCoordinatorContinuesAfterItsLogHasForgottenIt() throws Exception {
        CoordinatorLog log =
                member.service.coordinators().takeOver("_kafka/groups").join();
        var batch = new BatchWriter();
        batch.put(new byte[1], new byte[1]);
        assertThat(log.append(batch).join().firstOffset()).isZero();
        var _ = member.leader
                .submit(new Command.ForgetProducers(
                        member.leader.nowMs() + 1000, 0, List.of(log.inherited().id())))
                .join();

        assertThat(log.append(batch).join().firstOffset()).isEqualTo(1);
    }

    @Test
    void wrongRequestsChangeNothing() throws Exception {
        TransactionOperations transactions = member.service.transactions();
        List<TransactionInfo> before = transactions.list(CALL);

        assertThatThrownBy(() -> transactions.init(CALL, "t", 604_800_001, null))
                .hasMessageContaining("1 to 604800000");
        assertThatThrownBy(() -> transactions.init(CALL, "x".repeat(1025), 1, null))
                .hasMessageContaining("1 to 1024");
        assertThatThrownBy(() -> transactions.join(CALL, "t", producer, List.of("missing")))
                .hasFieldOrPropertyWithValue("code", Code.LOG_NOT_FOUND);
        assertThatThrownBy(() -> transactions.authorizeBatch(CALL, "other", producer.producerId()))
                .hasFieldOrPropertyWithValue("reason", Result.Reason.UNKNOWN_TRANSACTION);
        assertThat(transactions.list(CALL)).hasSize(1).isEqualTo(before);
    }
}
