package io.walnut.node.task;

import java.lang.management.ManagementFactory;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The real clocks and threads. The test kit extends this class, to skip time and to fill disks. */
public class SystemEnvironment implements Environment {
    static final Environment INSTANCE = new SystemEnvironment();

    private final SecureRandom random = new SecureRandom();

    @Override
    public Instant instant() {
        return Instant.now();
    }

    @Override
    public long millis() {
        return System.currentTimeMillis();
    }

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    @Override
    public long threadCpuNanos() {
        return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    }

    @Override
    public RandomGenerator random() {
        return random;
    }

    @Override
    public ThreadFactory threads(String name) {
        Thread.Builder daemon = Thread.ofPlatform().daemon();
        return (name.endsWith("-") ? daemon.name(name, 1) : daemon.name(name)).factory();
    }

    @Override
    public void startVirtual(Runnable task) {
        Thread.startVirtualThread(task);
    }

    @Override
    public ScheduledExecutorService newTimer(String name) {
        return Executors.newSingleThreadScheduledExecutor(threads(name));
    }

    @Override
    public boolean await(TimedWait wait, long timeoutNanos) throws InterruptedException {
        return wait.await(timeoutNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public <T extends @Nullable Object> T get(Future<T> future, long timeoutNanos)
            throws ExecutionException, InterruptedException, TimeoutException {
        return future.get(timeoutNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public <T extends @Nullable Object> CompletableFuture<T> orTimeout(CompletableFuture<T> future, Duration timeout) {
        return future.orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS);
    }

    @Override
    public void sleep(Duration duration) throws InterruptedException {
        Thread.sleep(duration);
    }

    @Override
    public void park(long timeoutNanos) {
        LockSupport.parkNanos(timeoutNanos);
    }
}
