package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.HeapUsage.Kind;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.Command.CursorMove;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.ProducerState;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class HeapLimitTest {
    private static final long LOG = 1;
    private static final long BUSY = 7;
    private static final long RARE = 8;
    private static final long UNKNOWN = 9;

    private final LogStateMachine state = new LogStateMachine();
    private long lsn;

    /** Each kind takes more than a twentieth of the state. */
    @BeforeEach
    void fill() {
        apply(new Command.Upgrade(StateVersion.SETTINGS));
        apply(new Command.Configure(1, "a", 0, true, Map.of(Setting.COMPACT_BY_KEY, 1L)));
        apply(new Command.Create(1, "plain"));
        for (int i = 0; i < ProducerState.WINDOW; i++) {
            apply(append(BUSY, 10L * i));
            apply(compact(4L * i, 4L * i + 1));
        }
        apply(append(RARE, 0));
        apply(move("one", 0));
        apply(move("two", 0));
    }

    @Test
    void belowTheLimitEverythingIsAccepted() {
        HeapLimit limit = new HeapLimit(used() + 1);
        additions()
                .keySet()
                .forEach(command -> assertThat(limit.refuses(state, command)).isEmpty());
        assertThat(limit.isNearlyReached(state.heapUsage())).isTrue();
        assertThat(new HeapLimit(used() * 13 / 10).isNearlyReached(state.heapUsage()))
                .isFalse();
    }

    @Test
    void growingASeriesCostsAsMuchAsItsNewLogs() {
        long two = HeapLimit.seriesBytes(state, new Command.GrowSeries(1, new LogSeries("s", 9, 1), 3));
        assertThat(two)
                .isPositive()
                .isEqualTo(HeapLimit.seriesBytes(state, new Command.GrowSeries(1, new LogSeries("s", 9, 7), 9)));
    }

    @Test
    void atTheLimitNewItemsAreRefusedAndExistingOnesWork() {
        HeapLimit limit = new HeapLimit(used());
        additions()
                .forEach((command, kind) -> assertThat(limit.refuses(state, command))
                        .as("%s", command)
                        .contains(kind));
        growth().keySet()
                .forEach(command -> assertThat(limit.refuses(state, command))
                        .as("%s", command)
                        .isEmpty());
    }

    @Test
    void aFifthAboveTheLimitNothingMayGrow() {
        HeapLimit limit = new HeapLimit(used() * 5 / 6);
        growth().forEach((command, kind) ->
                assertThat(limit.refuses(state, command)).as("%s", command).contains(kind));
        apply(new Command.Upgrade(StateVersion.latest()));
        assertThat(limit.refuses(state, append(BUSY, 320))).isEmpty();
        assertThat(limit.refuses(state, append(0, 0))).isEmpty();
    }

    @Test
    void whatFreesMemoryOrChangesNoSizeIsAlwaysAccepted() {
        for (Command command : List.of(
                new Command.Delete("a", LOG),
                new Command.Trim("a", LOG, 5),
                new Command.Create(1, "a"),
                new Command.Configure(1, "a", LOG, false, Map.of(Setting.MAX_AGE_MS, 5L)),
                new Command.Expire(1, List.of(LOG)),
                new Command.ForgetProducers(1, 1, List.of(LOG)),
                new Command.OpenProducer(LOG, UNKNOWN, 0, true),
                new Command.ResolveProducer(LOG, RARE, 1, 0),
                new Command.Upgrade(StateVersion.latest()),
                move("one", 5),
                move("one", Command.NO_CURSOR),
                compact(1, 4))) {
            assertThat(new HeapLimit(1).refuses(state, command))
                    .as("%s", command)
                    .isEmpty();
        }
    }

    @Test
    void aHeapFullOfLogsStillAcceptsNewProducersAndCursors() {
        for (int i = 0; i < 1_000; i++) {
            apply(new Command.Create(1, "log-" + i));
        }
        HeapLimit limit = new HeapLimit(used());
        additions()
                .forEach((command, kind) -> assertThat(limit.refuses(state, command))
                        .isEqualTo(Optional.of(kind).filter(Kind.LOGS::equals)));
    }

    private static Map<Command, Kind> additions() {
        return Map.of(
                new Command.Create(1, "b"),
                Kind.LOGS,
                new Command.Configure(1, "b", 0, true, Map.of()),
                Kind.LOGS,
                move("three", 0),
                Kind.CURSORS,
                new Command.CommitCursor("a", LOG, "three", 0),
                Kind.CURSORS,
                new Command.Lease(1, LOG, "three", "me", 5, 0),
                Kind.CURSORS,
                append(UNKNOWN, 0),
                Kind.PRODUCERS,
                new Command.AtomicAppend(1, append(UNKNOWN, 0).items(), List.of()),
                Kind.PRODUCERS,
                new Command.OpenProducer(LOG, UNKNOWN, 0, false),
                Kind.PRODUCERS,
                compact(200, 201),
                Kind.COMPACTED_RANGES);
    }

    private static Map<Command, Kind> growth() {
        return Map.of(
                append(RARE, 10),
                Kind.PRODUCERS,
                append(BUSY, 320),
                Kind.BATCHES,
                new Command.ResolveProducer(LOG, UNKNOWN, 1, 0),
                Kind.PRODUCERS,
                new Command.Lease(1, LOG, "one", "me", 5, 0),
                Kind.CURSORS,
                new Command.Fence("plain", 0, 1),
                Kind.LOGS);
    }

    private static Command.Append append(long producer, long sequence) {
        return new Command.Append(
                1, List.of(new AppendItem(LOG, producer, 1, sequence, 10, 0, ByteBuffer.allocate(1))));
    }

    private static Command move(String cursor, long offset) {
        return new Command.AtomicAppend(
                1, List.of(), List.of(new CursorMove(LOG, cursor, Command.ANY_OFFSET, offset, 0)));
    }

    private static Command compact(long from, long to) {
        return new Command.Compact(
                LOG, 0, new Compaction(new OffsetRanges.Builder().add(from, to).build(), 0, 1, Compaction.NEVER));
    }

    private long used() {
        return state.heapUsage().bytes();
    }

    private void apply(Command command) {
        assertThat(state.apply(lsn++, command.encode())).isNotInstanceOf(Result.Rejected.class);
    }
}
