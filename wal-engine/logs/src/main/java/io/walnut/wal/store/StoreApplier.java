package io.walnut.wal.store;

import io.walnut.wal.DurableListener;
import io.walnut.wal.WalException;
import io.walnut.wal.WalPoisonedException;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies commands to the index in the order of their LSNs, as soon as they are durable, and completes the futures of their
 * results. The thread that learns that commands are durable applies them on behalf of all callers.
 */
final class StoreApplier implements DurableListener {
    private final LogStateMachine state;
    private final ReentrantLock applying = new ReentrantLock();
    private final Map<Long, Condition> readers = new HashMap<>(); // by the id of their log; guarded by applying
    private final Queue<Pending> pending = new ConcurrentLinkedQueue<>(); // in the order of their LSNs
    private long appliedLsn; // LSN of the next command to apply; guarded by applying
    private volatile @Nullable Exception failure; // written under applying
    private @Nullable WalException broken; // the index may hold a part of a command; guarded by applying

    private record Pending(long lsn, ByteBuffer command, CompletableFuture<Result> result) {}

    private record Done(CompletableFuture<Result> future, Result result) {}

    StoreApplier(LogStateMachine state, long nextLsn) {
        this.state = state;
        this.appliedLsn = nextLsn;
        state.addListener(new LogStateMachine.Listener() {
            @Override
            public void changed(long logId) { // called within applyBelow, which holds the lock
                Condition waiting = readers.get(logId);
                if (waiting != null) {
                    waiting.signalAll();
                }
            }
        });
    }

    /**
     * Adds a command that was written to the WAL. Must be called in the order of the LSNs. Keeps a reference to
     * {@code command}.
     */
    CompletableFuture<Result> add(long lsn, ByteBuffer command) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        pending.add(new Pending(lsn, command, result));
        Exception cause = failure;
        if (cause != null) {
            fail(cause); // the failure was reported before the command was pending
        }
        return result;
    }

    /** Applies all pending commands below {@code lsn}. */
    void applyBelow(long lsn) {
        List<Done> done = List.of();
        WalException defect = null;
        applying.lock();
        try {
            // After a failure, apply nothing: commands before the pending ones were not applied.
            for (Pending next = failure == null ? pending.peek() : null;
                    next != null && next.lsn < lsn;
                    next = pending.peek()) {
                if (done.isEmpty()) {
                    done = new ArrayList<>();
                }
                done.add(new Done(next.result, state.apply(next.lsn, next.command)));
                pending.remove();
                appliedLsn = next.lsn + 1;
            }
        } catch (RuntimeException | Error e) {
            // Without this command, later ones would be given other offsets than after the next open.
            defect = new WalPoisonedException(
                    "applying a command failed: " + e + "; close the store and open it again", e);
            broken = defect;
            failure = defect;
        } finally {
            applying.unlock();
        }
        // Without the lock, because dependent actions may take long or call the store.
        done.forEach(each -> each.future.complete(each.result));
        if (defect != null) {
            fail(defect);
        }
    }

    @Override
    public void onDurable(long durableLsn) {
        applyBelow(durableLsn);
    }

    @Override
    public void onPoisoned(WalException cause) {
        fail(cause);
    }

    /** Fails all pending commands. Whether they are durable remains unknown until the store is opened again. */
    void fail(Exception cause) {
        List<Pending> failed = new ArrayList<>();
        applying.lock(); // otherwise applyBelow could look at one command and then remove the one after it
        try {
            failure = cause;
            for (Pending next = pending.poll(); next != null; next = pending.poll()) {
                failed.add(next);
            }
            readers.values()
                    .forEach(Condition::signalAll); // nothing more will be applied, so nobody must go on waiting
        } finally {
            applying.unlock();
        }
        failed.forEach(each -> each.result.completeExceptionally(cause));
    }

    /** Returns whether a command that was written to the WAL but not applied yet appends to the log. */
    boolean isAppendingTo(long logId) {
        applying.lock(); // otherwise a command could be neither pending nor applied
        try {
            return pending.stream().anyMatch(each -> appendsTo(each.command, logId));
        } finally {
            applying.unlock();
        }
    }

    private static boolean appendsTo(ByteBuffer command, long logId) {
        try {
            return Command.decode(command) instanceof Command.Append append
                    && append.items().stream().anyMatch(item -> item.logId() == logId);
        } catch (MalformedException e) {
            return false;
        }
    }

    /** The index after all commands below {@code nextLsn}. The image must be closed. */
    record Captured(long nextLsn, ImageCapture image) {}

    /** @throws WalException if a command was applied in part */
    Captured capture() throws WalException {
        applying.lock();
        try {
            return new Captured(checkedLsn(), state.capture());
        } finally {
            applying.unlock();
        }
    }

    /** Like {@link #appliedLsn}, but fails if a command was applied in part. */
    long checkedLsn() throws WalException {
        applying.lock();
        try {
            if (broken != null) {
                throw broken;
            }
            return appliedLsn;
        } finally {
            applying.unlock();
        }
    }

    long appliedLsn() {
        applying.lock();
        try {
            return appliedLsn;
        } finally {
            applying.unlock();
        }
    }

    /**
     * Waits until the condition is true, and checks it again whenever a command has changed the log. Returns false after the timeout.
     *
     * @throws WalException if the WAL has failed, so that nothing more will be applied
     */
    boolean await(long logId, BooleanSupplier condition, Duration timeout) throws WalException, InterruptedException {
        long nanos = TimeUnit.NANOSECONDS.convert(timeout); // saturates: a huge timeout waits forever
        applying.lockInterruptibly();
        try {
            while (!condition.getAsBoolean()) {
                if (failure instanceof WalException poisoned) {
                    throw poisoned;
                }
                if (nanos <= 0) {
                    return false;
                }
                nanos = awaitChange(logId, nanos);
            }
            return true;
        } finally {
            applying.unlock();
        }
    }

    /** Like {@link Condition#awaitNanos}. The caller holds the lock. */
    @SuppressWarnings("WaitNotInLoop") // the caller loops
    private long awaitChange(long logId, long nanos) throws InterruptedException {
        Condition changed = readers.computeIfAbsent(logId, _ -> applying.newCondition());
        try {
            return changed.awaitNanos(nanos);
        } finally {
            // Readers that were signalled and wait for the lock do not count, but they look the condition up again.
            if (!applying.hasWaiters(changed)) {
                readers.remove(logId, changed);
            }
        }
    }
}
