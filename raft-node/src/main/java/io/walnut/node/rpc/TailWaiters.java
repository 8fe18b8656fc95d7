package io.walnut.node.rpc;

import io.walnut.node.task.PeriodicTask;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;

/**
 * Wakes waiting tails when they have something to do. The thread that applies entries only unparks a separate thread, which
 * checks all waiting tails. That thread also checks them regularly while nothing is applied. Thread-safe.
 */
final class TailWaiters implements AutoCloseable {
    private final Set<Waiter> waiters = ConcurrentHashMap.newKeySet();
    private final Thread waker;
    private final NodeLogs logs;
    private final LongConsumer listener;
    private final long lookEveryNanos;
    private volatile boolean closed;

    private record Waiter(Thread thread, BooleanSupplier due) {}

    TailWaiters(NodeLogs logs, Duration electionTimeout) {
        this.logs = logs;
        this.lookEveryNanos = electionTimeout.toNanos();
        this.waker = Thread.ofPlatform().daemon().name("tail-waker").unstarted(this::run);
        this.listener = _ -> {
            if (!waiters.isEmpty()) {
                LockSupport.unpark(waker);
            }
        };
        waker.start();
        logs.addAppliedListener(listener);
    }

    /** Waits until {@code due} is true. Also returns if the thread is unparked or interrupted, or this object is closed. */
    void await(BooleanSupplier due) {
        Waiter waiter = new Waiter(Thread.currentThread(), due);
        waiters.add(waiter);
        try {
            // Checked again after the registration, because an earlier change does not wake this thread.
            if (!closed && !due.getAsBoolean()) {
                LockSupport.park(this);
            }
        } finally {
            waiters.remove(waiter);
        }
    }

    private void run() {
        PeriodicTask wake = new PeriodicTask("wake the readers that wait for records", this::wakeDue);
        while (!closed) {
            LockSupport.parkNanos(this, lookEveryNanos);
            wake.run();
        }
    }

    private void wakeDue() {
        for (Waiter waiter : waiters) {
            if (waiter.due().getAsBoolean()) {
                LockSupport.unpark(waiter.thread());
            }
        }
    }

    @Override
    public void close() {
        logs.removeAppliedListener(listener);
        closed = true;
        LockSupport.unpark(waker);
        waiters.forEach(waiter -> LockSupport.unpark(waiter.thread()));
    }

    boolean isClosed() {
        return closed;
    }
}
