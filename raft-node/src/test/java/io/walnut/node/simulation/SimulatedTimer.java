package io.walnut.node.simulation;

import java.util.concurrent.Callable;
import java.util.concurrent.Delayed;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** An executor with one thread, whose delays pass on the simulated clock. */
final class SimulatedTimer extends ThreadPoolExecutor implements ScheduledExecutorService {
    private final Scheduler scheduler;

    SimulatedTimer(Scheduler scheduler, ThreadFactory threads) {
        super(1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), threads);
        this.scheduler = scheduler;
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
        return schedule(Executors.callable(task), delay, unit);
    }

    @Override
    public <V> ScheduledFuture<V> schedule(Callable<V> task, long delay, TimeUnit unit) {
        return new Task<>(task, unit.toNanos(delay), 0);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, long delay, long pause, TimeUnit unit) {
        return new Task<>(Executors.callable(task), unit.toNanos(delay), unit.toNanos(pause));
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, long delay, long period, TimeUnit unit) {
        throw new UnsupportedOperationException("a fixed rate would make up for every run that a jump in time skips");
    }

    private final class Task<V> extends FutureTask<V> implements ScheduledFuture<V> {
        private final long pauseNanos;
        private long dueNanos;

        Task(Callable<V> task, long delayNanos, long pauseNanos) {
            super(task);
            this.pauseNanos = pauseNanos;
            if (isShutdown()) {
                throw new RejectedExecutionException("the timer is shut down");
            }
            runAfter(delayNanos);
        }

        private void runAfter(long delayNanos) {
            dueNanos = scheduler.nanoTime() + delayNanos;
            scheduler.after(delayNanos, () -> {
                if (!isShutdown() && !isCancelled()) {
                    execute(this);
                }
            });
        }

        @Override
        public void run() {
            if (pauseNanos == 0) {
                super.run();
            } else if (runAndReset()) {
                runAfter(pauseNanos);
            }
        }

        @Override
        public long getDelay(TimeUnit unit) {
            return unit.convert(dueNanos - scheduler.nanoTime(), TimeUnit.NANOSECONDS);
        }

        @Override
        public int compareTo(Delayed other) {
            return Long.compare(getDelay(TimeUnit.NANOSECONDS), other.getDelay(TimeUnit.NANOSECONDS));
        }
    }
}
