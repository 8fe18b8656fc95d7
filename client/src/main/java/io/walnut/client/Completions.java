package io.walnut.client;

import java.util.ArrayDeque;
import java.util.concurrent.locks.ReentrantLock;

/** Completes futures in order, by one thread at a time, and never with the lock held. Thread-safe. */
final class Completions {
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
            try {
                next.run();
            } finally {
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
