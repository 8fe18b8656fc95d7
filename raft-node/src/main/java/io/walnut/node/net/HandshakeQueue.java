package io.walnut.node.net;

import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs the steps of a port's TLS handshakes in a pool of threads. Remote addresses are served in round-robin order, so one address
 * cannot starve the others. A connection has at most one step here, so the limit on unauthenticated connections bounds the queue.
 * Thread-safe.
 */
final class HandshakeQueue {
    private final Executor pool;
    private final int threads;

    // Guarded by this.
    private final SequencedMap<String, SequencedSet<Runnable>> waiting = new LinkedHashMap<>();
    private int running;

    HandshakeQueue(Executor pool, int threads) {
        this.pool = pool;
        this.threads = threads;
    }

    /**
     * Returns a queue with one thread for every two cores, so that a flood of handshakes leaves cores for established connections.
     * Idle threads end, so there is nothing to close.
     */
    static HandshakeQueue forPort(String port) {
        int threads = Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
        var pool = new ThreadPoolExecutor(
                threads,
                threads,
                30,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                Thread.ofPlatform().daemon().name(port + "-handshakes").factory());
        pool.allowCoreThreadTimeOut(true);
        return new HandshakeQueue(pool, threads);
    }

    /**
     * Queues a step, which must not throw.
     *
     * @param begun whether an earlier step of this handshake has run. If so, the step goes before the others of its address, so that
     *     the earlier work is not wasted
     */
    synchronized void add(String address, Runnable step, boolean begun) {
        SequencedSet<Runnable> steps = waiting.computeIfAbsent(address, _ -> new LinkedHashSet<>());
        if (begun) {
            steps.addFirst(step);
        } else {
            steps.addLast(step);
        }
        if (running < threads) {
            pool.execute(this::run);
            running++;
        }
    }

    synchronized void remove(String address, Runnable step) {
        waiting.computeIfPresent(address, (_, steps) -> steps.remove(step) && steps.isEmpty() ? null : steps);
    }

    private void run() {
        for (Runnable step = next(); step != null; step = next()) {
            step.run();
        }
    }

    private synchronized @Nullable Runnable next() {
        var turn = waiting.pollFirstEntry();
        if (turn == null) {
            running--;
            return null;
        }
        Runnable step = turn.getValue().removeFirst();
        if (!turn.getValue().isEmpty()) {
            waiting.putLast(turn.getKey(), turn.getValue());
        }
        return step;
    }
}
