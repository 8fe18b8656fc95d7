package io.walnut.wal.internal.engine;

import io.walnut.wal.DurableListener;
import io.walnut.wal.WalException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells listeners what has become durable, and that the log is poisoned. The thread that has just synced does so, when it holds
 * no lock and no turn. Only one thread tells at a time, which keeps the order; other threads leave their news to it and go on. A
 * listener may therefore append and wait for durability.
 *
 * <p>All methods but {@link #add} are called with the log's mutex, held once, which guards the fields.
 */
final class DurableNotifier {
    private static final Logger LOG = LoggerFactory.getLogger(DurableNotifier.class);

    private final EngineState state;
    private final List<DurableListener> listeners = new CopyOnWriteArrayList<>();
    private final PendingAppends pending = new PendingAppends();
    private @Nullable Thread teller;
    private long toldLsn;
    private boolean poisonTold;

    DurableNotifier(EngineState state) {
        this.state = state;
    }

    void add(DurableListener listener) {
        listeners.add(listener);
    }

    /** Futures of single appends. They are completed before the listeners are told. */
    PendingAppends pending() {
        return pending;
    }

    boolean someoneElseTells() {
        return teller != null && !iTell();
    }

    /** Whether the calling thread is in a listener. */
    boolean iTell() {
        return Thread.currentThread().equals(teller);
    }

    /**
     * Whether appends wait because a change of the segments does, which would otherwise never have its turn. The change also
     * waits for a listener that is being told, and that listener may wait for another thread's append. Appends therefore go on
     * until it returns, and no further news is told before the change.
     */
    boolean holdAppends() {
        return state.turns.changeWaits() && !iTell() && (state.turns.tellerChanges() || !someoneElseTells());
    }

    /** The log was truncated below what had been told. */
    void durableLsnFell(long durableLsn) {
        pending.beforeCut();
        toldLsn = Math.min(toldLsn, durableLsn);
    }

    /** A change has moved the end of the log, without a sync to tell of. */
    void durableLsnJumped(long durableLsn) {
        toldLsn = durableLsn;
    }

    /**
     * Tells all news, including those that arrive meanwhile, until a change of the segments waits, which tells the rest. Releases
     * the mutex while listeners run.
     */
    void tell() {
        if (teller != null) {
            return;
        }
        teller = Thread.currentThread();
        try {
            while (!state.turns.changeWaits()) {
                long lsn = state.tail.durableLsn();
                WalException cause = state.life.failure();
                if (!pending.isEmpty() && complete()) {
                    continue;
                }
                if (lsn > toldLsn) {
                    toldLsn = lsn;
                    each(listener -> listener.onDurable(lsn));
                } else if (cause != null && !poisonTold) {
                    poisonTold = true;
                    each(listener -> listener.onPoisoned(cause));
                } else {
                    return;
                }
            }
        } finally {
            teller = null;
            state.changed.signalAll();
        }
    }

    /** Returns whether there were futures to complete. */
    private boolean complete() {
        WalException cause = state.life.failure();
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

    private interface News {
        void to(DurableListener listener);
    }

    private void each(News news) {
        if (listeners.isEmpty()) {
            return;
        }
        state.mutex.unlock();
        try {
            for (DurableListener listener : listeners) {
                try {
                    news.to(listener);
                } catch (RuntimeException | Error e) {
                    LOG.error("a listener failed; the log goes on", e);
                }
            }
        } finally {
            state.mutex.lock();
        }
    }
}
