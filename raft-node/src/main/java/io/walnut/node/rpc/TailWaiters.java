package io.walnut.node.rpc;

import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.LogIndex;
import java.time.Duration;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/**
 * Wakes tails when they have something to do. A change of a log wakes only the tails of that log. The thread that applies entries
 * just queues the log, and a separate thread wakes its tails, of which there may be thousands. That thread also wakes the tails whose
 * heartbeat is due, and those that must leave a stale node. Thread-safe.
 */
final class TailWaiters implements LogIndex.Listener, AutoCloseable {
    /** Heartbeats are sent in steps of this length, so that those of one connection share a write. */
    static final Duration TICK = Duration.ofMillis(100);

    private final NodeLogs logs;
    private final Thread waker;
    private final Map<Long, LogTails> byLog = new ConcurrentHashMap<>();
    /** The same tails as in {@link #byLog}. */
    private final Set<Waiter> all = ConcurrentHashMap.newKeySet();
    /** Holds each log at most once. */
    private final Queue<LogTails> changed = new ConcurrentLinkedQueue<>();

    private final AtomicBoolean replaced = new AtomicBoolean();
    private volatile boolean closed;

    /** Owned by the waker. */
    private long nextTickNanos = System.nanoTime();

    private record LogTails(Set<Waiter> waiters, AtomicBoolean queued) {}

    /** The registration of one tail, whose thread calls the methods. */
    final class Waiter implements AutoCloseable {
        private final Thread thread = Thread.currentThread();
        private final long logId;
        private final boolean leavesStaleNode;
        private volatile boolean woken;
        private volatile boolean hasDeadline;
        private volatile long deadlineNanos;

        private Waiter(long logId, boolean leavesStaleNode) {
            this.logId = logId;
            this.leavesStaleNode = leavesStaleNode;
        }

        /** Must be called before the tail looks at its log. Any change after this call ends the next {@link #await}. */
        void reset() {
            woken = false;
        }

        /** Makes {@link #await} return within a tick after this value of {@link System#nanoTime}. */
        void wakeAt(long nanos) {
            deadlineNanos = nanos;
            hasDeadline = true;
        }

        /** Waits until the tail may have something to do. Also returns if the thread is unparked or interrupted. */
        void await() {
            // The flag is needed because waiting for a lock can consume an unpark.
            if (!woken && !closed) {
                LockSupport.park(TailWaiters.this);
            }
        }

        private void wake() {
            woken = true;
            LockSupport.unpark(thread);
        }

        @Override
        public void close() {
            all.remove(this);
            byLog.computeIfPresent(logId, (_, tails) -> {
                tails.waiters.remove(this);
                return tails.waiters.isEmpty() ? null : tails;
            });
        }
    }

    TailWaiters(NodeLogs logs) {
        this.logs = logs;
        this.waker = Thread.ofPlatform().daemon().name("tail-waker").unstarted(this::run);
        waker.start();
        logs.addListener(this);
    }

    /** Registers the current thread as a tail of a log. */
    Waiter register(long logId, boolean leavesStaleNode) {
        Waiter waiter = new Waiter(logId, leavesStaleNode);
        byLog.compute(logId, (_, known) -> {
            LogTails tails = known != null ? known : new LogTails(ConcurrentHashMap.newKeySet(1), new AtomicBoolean());
            tails.waiters.add(waiter);
            return tails;
        });
        all.add(waiter);
        LockSupport.unpark(waker); // it does not tick while there are no tails
        return waiter;
    }

    @Override
    public void changed(long logId) {
        LogTails tails = byLog.get(logId);
        if (tails != null && tails.queued.compareAndSet(false, true)) {
            changed.add(tails);
            LockSupport.unpark(waker);
        }
    }

    @Override
    public void replaced() {
        replaced.set(true);
        LockSupport.unpark(waker);
    }

    private void run() {
        PeriodicTask wake = new PeriodicTask("wake the readers that wait for records", this::wakeDue);
        while (!closed) {
            // These are checked here, because the task may have consumed an unpark.
            if (changed.isEmpty() && !replaced.get()) {
                LockSupport.parkNanos(this, all.isEmpty() ? Long.MAX_VALUE : nextTickNanos - System.nanoTime());
            }
            wake.run();
        }
    }

    private void wakeDue() {
        if (replaced.getAndSet(false)) {
            all.forEach(Waiter::wake);
        }
        LogTails tails = changed.poll();
        if (tails != null) {
            tails.queued.set(false); // first, so that a change from now on queues the log again
            tails.waiters.forEach(Waiter::wake);
        }
        long now = System.nanoTime();
        if (now - nextTickNanos >= 0) {
            nextTickNanos = now + TICK.toNanos();
            tick(now);
        }
    }

    private void tick(long nowNanos) {
        boolean stale = logs.stale().isPresent();
        for (Waiter waiter : all) {
            boolean due =
                    (stale && waiter.leavesStaleNode) || (waiter.hasDeadline && nowNanos - waiter.deadlineNanos >= 0);
            if (due && !waiter.woken) {
                waiter.wake();
            }
        }
    }

    @Override
    public void close() {
        logs.removeListener(this);
        closed = true;
        LockSupport.unpark(waker);
        all.forEach(Waiter::wake);
    }

    boolean isClosed() {
        return closed;
    }
}
