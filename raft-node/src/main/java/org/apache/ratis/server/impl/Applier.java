package org.apache.ratis.server.impl;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.protocol.exceptions.AlreadyClosedException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.util.function.CheckedSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies committed entries, in place of Ratis's updater. The thread that has committed an entry also applies it, unless that could
 * make it wait. A separate thread does whatever needs the disk: entries that are not in memory, and configurations. A third
 * one writes snapshots.
 * Ratis's updater always switches threads, and can miss a commit for 100 ms. See ADR 27. Thread-safe.
 */
public final class Applier extends StateMachineUpdater {
    /** A thread that has other work applies entries for at most this long, and leaves the rest to the applier's thread. */
    private static final long MAX_INLINE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    private static final long HELD_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final RaftServerImpl server;
    private final RaftLog log;
    private final StateMachine stateMachine;
    private final Cache cache;
    private final LongConsumer onApplied;
    private final Thread thread;
    /** Held while the state machine is called. */
    private final ReentrantLock applying = new ReentrantLock();
    /** Taken before the server's lock. Unlike that monitor, it can be acquired with a timeout. */
    private final ReentrantLock appending = new ReentrantLock();

    private final AtomicReference<@Nullable CompletableFuture<Long>> snapshot = new AtomicReference<>();
    private final AtomicBoolean reload = new AtomicBoolean();

    private volatile long applied;
    private volatile boolean stopping;
    private volatile @Nullable Throwable failure;
    /** Whether {@link Commands#mayApply} has postponed the next entry. */
    private volatile boolean held;

    private volatile boolean writing;
    /** The thread of the last snapshot. */
    private volatile @Nullable Thread writer;
    /** Whether the thread that holds the server's lock will apply its commits after releasing it. Guarded by that lock. */
    private boolean deferred;

    /** A state machine that needs no transaction to apply a command, and answers its caller itself. A command is valid only during a call. */
    public interface Commands {
        /** Returns false to postpone a command, and with it all later entries. */
        boolean mayApply(long index, ByteBuffer command);

        void apply(long term, long index, ByteBuffer command);
    }

    /** A state machine that can go on applying while a snapshot is written. */
    public interface Snapshots {
        /** Called between two entries. The result must be called once; it writes the snapshot and returns its last index. */
        CheckedSupplier<Long, IOException> beginSnapshot() throws IOException;
    }

    /** An entry as the log stores it. Closing releases its bytes. */
    public interface SerializedEntry extends AutoCloseable {
        long term();

        long index();

        LogEntryBodyCase kind();

        /** Returns a view of the command, which is empty if the entry has none. */
        ByteBuffer command();

        /** Returns an object that stays valid after the release. */
        LogEntryProto parse() throws IOException;

        @Override
        void close();
    }

    /** Access to the entries of a log that is cheaper than Ratis's. */
    public interface Cache {
        /** Returns an entry without parsing it, if it is in memory. The caller must release it. */
        @Nullable
        SerializedEntry serializedIfCached(long index);

        /** Returns an entry without parsing it, or null if there is none. May wait for the disk. The caller must release it. */
        @Nullable
        SerializedEntry serialized(long index) throws IOException;

        /** Entries up to this index have been applied. */
        void applied(long index);
    }

    Applier(RaftServerImpl server, Cache cache) {
        super(
                server.getStateMachine(),
                server,
                server.getState(),
                RaftLog.INVALID_LOG_INDEX,
                server.getRaftServer().getProperties(),
                _ -> {});
        this.server = server;
        this.log = server.getRaftLog();
        this.stateMachine = server.getStateMachine();
        this.cache = cache;
        this.onApplied = server.getState().getReadRequests().getAppliedIndexConsumer();
        this.applied = log.getSnapshotIndex();
        this.thread =
                Thread.ofPlatform().daemon().name(server.getId() + "-apply").unstarted(this);
    }

    /** Returns null if the division runs on Ratis's updater. */
    public static @Nullable Applier of(RaftServer.Division division) {
        return ((RaftServerImpl) division).getState().getStateMachineUpdater() instanceof Applier own ? own : null;
    }

    /** Completes when the entry has been applied, or fails after Ratis's time limit for reads. */
    public static CompletableFuture<Long> whenApplied(RaftServer.Division division, long index) {
        return ((RaftServerImpl) division).getState().getReadRequests().waitToAdvance(index, () -> null);
    }

    /** Takes a snapshot and purges the log. Completes with the last index of the snapshot. */
    public CompletableFuture<Long> takeSnapshot() {
        var taken = snapshot.updateAndGet(asked -> asked == null ? new CompletableFuture<>() : asked);
        LockSupport.unpark(thread);
        return stopping ? CompletableFuture.failedFuture(closed()) : Objects.requireNonNull(taken);
    }

    /** Runs a leader's append, which may wait for the disk while it holds the server's lock. */
    public static <T> T appending(RaftServer.Division division, Supplier<T> append) {
        Applier applier = of(division);
        if (applier == null) {
            return append.get();
        }
        applier.appending.lock();
        try {
            return append.get();
        } finally {
            applier.appending.unlock();
        }
    }

    /** Runs a commit with the server's lock held, and then applies its entries. Returns false if an append keeps that lock. */
    boolean afterCommit(Runnable commit) {
        try {
            if (!appending.tryLock(MAX_INLINE_NANOS, TimeUnit.NANOSECONDS)) {
                return false;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
        try {
            synchronized (server) {
                deferred = true;
                try {
                    commit.run();
                } finally {
                    deferred = false;
                }
            }
        } finally {
            appending.unlock();
        }
        notifyUpdater();
        return true;
    }

    @Override
    void start() {
        onApplied.accept(applied);
        thread.start();
    }

    @Override
    void notifyUpdater() {
        if (!Thread.holdsLock(server)) {
            applyFromMemory();
        } else if (deferred) {
            return;
        }
        if (applied < log.getLastCommittedIndex() || failure != null) {
            LockSupport.unpark(thread);
        }
    }

    private void applyFromMemory() {
        if (applying.isHeldByCurrentThread() || applying.hasQueuedThreads() || !applying.tryLock()) {
            return;
        }
        try {
            long begin = System.nanoTime();
            while (!stopping && isDue(log.getLastCommittedIndex()) && System.nanoTime() - begin < MAX_INLINE_NANOS) {
                try (SerializedEntry entry = cache.serializedIfCached(applied + 1)) {
                    if (entry == null || entry.kind() == LogEntryBodyCase.CONFIGURATIONENTRY) {
                        return;
                    }
                    apply(entry);
                }
            }
        } catch (IOException | RuntimeException | Error e) {
            failure = e;
        } finally {
            applying.unlock();
        }
    }

    /** An installed snapshot moves the commit index beyond entries that were never committed. A reload is asked for before that. */
    private boolean isDue(long committed) {
        return applied < committed && !reload.get() && failure == null && !held;
    }

    /** Applies or postpones the next entry. */
    private void apply(SerializedEntry entry) throws IOException {
        if (entry.kind() == LogEntryBodyCase.STATEMACHINELOGENTRY && stateMachine instanceof Commands commands) {
            ByteBuffer command = entry.command();
            if (!commands.mayApply(entry.index(), command)) {
                held = true;
                return;
            }
            commands.apply(entry.term(), entry.index(), command);
        } else {
            var _ = server.applyLogToStateMachine(entry.parse()); // our state machine has finished when this returns
        }
        advance(entry.index());
    }

    private void advance(long index) {
        applied = index;
        cache.applied(index);
        onApplied.accept(index);
    }

    @Override
    void reloadStateMachine() {
        reload.set(true);
        LockSupport.unpark(thread);
    }

    @Override
    public void run() {
        while (failure == null && !stopping) {
            // Checked before each wait, because waiting for a lock consumes an unpark.
            if (applied < log.getLastCommittedIndex() || reload.get() || isSnapshotDue()) {
                work();
                if (held) { // sleep instead of parking, because each new commit would unpark this thread
                    Uninterruptibles.sleepUninterruptibly(HELD_PAUSE_NANOS, TimeUnit.NANOSECONDS);
                }
            } else {
                LockSupport.park(this);
            }
        }
        boolean failed = !stopping;
        stopping = true;
        Optional.ofNullable(snapshot.get()).ifPresent(asked -> asked.completeExceptionally(closed()));
        if (failed) {
            LOG.error("{}: cannot apply entry {}", server.getMemberId(), applied + 1, failure);
            server.close();
        }
    }

    private void work() {
        applying.lock();
        try {
            held = false;
            if (reload.getAndSet(false)) {
                stateMachine.reinitialize();
                advance(stateMachine.getLastAppliedTermIndex().getIndex());
            }
            for (long committed = log.getLastCommittedIndex(); isDue(committed) && !stopping; ) {
                try (SerializedEntry entry = cache.serialized(applied + 1)) {
                    if (!reload.get()) {
                        apply(Objects.requireNonNull(entry, "a committed entry is missing"));
                    }
                }
            }
            CompletableFuture<Long> asked =
                    reload.get() || failure != null || writing ? null : snapshot.getAndSet(null);
            if (asked != null) {
                takeSnapshot(asked);
            }
        } catch (IOException | RuntimeException | Error e) {
            failure = e;
        } finally {
            applying.unlock();
        }
    }

    private boolean isSnapshotDue() {
        return snapshot.get() != null && !writing;
    }

    /** Captures the state, and leaves the rest to a thread of its own. */
    private void takeSnapshot(CompletableFuture<Long> asked) {
        try {
            CheckedSupplier<Long, IOException> write;
            if (stateMachine instanceof Snapshots snapshots) {
                write = snapshots.beginSnapshot();
            } else {
                long index = stateMachine.takeSnapshot();
                write = () -> index;
            }
            writing = true;
            writer = Thread.ofPlatform()
                    .daemon()
                    .name(server.getId() + "-snapshot")
                    .start(() -> writeSnapshot(write, asked));
        } catch (IOException | UncheckedIOException e) {
            asked.completeExceptionally(e);
        }
    }

    private void writeSnapshot(CheckedSupplier<Long, IOException> write, CompletableFuture<Long> asked) {
        int kept = RaftServerConfigKeys.Snapshot.retentionFileNum(
                server.getRaftServer().getProperties());
        try {
            long index = write.get();
            stateMachine.getStateMachineStorage().cleanupOldSnapshots(new SnapshotRetentionPolicy() {
                @Override
                public int getNumSnapshotsRetained() {
                    return kept;
                }
            });
            if (index >= 0) {
                var _ = log.purge(index);
            }
            asked.complete(index);
        } catch (IOException | UncheckedIOException e) {
            asked.completeExceptionally(e);
        } catch (RuntimeException | Error e) {
            failure = e;
            asked.completeExceptionally(e);
        } finally {
            writing = false;
            LockSupport.unpark(thread);
        }
    }

    private IOException closed() {
        return new AlreadyClosedException(server.getMemberId() + " is closed");
    }

    @Override
    void stopAndJoin() throws InterruptedException {
        stopping = true;
        LockSupport.unpark(thread);
        if (!Thread.currentThread().equals(thread)) {
            thread.join();
        }
        Thread last = writer;
        if (last != null) {
            last.join();
        }
        applying.lock();
        try {
            stateMachine.close();
        } catch (IOException e) {
            LOG.warn("{}: cannot close the state machine", server.getMemberId(), e);
        } finally {
            applying.unlock();
        }
    }
}
