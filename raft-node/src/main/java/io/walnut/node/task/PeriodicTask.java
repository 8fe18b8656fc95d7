package io.walnut.node.task;

import com.google.common.util.concurrent.RateLimiter;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wraps a task that runs repeatedly, and logs what it throws, at most once a minute. Without this, an executor would store the
 * exception in a future that is never read, and would not run the task again. Thread-safe.
 */
public final class PeriodicTask implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);

    private final String action;
    private final Runnable task;
    private final RateLimiter reports = RateLimiter.create(1.0 / 60);

    /** @param action completes the message "cannot ...", as in "check for full disks" */
    public PeriodicTask(String action, Runnable task) {
        this.action = action;
        this.task = task;
    }

    /** Runs this task after a delay, and then with a fixed pause between runs, until the executor is shut down. */
    public void schedule(ScheduledExecutorService executor, Duration delay, Duration pause) {
        Future<?> _ = executor.scheduleWithFixedDelay(this, delay.toNanos(), pause.toNanos(), TimeUnit.NANOSECONDS);
    }

    /**
     * Like {@link #schedule}, but adds a thread to the executor and occupies it, and asks for the pause after each run. Use this for a
     * task that a hanging disk can block, or that runs many times a second: scheduling wakes two or three threads for each run, which
     * would be much of the work of an idle node. The task ends with {@code shutdownNow}.
     */
    public void scheduleInOwnThread(ScheduledThreadPoolExecutor executor, Duration delay, Supplier<Duration> pause) {
        executor.setCorePoolSize(executor.getCorePoolSize() + 1);
        repeat(Environment.system(), executor, delay, pause);
    }

    /** Like {@link #scheduleInOwnThread}, for an executor that starts a thread for each task. */
    public void repeat(Environment environment, ExecutorService executor, Duration delay, Supplier<Duration> pause) {
        executor.execute(() -> {
            try {
                for (environment.sleep(delay); !executor.isShutdown(); environment.sleep(pause.get())) {
                    run();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the executor is being shut down
            }
        });
    }

    @Override
    public void run() {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            if (Thread.currentThread().isInterrupted()) {
                LOG.debug("cannot {}, because the node is stopping", action, e);
            } else if (reports.tryAcquire()) {
                LOG.error("cannot {}; trying again", action, e);
            }
        }
    }
}
