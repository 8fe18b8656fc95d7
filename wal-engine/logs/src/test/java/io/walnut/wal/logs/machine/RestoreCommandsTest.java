package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.HistoryGaps.OfTopic;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.image.ImageReader;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.LogState;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The state of a restored log comes from a client, so no content of it may prevent a member from applying commands or loading its image. */
class RestoreCommandsTest {
    private static final LogSeries SOURCE = new LogSeries("t", 1, 2);
    private static final LogSeries WORKING = new LogSeries("w", 3, 2);
    private static final int ROUNDS = Integer.getInteger("walnut.rounds", 3_000);

    private static Result apply(LogStateMachine state, Command command) throws Exception {
        return state.apply(state.nextLsn(), command.encode());
    }

    private static AppendItem batch(long logId) {
        return new AppendItem(logId, 0, 0, 0, 4, 0, ByteBuffer.allocate(1), 0, Command.NO_EPOCH);
    }

    /** Returns a state with a topic that has a queue with locked jobs, and with a copy of its records. */
    private static LogStateMachine beforeTheLastStep() throws Exception {
        return beforeTheLastStep(StateVersion.latest());
    }

    private static LogStateMachine beforeTheLastStep(int version) throws Exception {
        var state = new LogStateMachine();
        for (Command command : List.of(
                new Command.Upgrade(version),
                new Command.CreateSeries(5, "t", 2, Map.of(Setting.COMPACT_BY_KEY, 1L), ""),
                new Command.Append(6, List.of(batch(1), new AppendItem(2, 7, 0, 0, 4, 0, ByteBuffer.allocate(1)))),
                new Command.ConfigureTopicQueue(7, SOURCE, "q", new QueueSettings(30, 4, 5, 0, ""), List.of()),
                new Command.UseQueues(8, List.of(new QueueRequest.Take(1, "q", 2, 100, 2, 30, 7))),
                new Command.CommitCursor("t/1", 2, "reader", 3),
                new Command.CreateSeries(9, "w", 2, Map.of(), ""),
                new Command.Import(9, List.of(batch(3), batch(4)), List.of(6L, 6L)))) {
            assertThat(apply(state, command)).as("%s", command).isNotInstanceOf(Result.Rejected.class);
        }
        return state;
    }

    private static Result finish(LogStateMachine state, UnaryOperator<byte[]> change) throws Exception {
        for (long source = 1; source <= 2; source++) {
            byte[] bytes = new LogExport(state).stateOf(source, Map.of(), name -> name);
            apply(state, new Command.ImportState(source + 2, 0, ByteBuffer.wrap(change.apply(bytes))));
        }
        return apply(state, new Command.FinishRestore(WORKING, "u", false));
    }

    @Test
    void aLockThatARestoreHasCopiedUsesNoAttempt() throws Exception {
        LogStateMachine state = beforeTheLastStep();
        finish(state, bytes -> bytes);

        var take = new QueueRequest.Take(3, "q", 0, 101, 2, 30, Long.MAX_VALUE);
        var result = (Result.Queues) apply(state, new Command.UseQueues(1000, List.of(take)));
        assertThat(result.outcomes().getFirst().taken())
                .extracting(JobRange::from, JobRange::to, JobRange::attempts)
                .containsExactly(tuple(0L, 2L, 1));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCopyFromAnotherClusterSharesNoRecordWithTheLogOfItsId(boolean sameCluster) throws Exception {
        LogStateMachine state = beforeTheLastStep();
        for (long source = 1; source <= 2; source++) {
            byte[] bytes = new LogExport(state, sameCluster).stateOf(source, Map.of(), name -> name);
            apply(state, new Command.ImportState(source + 2, 0, ByteBuffer.wrap(bytes)));
        }
        assertThat(apply(state, new Command.FinishRestore(WORKING, "u", false))).isInstanceOf(Result.Done.class);

        Logs logs = state.logs();
        long end = logs.describe(3).orElseThrow().endOffset();
        assertThat(end).isPositive();
        assertThat(logs.sharedEnd(
                        logs.ancestry(3).orElseThrow(), logs.ancestry(1).orElseThrow()))
                .isEqualTo(sameCluster ? end : 0);
        assertThat(logs.restored(3).endOffset()).isEqualTo(end);
    }

    @Test
    void aCopyOfAnImportedLogSharesItsRecordsEvenIfThatHasKeptItsId() throws Exception {
        LogStateMachine other = beforeTheLastStep();
        var state = new LogStateMachine();
        apply(state, new Command.Upgrade(StateVersion.latest()));
        restore(new LogExport(other, false), state, 1, "t");
        restore(new LogExport(state), state, 3, "u");

        Logs logs = state.logs();
        assertThat(logs.sharedEnd(
                        logs.ancestry(3).orElseThrow(), logs.ancestry(1).orElseThrow()))
                .isEqualTo(4);
    }

    private static void restore(LogExport backup, LogStateMachine state, long firstId, String name) throws Exception {
        apply(state, new Command.CreateSeries(9, "w", 2, Map.of(), ""));
        apply(state, new Command.Import(9, List.of(batch(firstId), batch(firstId + 1)), List.of(6L, 6L)));
        for (int number = 0; number < 2; number++) {
            byte[] bytes = backup.stateOf(1 + number, Map.of(), letters -> letters);
            apply(state, new Command.ImportState(firstId + number, 0, ByteBuffer.wrap(bytes)));
        }
        assertThat(apply(state, new Command.FinishRestore(new LogSeries("w", firstId, 2), name, false)))
                .isInstanceOf(Result.Done.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCopyIsKnownToBeUnusedOnlyIfItWasRestoredAfterTheUpgrade(boolean afterUpgrade) throws Exception {
        LogStateMachine state = beforeTheLastStep(5);
        if (!afterUpgrade) {
            finish(state, bytes -> bytes);
        }
        apply(state, new Command.Upgrade(StateVersion.latest()));
        if (afterUpgrade) {
            apply(state, new Command.UseQueues(50, List.of(new QueueRequest.Reset(1, "q", 4, OffsetRanges.NONE))));
            apply(state, new Command.Append(60, List.of(batch(1))));
            assertThat(state.backlogs().cursors(1)).extractingByKey("q").returns(50L, CursorState::movedMs);
            apply(state, new Command.Import(60, List.of(batch(3)), List.of(60L)));
            assertThat(finish(state, bytes -> bytes)).isInstanceOf(Result.Done.class);
        }
        assertThat(state.backlogs().summarize(3, "q").orElseThrow().used()).isNotEqualTo(afterUpgrade);
    }

    @Test
    void anUnusedCopyKeepsItsMovesWhenItIsRemoved() throws Exception {
        LogStateMachine state = beforeTheLastStep();
        finish(state, bytes -> bytes);
        String name = state.logs().describe(4).orElseThrow().name();
        apply(state, new Command.CommitCursor(name, 4, "reader", Command.NO_CURSOR));

        assertThat(state.backlogs().removed("reader").entries()).singleElement().satisfies(entry -> {
            assertThat(entry.isWorkInCopy()).isFalse();
            assertThat(entry.cursor().rereads()).containsExactly(new Reread(0, 9));
        });
    }

    @Test
    void aRestoredCursorCountsAsMovedBack() throws Exception {
        LogStateMachine state = beforeTheLastStep();
        finish(state, bytes -> bytes);
        assertThat(state.backlogs().rereads(4, "reader")).containsExactly(new Reread(0, 9));
    }

    @ParameterizedTest
    @CsvSource({"5, 8", "6, 4"})
    void theRestoredRecordsEndAtTheRestoreOrAtTheUpgrade(int version, long end) throws Exception {
        LogStateMachine state = beforeTheLastStep(version);
        finish(state, bytes -> bytes);
        var append = new Command.Append(10, List.of(new AppendItem(3, 0, 0, 0, 4, 0, ByteBuffer.allocate(1))));
        apply(state, append);
        assertThat(state.logs().restored(3).endOffset()).isEqualTo(end);

        apply(state, new Command.Upgrade(StateVersion.latest()));
        apply(state, append);
        assertThat(state.logs().restored(3).endOffset()).isEqualTo(end);
        assertThat(state.logs().restored(1).endOffset()).isZero();
    }

    @Test
    void anOlderStateGetsNoRedeliveries() throws Exception {
        LogStateMachine state = beforeTheLastStep();
        apply(state, new Command.CommitCursor("w/0", 3, "workers", 4));
        var offsets =
                new TreeMap<>(Map.of(3L, new OffsetRanges.Builder().add(1, 2).build()));
        apply(state, new Command.Redeliver(9, "workers", offsets, new Command.CursorMove(4, "replay", 0, 1, 0)));

        assertThatThrownBy(() -> new LogExport(state).stateOf(3, 5, false, Map.of(), name -> name))
                .hasMessageContaining("wait to be delivered again");
        LogState copy = Objects.requireNonNull(state.byId.get(3)).copy();
        copy.limitTo(5);
        assertThat(copy.rereads()).isEmpty();
        assertThat(copy.cursors().values())
                .singleElement()
                .matches(cursor -> cursor.redeliveries().size() == 0);
    }

    @Test
    void anAlteredStateIsRejectedOrLeavesAnImageThatLoads() throws Exception {
        for (int seed = 0; seed < ROUNDS; seed++) {
            var random = new Random(seed);
            LogStateMachine state = beforeTheLastStep();
            assertThatCode(() -> {
                        finish(state, bytes -> {
                            for (int left = random.nextInt(3); left > 0; left--) {
                                bytes[random.nextInt(bytes.length)] =
                                        (byte) random.nextInt(random.nextBoolean() ? 8 : 256);
                            }
                            return bytes;
                        });
                        byte[] image = LogStateMachineModelTest.save(state);
                        assertThat(LogStateMachineModelTest.save(LogStateMachine.load(new ByteArrayInputStream(image))))
                                .isEqualTo(image);
                    })
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
        }
    }

    @Test
    void anExportLeavesOutWhatAnOlderStateCannotDecode() throws Exception {
        LogStateMachine state = beforeTheLastStep();
        Objects.requireNonNull(state.byId.get(1)).setKeyMetadata(KeyMetadata.NONE.withSwitchAt(1));
        Objects.requireNonNull(state.byId.get(1)).setHistoryGaps(new HistoryGaps(1, 2, 3, true, new OfTopic(4, 5, 6)));
        var export = new LogExport(state);

        for (int version : List.of(StateVersion.WHOLE_RESTORES, StateVersion.KEY_VERSIONS)) {
            assertThat(ImageReader.decode(export.stateOf(1, version, false, Map.of(), name -> name))
                            .keyMetadata()
                            .equals(KeyMetadata.NONE))
                    .isEqualTo(version < StateVersion.KEY_VERSIONS);
            assertThat(ImageReader.decode(export.stateOf(1, version, false, Map.of(), name -> name))
                            .historyGaps())
                    .isEqualTo(
                            version < StateVersion.HISTORY_GAPS
                                    ? HistoryGaps.NONE
                                    : new HistoryGaps(1, 2, 2, true, new OfTopic(4, OfTopic.SEVERAL, 0)));
        }
    }
}
