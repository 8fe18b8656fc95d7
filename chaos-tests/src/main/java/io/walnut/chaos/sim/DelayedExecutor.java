package io.walnut.chaos.sim;

import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Runs tasks after a delay, each on a thread that may block. Tasks that are still waiting when it is closed never run. */
final class DelayedExecutor implements AutoCloseable {
    private static final int MOST_THREADS = 256;

    private final ScheduledExecutorService clock = new ScheduledThreadPoolExecutor(
            1, Thread.ofPlatform().daemon().name("sim-net-clock").factory(), new ThreadPoolExecutor.DiscardPolicy());

    /** If all threads are busy, the clock's own thread runs the task, which delays all others. */
    private final ExecutorService threads = new ThreadPoolExecutor(
            0,
            MOST_THREADS,
            1,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            Thread.ofPlatform().daemon().name("sim-net-", 0).factory(),
            new ThreadPoolExecutor.CallerRunsPolicy());

    /** Runs the task after this time; if it is zero, at once and on this thread. */
    void run(Duration after, Runnable task) {
        if (after.isZero()) {
            task.run();
        } else {
            Future<?> _ = clock.schedule(() -> threads.execute(task), after.toNanos(), TimeUnit.NANOSECONDS);
        }
    }

    @Override
    public void close() {
        clock.shutdownNow();
        threads.shutdown();
    }
}
