package io.walnut.client;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Passes on the asynchronous appends to a topic in a thread of its own, in order, while the client switches to a new number of partitions.
 * The switch waits for the appends in flight, and the caller may be the thread that completes those. Thread-safe.
 */
final class DeferredAppends {
    static final int MAX_BYTES = 16 << 20;

    /** Each append counts for this much more than its records, which limits their number. */
    private static final int OVERHEAD_BYTES = 1 << 10;

    private record Task(Runnable work, int bytes) {}

    private final String topic;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition shrunk = lock.newCondition();

    // Guarded by the lock.
    private final Queue<Task> waiting = new ArrayDeque<>();
    private long waitingBytes;

    /** Null while nothing is deferred. Written under the lock. */
    private volatile @Nullable Thread thread;

    DeferredAppends(String topic) {
        this.topic = topic;
    }

    boolean isEmpty() {
        return thread == null;
    }

    /**
     * Blocks only while the limit is reached.
     *
     * @throws WalnutException.Overloaded if it still is at the deadline
     */
    CompletableFuture<Appended> add(int bytes, Deadline end, Supplier<CompletableFuture<Appended>> append) {
        var passedOn = new CompletableFuture<CompletableFuture<Appended>>();
        Runnable work = () -> {
            try {
                passedOn.complete(append.get());
            } catch (RuntimeException | Error e) {
                passedOn.completeExceptionally(e);
            }
        };
        lock.lock();
        try {
            awaitSpace(end);
            enqueue(new Task(work, bytes + OVERHEAD_BYTES));
        } finally {
            lock.unlock();
        }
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

    /** A callback runs in a thread on which the switch depends. It must not wait, so it may use as much again. */
    private void awaitSpace(Deadline end) {
        boolean mayWait = !Thread.currentThread().equals(thread) && !Completions.isRunning();
        try {
            while (waitingBytes >= (mayWait ? MAX_BYTES : 2L * MAX_BYTES)) {
                if (!mayWait || end.passed()) {
                    throw ClientErrors.overloaded(
                            "topic '" + topic + "': " + waiting.size()
                                    + " appends wait for the switch to a new number of partitions; no capacity within the deadline");
                }
                long unused = shrunk.awaitNanos(end.remainingNanos());
            }
        } catch (InterruptedException e) {
            throw interrupted(e);
        }
    }

    /** Waits until the appends so far have been passed on. The client's deadline bounds each of them. */
    void awaitEarlier() {
        Thread running = thread;
        if (running != null && !running.equals(Thread.currentThread())) {
            var reached = new CountDownLatch(1);
            enqueue(new Task(reached::countDown, 0));
            try {
                reached.await();
            } catch (InterruptedException e) {
                throw interrupted(e);
            }
        }
    }

    private void enqueue(Task task) {
        lock.lock();
        try {
            waiting.add(task);
            waitingBytes += task.bytes;
            if (thread == null) {
                Thread started = ClientThreads.light("walnut-switch-" + topic, this::runAll);
                thread = started;
                started.start();
            }
        } finally {
            lock.unlock();
        }
    }

    private void runAll() {
        for (Task task = next(); task != null; task = next()) {
            task.work.run();
        }
    }

    private @Nullable Task next() {
        lock.lock();
        try {
            Task task = waiting.poll();
            if (task == null) {
                thread = null;
            } else {
                waitingBytes -= task.bytes;
                shrunk.signalAll();
            }
            return task;
        } finally {
            lock.unlock();
        }
    }

    private WalnutException interrupted(InterruptedException cause) {
        return ClientErrors.interrupted("append to topic '" + topic + "'", false, cause);
    }
}
