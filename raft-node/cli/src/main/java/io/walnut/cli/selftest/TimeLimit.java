package io.walnut.cli.selftest;

import com.google.common.base.Throwables;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Bounds work that has no timeout of its own, such as a write to a disk or a socket. */
final class TimeLimit {
    private TimeLimit() {}

    /** Runs the work in a virtual thread, whose interruption closes the socket or channel that it waits for. */
    static <T> T call(Duration limit, Callable<T> work) throws IOException, InterruptedException {
        FutureTask<T> task = new FutureTask<>(work);
        Thread.ofVirtual().start(task);
        try {
            return task.get(limit.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new IOException("no answer within " + limit.toSeconds() + " s", e);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            Throwables.throwIfInstanceOf(cause, IOException.class);
            Throwables.throwIfUnchecked(cause);
            throw new IOException(cause);
        } finally {
            // In another thread, because closing a channel waits for the write that hangs.
            Thread.ofVirtual().start(() -> task.cancel(true));
        }
    }
}
