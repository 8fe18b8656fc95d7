package io.walnut.node.raft.snapshot;

import io.walnut.wal.logs.check.Threshold;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Works on several files at a time. */
public final class Parallel {
    private static final int THREADS = 4;

    /** Must end when its thread is interrupted. */
    @FunctionalInterface
    public interface Task<T, R> {
        R run(T item) throws IOException, InterruptedException;
    }

    private Parallel() {}

    /** Returns the results in the order of the items. The first failure stops the other tasks; none runs after the return. */
    public static <T, R> List<R> map(List<T> items, Task<T, R> task) throws IOException, InterruptedException {
        return map(items, Threshold.FILES_AT_ONCE.or(THREADS), task);
    }

    static <T, R> List<R> map(List<T> items, int atOnce, Task<T, R> task) throws IOException, InterruptedException {
        if (atOnce == 1) {
            List<R> results = new ArrayList<>();
            for (T item : items) {
                results.add(task.run(item));
            }
            return Collections.unmodifiableList(results);
        }
        ExecutorService threads = Executors.newFixedThreadPool(
                atOnce, Thread.ofPlatform().daemon().name("snapshot-copy").factory());
        try {
            var ended = new ExecutorCompletionService<R>(threads);
            List<Future<R>> results = items.stream()
                    .map(item -> ended.submit(() -> task.run(item)))
                    .toList();
            for (int i = 0; i < items.size(); i++) {
                ended.take().get();
            }
            return results.stream().map(Future::resultNow).toList();
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case IOException failure -> throw failure;
                case RuntimeException failure -> throw failure;
                case null, default -> throw new IOException(e);
            }
        } finally {
            threads.shutdownNow();
            threads.close();
        }
    }
}
