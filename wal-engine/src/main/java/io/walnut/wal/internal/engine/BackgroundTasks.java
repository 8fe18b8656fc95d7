package io.walnut.wal.internal.engine;

import java.util.concurrent.ExecutorService;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs tasks one after the other in the background, or at once in the calling thread. Called with the log's mutex. */
final class BackgroundTasks {
    private static final Logger LOG = LoggerFactory.getLogger(BackgroundTasks.class);

    private final EngineState state;
    private final @Nullable ExecutorService executor; // null: in the calling thread
    private int tasks;
    private volatile @Nullable Thread worker; // the thread of the executor

    BackgroundTasks(EngineState state, @Nullable ExecutorService executor) {
        this.state = state;
        this.executor = executor;
    }

    /** Whether a task is running or queued. */
    boolean isBusy() {
        return tasks > 0;
    }

    /** Whether the calling thread is the executor's own. Called with or without the mutex. */
    boolean runsInCurrentThread() {
        return Thread.currentThread().equals(worker);
    }

    /**
     * Releases the mutex while the task runs.
     *
     * @return why the task will not run, if there is no thread for it
     */
    @Nullable
    Throwable run(Runnable task) {
        tasks++;
        if (executor == null) {
            state.mutex.unlock();
            try {
                task.run();
            } finally {
                state.mutex.lock();
                endTask();
            }
            return null;
        }
        try {
            executor.execute(() -> {
                worker = Thread.currentThread();
                try {
                    task.run();
                } finally {
                    state.mutex.lock();
                    try {
                        endTask();
                    } finally {
                        state.mutex.unlock();
                    }
                }
            });
            return null;
        } catch (RuntimeException | OutOfMemoryError e) {
            LOG.warn("no thread for the background work of {}, will try again", state.storage.describe(), e);
            endTask();
            return e;
        }
    }

    private void endTask() {
        tasks--;
        state.changed.signalAll();
        state.work.signal(); // the task may have failed and need another attempt
    }
}
