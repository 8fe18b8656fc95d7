package io.walnut.client;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Passes on the asynchronous appends to a topic in a thread of its own, in order, while the client switches to a new number of partitions.
 * The switch waits for the appends in flight, and the caller may be the thread that completes those. Thread-safe.
 */
final class DeferredAppends {
    private static final int MAX_WAITING = 10_000;

    private final String topic;
    private final Semaphore space = new Semaphore(MAX_WAITING, true);

    /** Guarded by this. */
    private final Queue<Runnable> waiting = new ArrayDeque<>();

    /** Null while nothing is deferred. Written under the lock. */
    private volatile @Nullable Thread thread;

    DeferredAppends(String topic) {
        this.topic = topic;
    }

    boolean isEmpty() {
        return thread == null;
    }

    /** Blocks only while the limit is reached. */
    CompletableFuture<Appended> add(Supplier<CompletableFuture<Appended>> append) {
        var passedOn = new CompletableFuture<CompletableFuture<Appended>>();
        enqueue(() -> {
            try {
                passedOn.complete(append.get());
            } catch (RuntimeException | Error e) {
                passedOn.completeExceptionally(e);
            }
        });
        var result = new CompletableFuture<Appended>();
        CompletableFuture<?> unused = passedOn.thenCompose(sent -> sent).whenComplete((appended, failure) -> {
            if (failure == null) {
                result.complete(appended);
            } else { // without the wrapper, as for an append that is not deferred
                result.completeExceptionally(failure.getCause() == null ? failure : failure.getCause());
            }
        });
        return result;
    }

    /** Waits until the appends so far have been passed on. The client's deadline bounds each of them. */
    void awaitEarlier() {
        Thread running = thread;
        if (running != null && !running.equals(Thread.currentThread())) {
            var reached = new CountDownLatch(1);
            enqueue(reached::countDown);
            try {
                reached.await();
            } catch (InterruptedException e) {
                throw interrupted(e);
            }
        }
    }

    private void enqueue(Runnable task) {
        try {
            space.acquire();
        } catch (InterruptedException e) {
            throw interrupted(e);
        }
        synchronized (this) {
            waiting.add(task);
            if (thread == null) {
                Thread started = ClientThreads.light("walnut-switch-" + topic, this::runAll);
                thread = started;
                started.start();
            }
        }
    }

    private void runAll() {
        for (Runnable task = next(); task != null; task = next()) {
            space.release();
            task.run();
        }
    }

    private synchronized @Nullable Runnable next() {
        thread = waiting.isEmpty() ? null : thread;
        return waiting.poll();
    }

    private WalnutException interrupted(InterruptedException cause) {
        return ClientErrors.interrupted("append to topic '" + topic + "'", false, cause);
    }
}
