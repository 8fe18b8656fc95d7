package io.walnut.wal.internal.engine;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Threads whose records are done. They are woken without the mutex, which they may want at once. Called with the mutex. */
final class WaitersToWake {
    private final ReentrantLock mutex;
    private List<Thread> waiters = new ArrayList<>();
    private @Nullable List<Thread> spare = new ArrayList<>();

    WaitersToWake(ReentrantLock mutex) {
        this.mutex = mutex;
    }

    void add(WriteGroup group) {
        group.moveWaitersTo(waiters);
    }

    /** Releases the mutex meanwhile. */
    void wake() {
        List<Thread> woken = waiters;
        if (woken.isEmpty()) {
            return;
        }
        waiters = spare == null ? new ArrayList<>() : spare;
        spare = null;
        mutex.unlock();
        for (int i = 0; i < woken.size(); i++) {
            LockSupport.unpark(woken.get(i));
        }
        woken.clear();
        mutex.lock();
        spare = woken;
    }
}
