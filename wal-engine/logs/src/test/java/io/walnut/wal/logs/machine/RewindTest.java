package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RewindTest {
    private static final long NOW = 1_800_000_000_000L;
    private static final long HOUR = 3_600_000;
    private static final long YEAR = 365 * 24 * HOUR;
    private static final long LOG = 1;

    private LogStateMachine state = new LogStateMachine();
    private long lsn;

    @BeforeEach
    void createLog() {
        apply(new Command.Upgrade(3));
        apply(new Command.Create(NOW - HOUR, "log", new LogSettings(HOUR, 0, 0, 0)));
    }

    @Test
    void recordsFromTheFutureCountAsAppendedAtTheRewind() {
        append(NOW - 10);
        append(NOW + YEAR);
        assertThat(append(NOW)).isEqualTo(NOW + YEAR);
        assertThat(state.needsRewind(NOW)).isTrue();

        apply(new Command.Rewind(NOW + 5));

        assertThat(state.needsRewind(NOW + 5)).isFalse();
        assertThat(append(NOW + 20)).isEqualTo(NOW + 20);
        assertThat(times()).containsExactly(NOW - 10, NOW + 5, NOW + 5, NOW + 20);
        assertThat(info().lastAppendMs()).isEqualTo(NOW + 20);
        assertThat(state.logs().list("", "", 1)).containsExactly(info());
        assertThat(state.logs().details("log").orElseThrow().info()).isEqualTo(info());
        assertThat(state.batches().offsetAt(LOG, NOW + 5)).hasValue(1L);
        assertThat(state.batches().offsetAt(LOG, NOW + 6)).hasValue(3L);
        assertThat(expire(NOW + 5 + HOUR)).isEqualTo(1);
        assertThat(expire(NOW + 6 + HOUR)).isEqualTo(3);
    }

    @Test
    void theUpgradeAndASeekAfterARewindAreNoOlderThanTheRecordsBeforeThem() {
        append(NOW + YEAR);
        apply(new Command.CommitCursor("log", LOG, "group", 1));
        apply(new Command.Rewind(NOW));
        append(NOW + 10);
        apply(new Command.Upgrade(6));
        assertThat(state.backlogs().rereads(LOG, "group")).containsExactly(new Reread(0, NOW + 10, true));

        append(NOW + 20);
        apply(new Command.CommitCursor("log", LOG, "group", 0));
        assertThat(state.backlogs().rereads(LOG, "group"))
                .containsExactly(new Reread(0, NOW + 10, true), new Reread(0, NOW + 20));
    }

    @Test
    void aLogFromTheFutureIsSealedWhenItHasBeenIdleSinceTheRewind() {
        apply(new Command.Create(NOW + YEAR, "idle", new LogSettings(0, 0, 0, HOUR)));
        apply(new Command.Rewind(NOW));

        assertThat(state.logs().describe("idle").orElseThrow().createdMs()).isEqualTo(NOW);
        assertThat(state.retention().dueLogs(NOW + HOUR - 1)).isEmpty();
        assertThat(state.retention().dueLogs(NOW + HOUR))
                .extracting(Command.Retain.Due::logId)
                .containsExactly(2L);
    }

    @Test
    void leasesAndCompactionsFromTheFutureAreDueAgain() {
        append(NOW + YEAR);
        apply(new Command.Configure(0, "log", LOG, false, Map.of(Setting.COMPACT_BY_KEY, 1L)));
        apply(new Command.Compact(LOG, 0, new Compaction(OffsetRanges.NONE, 1, NOW, NOW + YEAR + HOUR)));
        apply(new Command.Lease(NOW + YEAR, LOG, "before", "owner", 30_000, 0));
        apply(new Command.Lease(NOW, LOG, "since", "owner", 30_000, 0));
        assertThat(state.compactions().due(NOW)).isEmpty();

        apply(new Command.Rewind(NOW));

        assertThat(state.compactions().due(NOW)).containsExactly(LOG);
        assertThat(state.logs().cursors("log").values())
                .extracting(CursorState::leaseExpiresMs)
                .containsExactly(NOW + 30_000, NOW + 30_000);
    }

    @Test
    void aRewindByAClockThatWasBehindIsUndoneAndDeletesNothing() {
        append(NOW - 10);
        append(NOW);
        apply(new Command.Rewind(1_000)); // the machine has booted in 1970
        assertThat(append(1_500)).isEqualTo(1_500);

        assertThat(state.needsTick(NOW + 600)).isTrue();
        assertThat(expire(NOW + 600)).isZero();

        assertThat(times()).containsExactly(NOW - 10, NOW, NOW + 500);
        assertThat(state.needsTick(NOW + YEAR)).isFalse();
    }

    @Test
    void ticksMakeARewindFinalWhileNothingIsAppended() {
        append(NOW + HOUR);
        apply(new Command.Rewind(NOW));
        int ticks = 0;
        for (long now = NOW; now < NOW + 3 * HOUR; now += 5_000) {
            if (state.needsTick(now)) {
                apply(new Command.Expire(now, List.of()));
                ticks++;
            }
        }
        append(NOW + YEAR);

        assertThat(ticks).isEqualTo(8);
        assertThat(times()).containsExactly(NOW, NOW + YEAR);
    }

    @Test
    void aStateOfVersion2KeepsItsTimeAsTheReleaseBeforeDoes() {
        state = new LogStateMachine();
        apply(new Command.Upgrade(2));
        apply(new Command.Create(NOW + YEAR, "log"));

        assertThat(apply(new Command.Rewind(NOW))).isInstanceOf(Result.Rejected.class);
        apply(new Command.Expire(NOW + 2 * YEAR, List.of(LOG)));

        assertThat(append(NOW)).isEqualTo(NOW + YEAR);
    }

    @Test
    void theUpgradeFromVersion2KeepsTheEarlierEpochsOfProducers() {
        state = new LogStateMachine();
        apply(new Command.Upgrade(2));
        apply(new Command.Create(NOW, "log"));
        for (int epoch = 1; epoch <= 2; epoch++) {
            apply(new Command.Append(NOW, List.of(new AppendItem(LOG, 7, epoch, 0, 5, 0, ByteBuffer.allocate(1)))));
        }
        apply(new Command.Upgrade(3));

        assertThat(apply(new Command.ResolveProducer(LOG, 7, 1, 0))).isEqualTo(new Result.Opened(1, 5));
    }

    @Test
    void theNumberOfRewindsIsBounded() {
        append(NOW);
        for (int i = 1; i <= Rewinds.MAX; i++) {
            apply(new Command.Rewind(NOW - i));
        }

        assertThat(apply(new Command.Rewind(0))).isInstanceOf(Result.Rejected.class);
        assertThat(state.isAheadOf(0)).isTrue();
        assertThat(state.needsRewind(0)).isFalse();
    }

    /** The model overwrites the times of its records. Time advances in small steps, so no rewind is undone. */
    @Test
    void randomRewindsCapTheTimesOfEarlierRecordsAlsoAcrossImages() throws Exception {
        long seed = Long.getLong("walnut.seed", 1);
        Random random = new Random(seed);
        List<Long> model = new ArrayList<>();
        long now = NOW;
        for (int step = 0; step < 1_000; step++) {
            now += random.nextInt(20);
            model.add(now);
            append(now);
            if (random.nextInt(20) == 0) {
                long to = now - 50 - random.nextInt(200);
                apply(new Command.Rewind(to));
                model.replaceAll(time -> Math.min(time, to));
                now = to;
                state = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
                assertThat(times()).as("-Dwalnut.seed=" + seed).isEqualTo(model);
            }
            long wanted = now + 10 - random.nextInt(500);
            assertThat(state.batches().offsetAt(LOG, wanted))
                    .as("-Dwalnut.seed=" + seed)
                    .hasValue(model.stream().filter(time -> time < wanted).count());
        }
    }

    @Test
    void theCommandAndAnImageOfVersion4HaveTheBytesOfTheFormat() throws Exception {
        state = new LogStateMachine();
        apply(new Command.Upgrade(3));
        apply(new Command.Create(9, "a"));
        apply(new Command.Rewind(5));

        assertThat(HexFormat.of().formatHex(new Command.Rewind(5).encode().array()))
                .isEqualTo("0113" + "0500000000000000");
        byte[] image = LogStateMachineModelTest.save(state);
        assertThat(HexFormat.of().formatHex(image))
                .isEqualTo("574c4f475304" + "0000000000000002" + "0000000000000009"
                        + "00000001" + "0000000000000009" + "0000000000000005"
                        + "0000000000000000" + "00000000" + "00000000"
                        + "00000001" + "0100016109000000000000" + "00" + "000000" + "00" + "c890bdd3");
        for (int bit = 0; bit < image.length * Byte.SIZE; bit++) {
            byte[] damaged = image.clone();
            damaged[bit / Byte.SIZE] ^= (byte) (1 << bit % Byte.SIZE);
            assertThatThrownBy(() -> LogStateMachine.load(new ByteArrayInputStream(damaged)))
                    .isInstanceOf(MalformedException.class);
        }
    }

    private Result apply(Command command) {
        return state.apply(lsn++, command.encode());
    }

    /** Returns the time in the acknowledgement. */
    private long append(long nowMs) {
        var item = new AppendItem(LOG, 0, 0, 0, 1, 0, ByteBuffer.allocate(1));
        var result = (Result.Appends) apply(new Command.Append(nowMs, List.of(item)));
        return ((Result.Appended) result.outcomes().getFirst()).timestampMs();
    }

    /** Returns the start of the log afterwards. */
    private long expire(long nowMs) {
        if (state.needsTick(nowMs)) { // as the leader does
            apply(new Command.Expire(nowMs, List.of()));
        }
        state.retention().expiry(nowMs, 1).forEach(this::apply);
        return info().startOffset();
    }

    private LogInfo info() {
        return state.logs().describe("log").orElseThrow();
    }

    private List<Long> times() {
        List<BatchLocation> batches = state.batches().locate(LOG, 0, 10_000);
        assertThat(state.batches().span(LOG, 0, 10_000).orElseThrow().batches()).isEqualTo(batches);
        return batches.stream().map(BatchLocation::timestampMs).toList();
    }
}
