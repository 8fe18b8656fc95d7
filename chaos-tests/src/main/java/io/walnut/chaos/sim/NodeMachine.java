package io.walnut.chaos.sim;

import io.walnut.node.task.SystemEnvironment;
import java.io.IOException;
import java.nio.file.FileStore;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * What a node sees of its machine: a clock that can skip time, and a disk that can be full. The monotonic clock stays real, so that
 * skipped time ends no deadline of a request and causes no election. Thread-safe.
 */
final class NodeMachine extends SystemEnvironment {
    private final InstantSource clock;
    private final List<PeriodicJob> jobs = new CopyOnWriteArrayList<>();
    volatile boolean diskFull;

    private record PeriodicJob(ExecutorService timer, Runnable task) {}

    NodeMachine(InstantSource clock) {
        this.clock = clock;
    }

    @Override
    public Instant instant() {
        return clock.instant();
    }

    @Override
    public long millis() {
        return clock.millis();
    }

    @Override
    public long usableBytes(FileStore disk) throws IOException {
        return diskFull ? 0 : super.usableBytes(disk);
    }

    @Override
    public ScheduledExecutorService newTimer(String name) {
        return new ScheduledThreadPoolExecutor(1, threads(name)) {
            @Override
            public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, long first, long pause, TimeUnit unit) {
                jobs.add(new PeriodicJob(this, task));
                return super.scheduleWithFixedDelay(task, first, pause, unit);
            }

            @Override
            protected void terminated() {
                jobs.removeIf(job -> job.timer.isShutdown());
            }
        };
    }

    /** Runs the periodic jobs now, one after the other, each in its own thread. */
    CompletableFuture<Void> runJobs() {
        CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
        for (PeriodicJob job : jobs) {
            if (!job.timer.isShutdown()) {
                done = done.thenRunAsync(job.task, job.timer);
            }
        }
        return done;
    }
}
