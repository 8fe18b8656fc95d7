package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import io.walnut.wal.logs.Result.NotAppended;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.state.ProducerCodec;
import io.walnut.wal.logs.state.Producers;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class IdleProducersTest {
    private static final long DAY = 86_400_000;
    private static final long LOG = 1;

    private final IdleProducers idle = new IdleProducers(DAY);
    private LogStateMachine state = new LogStateMachine();
    private long lsn;
    private long nowMs = 1_800_000_000_000L;

    @BeforeEach
    void createLog() {
        apply(new Command.Upgrade(StateVersion.latest()));
        apply(new Command.Create(nowMs, "a"));
    }

    @Test
    void aProducerIsForgottenOnlyAfterTheIdleTime() {
        append(7, 1, 0, 0);
        forgetAfter(DAY);
        assertThat(append(7, 1, 0, 0)).isEqualTo(new Appended(0, 1, nowMs - DAY, true));
        forgetAfter(1);
        assertThat(producers()).isZero();
    }

    @Test
    void retriesOfAForgottenProducerAreRefusedAlsoAfterAnImage() throws Exception {
        append(7, 5, 0, 0);
        append(7, 5, 1, 0);
        forgetAfter(2 * DAY);
        for (int round = 0; round < 2; round++) {
            assertRefused(append(7, 5, 0, 0));
            assertRefused(append(7, 5, 1, 0));
            assertRefused(append(7, 4, 0, 0));
            assertThat(apply(new Command.ResolveProducer(LOG, 7, 5, 0))).isInstanceOf(Result.Rejected.class);
            state = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
        }
        assertThat(append(7, 6, 0, 2)).isEqualTo(new Appended(2, 3, nowMs, false));
        assertThat(apply(new Command.ResolveProducer(LOG, 7, 5, 0))).isInstanceOf(Result.Rejected.class);
    }

    @Test
    void aNewProducerNeedsEitherAHigherEpochOrALaterOffset() {
        append(7, 5, 0, 0);
        forgetAfter(2 * DAY);
        assertRefused(append(8, 5, 0, 0));
        assertThat(append(8, 5, 0, 1)).isInstanceOf(Appended.class);
        assertThat(append(9, 6, 0, 0)).isInstanceOf(Appended.class);
        assertThat(apply(new Command.ResolveProducer(LOG, 10, 6, 0))).isEqualTo(new Result.Opened(6, 0));
    }

    @Test
    void anAppendBetweenTheSearchAndItsCommandKeepsTheProducer() {
        append(7, 1, 0, 0);
        nowMs += 2 * DAY;
        List<Long> step = idle.search(state, nowMs).steps().getFirst();
        append(7, 1, 1, 0);
        apply(idle.command(nowMs, step));
        assertThat(producers()).isOne();
    }

    @Test
    void aNamedProducerIsKeptUntilItIsRemoved() {
        apply(new Command.OpenProducer(LOG, 7, 0, false));
        append(7, 1, 0, 0);
        forgetAfter(100 * DAY);
        assertThat(append(7, 1, 1, 0)).isInstanceOf(Appended.class);
        apply(new Command.OpenProducer(LOG, 7, 0, true));
        forgetAfter(1);
        append(0, 0, 0, 0);
        forgetAfter(2 * DAY);
        assertThat(producers()).isZero();
    }

    @Test
    void aBatchThatWasResolvedAsNotAppendedIsNeverAppended() {
        assertThat(apply(new Command.ResolveProducer(LOG, 7, 1, 0))).isEqualTo(new Result.Opened(1, 0));
        forgetAfter(2 * DAY);
        forgetAfter(2 * DAY);
        assertThat(producers()).as("while the log has not grown").isOne();
        assertThat(idle.search(state, nowMs).steps()).isEmpty();
        append(0, 0, 0, 0);
        forgetAfter(1);
        assertThat(producers()).isZero();
        assertRefused(append(7, 1, 0, 0));
    }

    @Test
    void furtherResolvesAndRemovalsDoNotMakeALogAcceptAResolvedBatch() {
        apply(new Command.OpenProducer(LOG, -4, 0, false)); // does not count towards the limit
        for (int producer = 1; producer <= Producers.MAX; producer++) {
            assertThat(apply(new Command.ResolveProducer(LOG, producer, 1, 0))).isEqualTo(new Result.Opened(1, 0));
        }
        assertThat(apply(new Command.ResolveProducer(LOG, -1, 1, 0))).isInstanceOf(Result.Rejected.class);
        apply(new Command.OpenProducer(LOG, -2, 0, false));
        apply(new Command.OpenProducer(LOG, -2, 0, true));
        assertThat(producers()).isEqualTo(Producers.MAX + 1);
        assertThat(append(1, 1, 0, 0)).isNotInstanceOf(Appended.class);

        assertThat(append(-3, 1, 0, 0)).isInstanceOf(Appended.class);
        assertRefused(append(1, 1, 0, 0));
    }

    @Test
    void aResolvedProducerIsIdleFromTheSearchThatFirstSeesIt() {
        append(7, 1, 0, 0);
        apply(new Command.ResolveProducer(LOG, 7, 1, 0));
        forgetAfter(5 * DAY);
        append(0, 0, 0, 0);
        forgetAfter(DAY);
        assertThat(apply(new Command.ResolveProducer(LOG, 7, 1, 0))).isEqualTo(new Result.Opened(1, 1));
        forgetAfter(1);
        assertThat(producers()).isZero();
    }

    @Test
    void aProducerFromTheFutureIsIdleFromTheRewind() {
        nowMs += 365 * DAY;
        append(7, 1, 0, 0);
        nowMs -= 365 * DAY;
        apply(new Command.Rewind(nowMs));
        forgetAfter(DAY);
        assertThat(producers()).isOne();
        forgetAfter(1);
        assertThat(producers()).isZero();
    }

    @Test
    void aClockThatWasBehindAndLeapsBackDoesNotAgeAProducer() {
        append(7, 1, 0, 0);
        apply(new Command.Rewind(1_000));
        apply(idle.command(nowMs + 1, List.of(LOG)));
        assertThat(producers()).isOne();
    }

    @Test
    void searchesAreRareAndTheirCommandsBounded() {
        for (int producer = 1; producer <= IdleProducers.PRODUCERS_PER_COMMAND; producer++) {
            append(producer, 1, 0, 0);
        }
        for (int log = 2; log <= IdleProducers.LOGS_PER_COMMAND + 2; log++) {
            apply(new Command.Create(nowMs, "log-" + log));
            apply(new Command.Append(nowMs, List.of(new AppendItem(log, 7, 1, 0, 1, 0, ByteBuffer.allocate(1)))));
        }
        assertThat(idle.search(state, nowMs).isNoticeable(1)).isFalse();
        assertThat(idle.isDue(nowMs + DAY / 10 - 1)).isFalse();
        assertThat(idle.isDue(nowMs + DAY / 10)).isTrue();
        assertThat(idle.isDue(nowMs - DAY)).isTrue();
        IdleProducers.Found found = idle.search(state, nowMs + 2 * DAY);
        assertThat(found.steps()).extracting(List::size).containsExactly(1, IdleProducers.LOGS_PER_COMMAND, 1);
        assertThat(found.isNoticeable(256 << 20)).isFalse();
        assertThat(found.isNoticeable(32 << 20)).isTrue();
    }

    @Test
    void theCommandNeedsVersionThree() {
        state = new LogStateMachine();
        apply(new Command.Upgrade(StateVersion.SETTINGS));
        assertThat(apply(idle.command(nowMs, List.of()))).isInstanceOf(Result.Rejected.class);
    }

    @Test
    void theBytesAreThoseOfTheFormat() {
        assertThat(HexFormat.of()
                        .formatHex(new Command.ForgetProducers(5, 3, List.of(2L))
                                .encode()
                                .array()))
                .isEqualTo("0115" + "0500000000000000" + "0300000000000000" + "01000000" + "0200000000000000");
        var producers = new Producers();
        producers.remember(new AppendItem(LOG, 7, 5, 0, 1, 0, ByteBuffer.allocate(1)), 3, 10);
        producers.resolve(8, 1, 0, 4, StateVersion.latest());
        producers.forgetIdle(11, 20, 4, _ -> false);
        assertThat(HexFormat.of().formatHex(ProducerCodec.pack(producers)))
                .isEqualTo("03" + "0000000000000008" + "00000002" + "00000000" + "1504" + "00" + "04" + "00000005");
    }

    private Result apply(Command command) {
        return state.apply(lsn++, command.encode());
    }

    private AppendOutcome append(long producer, int epoch, long sequence, long beganAt) {
        long condition = producer == 0 || sequence > 0 ? Command.ANY_OFFSET : AppendItem.producerBeganAt(beganAt);
        var item = new AppendItem(LOG, producer, epoch, sequence, 1, 0, ByteBuffer.allocate(1), condition, 0);
        return ((Result.Appends) apply(new Command.Append(nowMs, List.of(item))))
                .outcomes()
                .getFirst();
    }

    private void forgetAfter(long durationMs) {
        nowMs += durationMs;
        idle.search(state, nowMs).steps().forEach(step -> apply(idle.command(nowMs, step)));
    }

    private long producers() {
        return state.heapUsage().producers().count();
    }

    private static void assertRefused(AppendOutcome outcome) {
        assertThat(outcome)
                .isInstanceOfSatisfying(
                        NotAppended.class,
                        refused -> assertThat(refused.rejection().reason()).isEqualTo(Reason.OUT_OF_SEQUENCE));
    }
}
