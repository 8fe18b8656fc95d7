package io.walnut.node.raft.storage;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.metrics.AppendTraces;
import io.walnut.node.raft.storage.VisibleEntries.Bounds;
import io.walnut.wal.DurableListener;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The last entry that is durable, and the futures of later ones. When entries become durable, the index moves first. Then the
 * division is notified, so that a leader can count its own copy, and then the futures complete. Thread-safe.
 */
final class FlushIndex {
    private static final Logger LOG = LoggerFactory.getLogger(FlushIndex.class);
    /** Not the common pool, whose few threads others may block. */
    private static final Executor OTHER_THREAD = Thread::startVirtualThread;

    private final Wal wal;
    private final VisibleEntries visible;
    private final Runnable commitEvent;
    private final PendingWrites pending = new PendingWrites();
    final AppendTraces traces = new AppendTraces();

    /** Incremented before and after entries are removed or replaced, so it is odd during such a change. */
    final AtomicLong shrinks = new AtomicLong();
    /** The threads that are in {@link #sync}, and notify the division themselves. */
    private final Set<Thread> syncing = ConcurrentHashMap.newKeySet();

    private boolean shrinking; // guarded by this
    private volatile long index = RaftLog.INVALID_LOG_INDEX; // changed with this locked

    /** @param commitEvent tells the division that the index has moved; may wait for the lock of the log */
    FlushIndex(Wal wal, VisibleEntries visible, Runnable commitEvent) {
        this.wal = wal;
        this.visible = visible;
        this.commitEvent = commitEvent;
    }

    long get() {
        return index;
    }

    /** To be called once, when the log is opened. */
    synchronized void start(long durable) {
        index = durable;
    }

    CompletableFuture<Long> whenDurable(long entry) {
        CompletableFuture<Long> future = pending.add(entry);
        if (index >= entry) {
            pending.completeUpTo(index);
        }
        return future;
    }

    /** See {@link WalRaftLog#sync}. */
    void sync() {
        syncing.add(Thread.currentThread());
        try {
            long end = wal.endLsn();
            if (wal.durableLsn() < end) {
                wal.awaitDurable(end - 1);
            }
        } catch (WalException e) {
            // A truncation or the close has synced everything, or the failure is reported to the listener.
            LOG.debug("a sync was not completed", e);
        } finally {
            syncing.remove(Thread.currentThread());
        }
    }

    /** Advances the index after each sync of the WAL from now on. */
    void followWal(Consumer<WalException> onPoisoned) {
        wal.addDurableListener(new DurableListener() {
            @Override
            public void onDurable(long durableLsn) {
                advance();
            }

            @Override
            public void onPoisoned(WalException cause) {
                onPoisoned.accept(cause);
            }
        });
    }

    /** Called by the thread of the WAL that has synced, in order. Never called with the write lock of the log. */
    private void advance() {
        Runnable completion;
        synchronized (this) {
            if (shrinking) {
                return;
            }
            long durable = Math.min(wal.durableLsn() - 1, visible.last());
            if (durable <= index) {
                return;
            }
            traces.reached(AppendTrace.Step.LOCAL_SYNC, durable);
            index = durable;
            completion = pending.takeUpTo(durable); // taken here, because later entries may wait under the same indexes
        }
        try {
            if (!syncing.contains(Thread.currentThread())) {
                commitEvent.run();
            }
        } finally {
            completion.run();
        }
    }

    /**
     * Call this after entries have become visible. The WAL may have synced them earlier, when the index could not move yet. The index
     * is advanced in another thread, because notifying the division may wait for the lock that the caller holds.
     */
    void catchUp() {
        if (Math.min(wal.durableLsn() - 1, visible.last()) > index) {
            OTHER_THREAD.execute(this::advance);
        }
    }

    void fail(Throwable cause) {
        pending.fail(cause);
    }

    @FunctionalInterface
    interface WalChange {
        void run() throws IOException;
    }

    /**
     * Changes the WAL so that it ends at {@code remaining.last} and everything left is durable. The index is lowered before the
     * change and is never too high: if the change fails, entries in flight are not durable. Called with the write lock of the
     * log.
     *
     * @throws WalStorageFullException if there is no space for the change; nothing has changed
     */
    void shrink(WalChange change, Bounds remaining, long newIndex) throws IOException {
        Bounds old = visible.bounds();
        long flushed;
        long oldIndex;
        synchronized (this) {
            shrinking = true;
            oldIndex = index;
            flushed = Math.min(oldIndex, newIndex);
            index = flushed;
        }
        shrinks.incrementAndGet();
        visible.setBounds(remaining);
        try {
            change.run();
            visible.damage.narrow(newIndex + 1, Long.MAX_VALUE, OffsetRanges.NONE);
            flushed = newIndex;
        } catch (WalStorageFullException e) {
            visible.setBounds(old);
            flushed = oldIndex;
            throw e;
        } finally {
            shrinks.incrementAndGet();
            synchronized (this) {
                shrinking = false;
                index = flushed;
            }
            catchUp(); // syncs during the change were not reported, which matters if it was refused
        }
        OTHER_THREAD.execute(commitEvent);
        pending.completeUpTo(newIndex);
        pending.completeFrom(newIndex + 1);
    }
}
