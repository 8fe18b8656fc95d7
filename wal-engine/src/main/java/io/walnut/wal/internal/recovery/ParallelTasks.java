package io.walnut.wal.internal.recovery;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadFactory;

/** Runs independent tasks of an open in parallel. */
final class ParallelTasks {
    private ParallelTasks() {}

    /** The task with that number, from 0. */
    interface Work<T> {
        T on(int i) throws IOException;
    }

    /**
     * Runs {@code count} tasks and adds their results to {@code done}, in order. If one fails, the results of the others are
     * there.
     *
     * @param atOnce 1 to run them in the calling thread
     */
    static <T> void each(int atOnce, int count, Work<T> work, List<T> done) throws IOException {
        each(atOnce, count, work, done, Executors.defaultThreadFactory());
    }

    static <T> void each(int atOnce, int count, Work<T> work, List<T> done, ThreadFactory threads) throws IOException {
        int workers = Math.min(atOnce, count);
        if (workers > 1) {
            inParallel(workers, count, work, done, threads);
            return;
        }
        for (int i = 0; i < count; i++) {
            done.add(work.on(i));
        }
    }

    /** An interrupt is reported when all tasks are done, because the files that they have opened must be closed. */
    private static <T> void inParallel(int workers, int count, Work<T> work, List<T> done, ThreadFactory threads)
            throws IOException {
        boolean interrupted = false;
        Throwable failure = null;
        try (ExecutorService pool = Executors.newFixedThreadPool(workers, threads)) {
            Deque<Future<T>> futures = new ArrayDeque<>();
            try {
                for (int i = 0; i < count; i++) {
                    int number = i;
                    futures.add(pool.submit(() -> work.on(number)));
                }
            } catch (RuntimeException | Error e) {
                // No more threads. The results of the other tasks are still needed, to be closed.
                failure = e;
            }
            while (!futures.isEmpty()) {
                try {
                    done.add(futures.getFirst().get());
                    futures.removeFirst();
                } catch (ExecutionException e) {
                    failure = e.getCause();
                    futures.removeFirst();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        // Waiting for a task that has finished already does not notice an interrupt.
        if (interrupted || Thread.currentThread().isInterrupted()) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while opening segments", failure);
        }
        switch (failure) {
            case null -> {}
            case IOException io -> throw io;
            case RuntimeException defect -> throw defect;
            case Error error -> throw error;
            default -> throw new IOException(failure);
        }
    }
}
