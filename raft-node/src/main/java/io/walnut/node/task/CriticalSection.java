package io.walnut.node.task;

import com.google.common.base.Throwables;
import com.google.common.util.concurrent.Uninterruptibles;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Completes work even if the calling thread is interrupted, and keeps that thread's interrupt status. The work runs in another thread,
 * because an interrupt closes file channels, cancels HTTP requests, and makes Ratis abandon a start or a close halfway.
 */
public final class CriticalSection {
    /** Work with a result. */
    @FunctionalInterface
    public interface Computation<T, E extends Exception> {
        T get() throws E;
    }

    /** Work without a result. */
    @FunctionalInterface
    public interface Procedure<E extends Exception> {
        void run() throws E;
    }

    private CriticalSection() {}

    public static <E extends Exception> void run(Procedure<E> work) throws E {
        var _ = CriticalSection.<Boolean, E>call(() -> {
            work.run();
            return true;
        });
    }

    /** Returns the result of the work, or throws what it has thrown. */
    @SuppressWarnings("unchecked") // E is the only checked exception that the work can throw
    public static <T, E extends Exception> T call(Computation<T, E> work) throws E {
        FutureTask<T> task = new FutureTask<>(work::get);
        try {
            Thread.ofPlatform()
                    .name(Thread.currentThread().getName() + "-critical")
                    .start(task);
        } catch (OutOfMemoryError e) { // a process that has run out of threads must still be able to clean up
            task.run();
        }
        try {
            return Objects.requireNonNull(Uninterruptibles.getUninterruptibly(task));
        } catch (ExecutionException e) {
            Throwable cause = Objects.requireNonNull(e.getCause());
            Throwables.throwIfUnchecked(cause);
            throw (E) cause;
        }
    }
}
