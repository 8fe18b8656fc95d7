package io.walnut.node.raft.repair;

import io.walnut.node.task.Environment;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;

/** The time of a member's jobs, and every way in which they wait. Once the member stops, waits throw {@link CancellationException}. */
final class JobClock {
    static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private final Environment environment;
    private final long started;
    private final CompletableFuture<Boolean> stopped = new CompletableFuture<>();
    private long pacedUntil;

    JobClock(Environment environment) {
        this.environment = environment;
        this.started = environment.nanoTime();
    }

    /** Returns the nanoseconds since the start. */
    long now() {
        return environment.nanoTime() - started;
    }

    /** Returns a time of {@link #now} as milliseconds since the epoch, which outlast a restart. */
    long epochMs(long time) {
        return environment.millis() - TimeUnit.NANOSECONDS.toMillis(now() - time);
    }

    /** Limits reads to {@code rate} bytes per second. */
    void pace(int bytes, long rate) {
        pacedUntil = Math.max(pacedUntil, now() - SECOND / 10) + bytes * SECOND / rate;
        waitUntil(pacedUntil);
    }

    void waitUntil(long time) {
        while (now() < time && !isStopped()) {
            environment.park(time - now());
        }
        requireRunning();
    }

    <T> CompletableFuture<T> withTimeout(CompletableFuture<T> call, Duration timeout) {
        return environment.orTimeout(call, timeout);
    }

    /** Waits for the answer to a call that has a timeout. */
    <T> T await(CompletableFuture<T> call) throws IOException {
        try {
            var _ = CompletableFuture.anyOf(stopped, call).join();
        } catch (CompletionException e) {
            throw new IOException(String.valueOf(e.getCause()), e);
        }
        requireRunning();
        return call.resultNow();
    }

    /** Thread-safe. The caller must then unpark the thread of the jobs. */
    void stop() {
        stopped.complete(true);
    }

    boolean isStopped() {
        return stopped.isDone();
    }

    private void requireRunning() {
        if (isStopped()) {
            throw new CancellationException();
        }
    }
}
