package io.walnut.node.simulation;

import io.walnut.node.task.Environment;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;

/** The environment of one simulated machine. */
public final class SimulatedEnvironment implements Environment {
    private static final long FOR_EVER_DAYS = 365;

    private final Scheduler scheduler;
    private final String machine;
    private long clockErrorMs;

    public SimulatedEnvironment(Scheduler scheduler, String machine) {
        this.scheduler = scheduler;
        this.machine = machine;
    }

    /** Sets by how much the time of day is ahead. */
    public void setClockError(Duration error) {
        clockErrorMs = error.toMillis();
    }

    @Override
    public Instant instant() {
        return Instant.ofEpochMilli(millis());
    }

    @Override
    public long millis() {
        return scheduler.millis() + clockErrorMs;
    }

    @Override
    public long nanoTime() {
        return scheduler.nanoTime();
    }

    @Override
    public long threadCpuNanos() {
        return 0;
    }

    @Override
    public RandomGenerator random() {
        return scheduler.random();
    }

    @Override
    public ThreadFactory threads(String name) {
        return task -> scheduler.newThread(machine + " " + name, task);
    }

    @Override
    public void startVirtual(Runnable task) {
        scheduler.newThread(machine, task).start();
    }

    @Override
    public ScheduledExecutorService newTimer(String name) {
        return new SimulatedTimer(scheduler, threads(name));
    }

    /** The JDK's own timeout would follow the real clock, so a simulated timer ends the wait with an interrupt instead. */
    @Override
    public boolean await(TimedWait wait, long timeoutNanos) throws InterruptedException {
        if (timeoutNanos <= 0) {
            return wait.await(0, TimeUnit.NANOSECONDS);
        }
        Thread thread = waitingThread();
        var timedOut = new AtomicBoolean();
        Scheduler.Timer[] timer = new Scheduler.Timer[1];
        timer[0] = scheduler.after(timeoutNanos, new Runnable() {
            @Override
            public void run() {
                if (thread.getState() == Thread.State.RUNNABLE) { // it was woken, but may wait again
                    timer[0] = scheduler.after(1, this);
                } else {
                    timedOut.set(true);
                    scheduler.interruptAndRun(thread);
                }
            }
        });
        try {
            return wait.await(FOR_EVER_DAYS, TimeUnit.DAYS);
        } catch (InterruptedException e) {
            if (timedOut.get()) {
                return false;
            }
            throw e;
        } finally {
            timer[0].cancel();
        }
    }

    @Override
    public <T> T get(Future<T> future, long timeoutNanos)
            throws ExecutionException, InterruptedException, TimeoutException {
        if (!future.isDone() && (timeoutNanos <= 0 || !await((_, _) -> awaitDone(future), timeoutNanos))) {
            throw new TimeoutException();
        }
        return future.get();
    }

    private static boolean awaitDone(Future<?> future) throws InterruptedException {
        try {
            future.get();
        } catch (ExecutionException e) {
            // The caller asks again.
        }
        return true;
    }

    @Override
    public <T> CompletableFuture<T> orTimeout(CompletableFuture<T> future, Duration timeout) {
        Scheduler.Timer timer = scheduler.after(
                timeout.toNanos(), () -> startVirtual(() -> future.completeExceptionally(new TimeoutException())));
        var _ = future.whenComplete((_, _) -> timer.cancel());
        return future;
    }

    @Override
    public void sleep(Duration duration) throws InterruptedException {
        long end = nanoTime() + duration.toNanos();
        do {
            park(end - nanoTime());
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        } while (nanoTime() < end);
    }

    @Override
    public void park(long timeoutNanos) {
        Thread thread = waitingThread();
        Scheduler.Timer timer = scheduler.after(timeoutNanos, () -> LockSupport.unpark(thread));
        LockSupport.park(this);
        timer.cancel();
    }

    private Thread waitingThread() {
        if (scheduler.isDriver()) {
            throw new AssertionError("the driver must not wait, because it runs all other threads");
        }
        return Thread.currentThread();
    }
}
