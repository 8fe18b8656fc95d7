package io.walnut.client;

import io.grpc.CallOptions;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The source of time and random numbers for a client's appends and retries. Code that reads this time must also wait and schedule through this
 * class, so that tests can substitute a clock that they advance. Each method here only calls the JDK or gRPC. Thread-safe.
 */
class ClientClock {
    static final ClientClock SYSTEM = new ClientClock();

    /** A blocking operation with a timeout, such as polling a queue. */
    interface TimedWait<T> {
        /** Returns the result, or null if there was none in time. */
        @Nullable
        T upTo(long nanos) throws InterruptedException;
    }

    long nanoTime() {
        return System.nanoTime();
    }

    /** Returns the time of day. */
    long millis() {
        return System.currentTimeMillis();
    }

    /** Returns a generator for the calling thread. */
    RandomGenerator random() {
        return ThreadLocalRandom.current();
    }

    void sleep(long nanos) throws InterruptedException {
        TimeUnit.NANOSECONDS.sleep(nanos);
    }

    /** Returns the result of the operation, or null if there is none after this much time on this clock. */
    <T> @Nullable T await(long nanos, TimedWait<T> operation) throws InterruptedException {
        return operation.upTo(nanos);
    }

    /** Like {@link Condition#awaitNanos}. It may return early, so the caller must check its condition in a loop. */
    @SuppressWarnings("WaitNotInLoop")
    void awaitSignal(Condition condition, long nanos) throws InterruptedException {
        long unused = condition.awaitNanos(nanos);
    }

    /** Waits for a future whose deadline is enforced by a timer of this clock. */
    <T> T get(Future<T> future) throws InterruptedException, ExecutionException {
        return future.get();
    }

    /** Returns options with which a call fails with {@code DEADLINE_EXCEEDED} after this much time. */
    CallOptions withTimeout(CallOptions options, long nanos) {
        return options.withDeadlineAfter(nanos, TimeUnit.NANOSECONDS);
    }

    /** Returns a timer with one thread, which the caller must shut down. */
    ScheduledExecutorService newTimer() {
        return Executors.newSingleThreadScheduledExecutor(ClientThreads.daemons("walnut-client-timer"));
    }

    /** Passes a task to an executor after a delay. */
    void runLater(long delayMillis, Executor executor, Runnable task) {
        CompletableFuture.delayedExecutor(delayMillis, TimeUnit.MILLISECONDS, executor)
                .execute(task);
    }
}
