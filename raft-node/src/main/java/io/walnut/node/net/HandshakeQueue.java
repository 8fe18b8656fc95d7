package io.walnut.node.net;

import io.walnut.node.rate.RateLimiter;
import java.lang.management.ManagementFactory;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the steps of a port's TLS handshakes in one thread, which gets a quarter of a core. Addresses take turns. A connection has at
 * most one step here, so the limit for strangers bounds the queue. Thread-safe.
 */
final class HandshakeQueue {
    /** The thread may compute for one second in this many. */
    private static final int PERIOD_SECONDS = 4;

    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Executor thread;
    private final LongSupplier cpuNanos;
    private final LongConsumer sleep;
    /** Owned by the thread. */
    private final RateLimiter share;

    // Guarded by this.
    private final SequencedMap<String, SequencedSet<Runnable>> waiting = new LinkedHashMap<>();
    private boolean running;

    /**
     * The thread ends when it is idle, so there is nothing to close.
     *
     * @param prepare runs first in each new thread
     */
    HandshakeQueue(String name, Runnable prepare) {
        this(
                new ThreadPoolExecutor(
                        0,
                        1,
                        30,
                        TimeUnit.SECONDS,
                        new LinkedBlockingQueue<>(),
                        work -> Thread.ofPlatform().daemon().name(name).unstarted(() -> {
                            prepare.run();
                            work.run();
                        })),
                System::nanoTime,
                () -> ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime(),
                LockSupport::parkNanos);
    }

    HandshakeQueue(Executor thread, LongSupplier nanoClock, LongSupplier cpuNanos, LongConsumer sleep) {
        this.thread = thread;
        this.cpuNanos = cpuNanos;
        this.sleep = sleep;
        this.share = new RateLimiter(() -> nanoClock.getAsLong() / PERIOD_SECONDS);
    }

    /**
     * Queues a step, which must not throw.
     *
     * @param begun whether its handshake has had a step before. It then goes first, so that the earlier work is not wasted
     */
    synchronized void add(String address, Runnable step, boolean begun) {
        SequencedSet<Runnable> steps = waiting.computeIfAbsent(address, _ -> new LinkedHashSet<>());
        if (begun) {
            steps.addFirst(step);
        } else {
            steps.addLast(step);
        }
        if (!running) {
            thread.execute(this::run);
            running = true;
        }
    }

    synchronized void remove(String address, Runnable step) {
        waiting.computeIfPresent(address, (_, steps) -> steps.remove(step) && steps.isEmpty() ? null : steps);
    }

    private void run() {
        for (Runnable step = next(); step != null; step = next()) {
            long before = cpuNanos.getAsLong();
            step.run();
            share.spend(this, SECOND_NANOS, cpuNanos.getAsLong() - before);
            sleep.accept(PERIOD_SECONDS * share.waitNanos(this, SECOND_NANOS));
        }
    }

    private synchronized @Nullable Runnable next() {
        var turn = waiting.pollFirstEntry();
        if (turn == null) {
            running = false;
            return null;
        }
        Runnable step = turn.getValue().removeFirst();
        if (!turn.getValue().isEmpty()) {
            waiting.putLast(turn.getKey(), turn.getValue());
        }
        return step;
    }
}
