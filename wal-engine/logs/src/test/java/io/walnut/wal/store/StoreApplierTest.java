package io.walnut.wal.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.WalPoisonedException;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Who waits for the result of a command hears of it, also when the log is poisoned just then. */
class StoreApplierTest {
    private static final int ROUNDS = 300;
    private static final int COMMANDS = 200;

    private static ByteBuffer create(int i) {
        return new Command.Create(1, "log-" + i, LogSettings.KEEP_ALL).encode();
    }

    @Test
    void aCommandThatIsPendingOnlyAfterTheFailureWasToldFailsToo() {
        StoreApplier applier = new StoreApplier(new LogStateMachine(), 0);
        Exception cause = new IllegalStateException("poisoned");
        applier.fail(cause);
        assertThat(applier.add(0, create(0))).isCompletedExceptionally();
    }

    @Test
    void eachCommandIsAppliedOrFailsWhenBothComeAtOnce() throws Exception {
        List<ByteBuffer> commands = new ArrayList<>();
        for (int i = 0; i < COMMANDS; i++) {
            commands.add(create(i));
        }
        for (int round = 0; round < ROUNDS; round++) {
            LogStateMachine state = new LogStateMachine();
            StoreApplier applier = new StoreApplier(state, 0);
            List<CompletableFuture<Result>> results = new ArrayList<>();
            for (ByteBuffer command : commands) {
                results.add(applier.add(results.size(), command.duplicate()));
            }
            CyclicBarrier both = new CyclicBarrier(2);
            CompletableFuture<Void> applies = CompletableFuture.runAsync(() -> {
                await(both);
                applier.applyBelow(COMMANDS);
            });
            await(both);
            applier.fail(new IllegalStateException("poisoned"));
            applies.get();
            assertThat(results).allMatch(CompletableFuture::isDone);
            assertThat(results.stream().filter(result -> !result.isCompletedExceptionally()))
                    .hasSize(state.logs().size());
        }
    }

    /** Else the index would be as if those that failed, and may be durable, had never been. */
    @Test
    void nothingIsAppliedAfterWhatFailed() throws Exception {
        for (int round = 0; round < 50 * ROUNDS; round++) {
            LogStateMachine state = new LogStateMachine();
            StoreApplier applier = new StoreApplier(state, 0);
            CompletableFuture<Result> first = applier.add(0, create(0));
            applier.fail(new IllegalStateException("poisoned"));
            CompletableFuture<CompletableFuture<Result>> second = new CompletableFuture<>();
            CompletableFuture<Void> adds = CompletableFuture.runAsync(() -> second.complete(applier.add(1, create(1))));
            while (!second.isDone()) {
                applier.applyBelow(2);
            }
            adds.get();
            assertThat(first).isCompletedExceptionally();
            assertThat(second.get()).isCompletedExceptionally();
            assertThat(state.logs().size()).isZero();
        }
    }

    @Test
    void aCommandWhoseApplicationFailsIsNotSkipped() {
        LogStateMachine state = new LogStateMachine();
        StoreApplier applier = new StoreApplier(state, 0);
        CompletableFuture<Result> broken = applier.add(0, planted());
        CompletableFuture<Result> next = applier.add(1, create(1));
        applier.applyBelow(2);
        assertThat(broken).isCompletedExceptionally();
        assertThat(next).isCompletedExceptionally();
        assertThat(state.logs().size()).isZero();
        assertThatThrownBy(applier::capture).isInstanceOf(WalPoisonedException.class);
    }

    /** Stands for an error, such as one of memory. */
    @SuppressWarnings("NullAway")
    private static ByteBuffer planted() {
        return null;
    }

    @Test
    void anAppendIsOnItsWayUntilItIsApplied() {
        StoreApplier applier = new StoreApplier(new LogStateMachine(), 0);
        CompletableFuture<Result> _ = applier.add(0, create(0));
        var item = new Command.AppendItem(7, 0, 0, 0, 1, 0, ByteBuffer.allocate(3));
        CompletableFuture<Result> _ = applier.add(1, new Command.Append(1, List.of(item)).encode());
        assertThat(applier.isAppendingTo(7)).isTrue();
        assertThat(applier.isAppendingTo(8)).isFalse();
        applier.applyBelow(1);
        assertThat(applier.isAppendingTo(7)).isTrue();
        applier.applyBelow(2);
        assertThat(applier.isAppendingTo(7)).isFalse();
    }

    @Test
    void aWaitingReaderIsWokenByEachChangeOfItsLogAndByNoOther() throws Exception {
        LogStateMachine state = new LogStateMachine();
        StoreApplier applier = new StoreApplier(state, 0);
        apply(applier, create(0));
        apply(applier, create(1));
        long own = state.logs().describe("log-0").orElseThrow().id();
        long other = state.logs().describe("log-1").orElseThrow().id();
        Semaphore checks = new Semaphore(0);
        FutureTask<Boolean> reader = new FutureTask<>(() -> applier.await(
                own,
                () -> {
                    checks.release();
                    return state.logs().describe("log-0").isEmpty();
                },
                Duration.ofMinutes(1)));
        Thread thread = Thread.ofPlatform().daemon().start(reader);
        assertThat(checks.tryAcquire(1, TimeUnit.MINUTES)).isTrue();

        for (ByteBuffer change : List.of(append(own), new Command.Seal("log-0", own).encode())) {
            for (int i = 0; i < 20; i++) {
                apply(applier, append(other));
                while (thread.getState() != Thread.State.TIMED_WAITING && thread.isAlive()) {
                    Thread.onSpinWait(); // lets a reader that was woken check its condition
                }
            }
            assertThat(checks.availablePermits()).isZero();
            apply(applier, change);
            assertThat(checks.tryAcquire(30, TimeUnit.SECONDS)).isTrue();
        }
        apply(applier, new Command.Delete("log-0", own).encode());
        assertThat(reader.get(30, TimeUnit.SECONDS)).isTrue();
    }

    private static ByteBuffer append(long logId) {
        var item = new Command.AppendItem(logId, 0, 0, 0, 1, 0, ByteBuffer.allocate(3));
        return new Command.Append(1, List.of(item)).encode();
    }

    private static void apply(StoreApplier applier, ByteBuffer command) {
        long lsn = applier.appliedLsn();
        CompletableFuture<Result> result = applier.add(lsn, command);
        applier.applyBelow(lsn + 1);
        assertThat(result.join()).isNotInstanceOf(Result.Rejected.class);
    }

    private static void await(CyclicBarrier barrier) {
        try {
            barrier.await();
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }
}
