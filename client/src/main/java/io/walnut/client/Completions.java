package io.walnut.client;

import java.util.ArrayDeque;
import java.util.concurrent.locks.ReentrantLock;

/** Completes futures in order, by one thread at a time, and never with the lock held. Thread-safe. */
final class Completions {
    /** How many actions the current thread is inside of. */
    private static final ThreadLocal<int[]> DEPTH = ThreadLocal.withInitial(() -> new int[1]);

    private final ReentrantLock lock;

    // Guarded by the lock.
    private final ArrayDeque<Runnable> queue = new ArrayDeque<>();
    private boolean running;

    /**
     * Written under the lock. A thread that has added an action sees it in {@link #run}, and runs it unless another thread does.
     */
    private volatile boolean empty = true;

    Completions(ReentrantLock lock) {
        this.lock = lock;
    }

    /** Returns whether the current thread is completing a future. Later appends cannot end until it returns. */
    static boolean isRunning() {
        return DEPTH.get()[0] > 0;
    }

    /** Adds an action. Must be called with the lock held; after releasing it, the caller must call {@link #run}. */
    void add(Runnable completion) {
        queue.add(completion);
        empty = false;
    }

    /** Runs the actions that have been added, unless another thread is doing so. Must be called without the lock. */
    void run() {
        while (!empty) {
            Runnable next;
            lock.lock();
            try {
                if (running || queue.isEmpty()) {
                    return;
                }
                running = true;
                next = queue.remove();
                empty = queue.isEmpty();
            } finally {
                lock.unlock();
            }
            int[] depth = DEPTH.get();
            depth[0]++;
            try {
                next.run();
            } finally {
                depth[0]--;
                lock.lock();
                try {
                    running = false;
                } finally {
                    lock.unlock();
                }
            }
        }
    }
}
