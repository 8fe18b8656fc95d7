package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.state.Producers;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two replicas apply the same commands. One of them is restored from images in between, and catches up from there. */
@Tag("full")
class ReplicasTest {
    @Test
    void replicasHaveEqualResultsAndImages() throws Exception {
        sequences(300);
    }

    @Test
    @Tag("slow")
    void aHundredThousandSequences() throws Exception {
        sequences(100_000);
    }

    private static void sequences(int count) throws Exception {
        long first = Long.getLong("walnut.seed", 1);
        for (long seed = first; seed < first + count; seed++) {
            try {
                sequence(new Random(seed));
            } catch (Exception | AssertionError e) {
                throw new AssertionError("repeat with -Dwalnut.seed=" + seed, e);
            }
        }
    }

    private static void sequence(Random random) throws Exception {
        NaiveLogs model = new NaiveLogs(); // only to choose commands that have an effect
        LogStateMachine steady = new LogStateMachine();
        LogStateMachine restored = new LogStateMachine();
        List<ByteBuffer> log = new ArrayList<>();
        byte[] image = LogStateMachineModelTest.save(restored);
        int imageLsn = 0;
        int upgradeLsn = random.nextInt(60);
        for (int lsn = 0; lsn < 300; lsn++) {
            Command command = lsn == upgradeLsn
                    ? new Command.Upgrade(StateVersion.latest())
                    : LogStateMachineModelTest.command(random, model);
            if (command.stateVersion() <= steady.version()) {
                Result _ = model.apply(lsn, command);
            }
            log.add(command.encode());
            assertThat(restored.apply(lsn, log.getLast())).isEqualTo(steady.apply(lsn, log.getLast()));
            assertThat(restored.batches().neededLsn())
                    .isEqualTo(steady.batches().neededLsn());
            if (random.nextInt(60) == 0) {
                image = LogStateMachineModelTest.save(restored);
                imageLsn = lsn + 1;
                assertThat(image).isEqualTo(LogStateMachineModelTest.save(steady));
            }
            if (random.nextInt(60) == 0) {
                restored = LogStateMachine.load(new ByteArrayInputStream(image));
                for (int again = imageLsn; again <= lsn; again++) {
                    Result _ = restored.apply(again, log.get(again));
                }
            }
        }
        assertThat(LogStateMachineModelTest.save(restored)).isEqualTo(LogStateMachineModelTest.save(steady));
        for (LogInfo info : steady.logs().list("", "", 100)) {
            assertThat(restored.logs().details(info.name()))
                    .isEqualTo(steady.logs().details(info.name()));
            assertThat(restored.logs().cursors(info.name()))
                    .isEqualTo(steady.logs().cursors(info.name()));
            assertThat(restored.logs().policy(info.id()))
                    .isEqualTo(steady.logs().policy(info.id()));
            assertThat(restored.batches().span(info.id(), 0, 1_000))
                    .isEqualTo(steady.batches().span(info.id(), 0, 1_000));
        }
    }

    private static Result.AppendOutcome firstBatch(LogStateMachine state, long lsn, long producer, long condition) {
        var item = new AppendItem(1, producer, 1, 0, 1, 0, ByteBuffer.allocate(1), condition, Command.NO_EPOCH);
        return ((Result.Appends) state.apply(lsn, new Command.Append(1, List.of(item)).encode()))
                .outcomes()
                .getFirst();
    }

    @Test
    void allReplicasRefuseTheRetryOfAForgottenProducerWheneverTheyWereRestored() throws Exception {
        LogStateMachine steady = new LogStateMachine();
        Result _ = steady.apply(0, new Command.Create(1, "log").encode());
        int end = Producers.MAX + 1;
        for (int producer = 1; producer <= end; producer++) {
            assertThat(firstBatch(steady, producer, producer, Command.ANY_OFFSET))
                    .isInstanceOf(Result.Appended.class);
        }
        LogStateMachine early = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(steady)));
        for (LogStateMachine state : List.of(steady, early)) {
            Result _ = state.apply(20_000, new Command.Upgrade(StateVersion.latest()).encode());
        }
        LogStateMachine late = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(steady)));
        for (LogStateMachine state : List.of(steady, early, late)) {
            assertThat(firstBatch(state, 20_001, 1, AppendItem.producerBeganAt(0)))
                    .isInstanceOf(Result.NotAppended.class);
            assertThat(firstBatch(state, 20_002, -5, AppendItem.producerBeganAt(end)))
                    .isEqualTo(new Result.Appended(end, end + 1L, 1, false));
            assertThat(LogStateMachineModelTest.save(state)).isEqualTo(LogStateMachineModelTest.save(steady));
        }
    }

    @Test
    void anImageHoldsTheLastEightEpochsOfAProducer() throws Exception {
        LogStateMachine state = new LogStateMachine();
        Result _ = state.apply(0, new Command.Upgrade(StateVersion.latest()).encode());
        Result _ = state.apply(1, new Command.Create(1, "log").encode());
        for (int epoch = 2; epoch <= 22; epoch += 2) {
            var item = new AppendItem(
                    1, 7, epoch, 0, epoch, 0, ByteBuffer.allocate(1), Command.ANY_OFFSET, Command.NO_EPOCH);
            Result _ = state.apply(epoch, new Command.Append(1, List.of(item)).encode());
        }
        LogStateMachine restored = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
        for (int epoch = 1; epoch <= 23; epoch++) {
            Result result = restored.apply(100L + epoch, new Command.ResolveProducer(1, 7, epoch, 0).encode());
            if (epoch <= 4) {
                assertThat(result).isInstanceOf(Result.Rejected.class);
            } else {
                assertThat(result).isEqualTo(new Result.Opened(epoch, epoch % 2 == 0 ? epoch : 0));
            }
        }
    }
}
