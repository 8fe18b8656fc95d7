package io.walnut.wal.internal.engine;

import io.walnut.wal.DurableListener;
import io.walnut.wal.WalException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notifies listeners that records have become durable, or that the log is poisoned. The thread that has just synced does so,
 * without holding the mutex or exclusive access. Only one thread notifies at a time, which keeps the calls in order. Other
 * threads do not wait for it, because it delivers their notifications too. A listener may therefore append and wait for
 * durability.
 *
 * <p>All methods but {@link #add} are called with the log's mutex, held once, which guards the fields.
 */
final class DurableNotifier {
    private static final Logger LOG = LoggerFactory.getLogger(DurableNotifier.class);

    private final EngineState state;
    private final List<DurableListener> listeners = new CopyOnWriteArrayList<>();
    private final PendingAppends pending = new PendingAppends();
    private @Nullable Thread notifyingThread;
    private long notifiedLsn;
    private boolean poisonNotified;

    DurableNotifier(EngineState state) {
        this.state = state;
    }

    void add(DurableListener listener) {
        listeners.add(listener);
    }

    /** Futures of single appends. They are completed before the listeners are notified. */
    PendingAppends pending() {
        return pending;
    }

    boolean isAnotherThreadNotifying() {
        return notifyingThread != null && !isNotifyingThread();
    }

    /** Whether the calling thread is in a listener. */
    boolean isNotifyingThread() {
        return Thread.currentThread().equals(notifyingThread);
    }

    /**
     * Whether appends must wait for a pending change of the segments, which they could otherwise starve. The change also waits
     * for a running listener, and that listener may wait for another thread's append. Appends therefore continue until the
     * listener returns, and no further notification is delivered before the change.
     */
    boolean blocksAppends() {
        return state.access.changeWaits()
                && !isNotifyingThread()
                && (state.access.hasChangeByListener() || !isAnotherThreadNotifying());
    }

    /** The log was truncated below the LSN that listeners were last notified of. */
    void durableLsnFell(long durableLsn) {
        pending.beforeTruncation();
        notifiedLsn = Math.min(notifiedLsn, durableLsn);
    }

    /** A change has moved the end of the log, without a sync that listeners should be notified of. */
    void durableLsnJumped(long durableLsn) {
        notifiedLsn = durableLsn;
    }

    /**
     * Delivers all pending notifications, including those that arise meanwhile. Stops if a change of the segments is waiting,
     * which delivers the rest when it is done. Releases the mutex while listeners run.
     */
    void notifyListeners() {
        if (notifyingThread != null) {
            return;
        }
        notifyingThread = Thread.currentThread();
        try {
            while (!state.access.changeWaits()) {
                long lsn = state.tail.durableLsn();
                WalException cause = state.lifecycle.failure();
                if (!pending.isEmpty() && complete()) {
                    continue;
                }
                if (lsn > notifiedLsn) {
                    notifiedLsn = lsn;
                    each(listener -> listener.onDurable(lsn));
                } else if (cause != null && !poisonNotified) {
                    poisonNotified = true;
                    each(listener -> listener.onPoisoned(cause));
                } else {
                    return;
                }
            }
        } finally {
            notifyingThread = null;
            state.changed.signalAll();
        }
    }

    /** Returns whether there were futures to complete. */
    private boolean complete() {
        WalException cause = state.lifecycle.failure();
        List<PendingAppends.Pending> done = pending.takeDone(state.tail.writtenLsn(), state.tail.durableLsn());
        List<PendingAppends.Pending> failed = cause == null ? List.of() : pending.takeAll();
        if (done.isEmpty() && failed.isEmpty()) {
            return false;
        }
        state.mutex.unlock();
        try {
            done.forEach(PendingAppends.Pending::complete);
            failed.forEach(append -> append.future().completeExceptionally(cause));
        } finally {
            state.mutex.lock();
        }
        return true;
    }

    private interface Notification {
        void to(DurableListener listener);
    }

    private void each(Notification notification) {
        if (listeners.isEmpty()) {
            return;
        }
        state.mutex.unlock();
        try {
            for (DurableListener listener : listeners) {
                try {
                    notification.to(listener);
                } catch (RuntimeException | Error e) {
                    LOG.error("a listener failed; the log continues", e);
                }
            }
        } finally {
            state.mutex.lock();
        }
    }
}
