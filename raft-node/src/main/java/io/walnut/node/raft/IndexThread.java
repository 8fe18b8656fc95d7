package io.walnut.node.raft;

import io.walnut.node.net.RateLimitedWarnings;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;

/** The thread that writes, merges and repairs the index files of a member. */
final class IndexThread implements AutoCloseable {
    /** It looks for work this often even if it is not woken, and pauses this long after a failure. */
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private final String nodeId;
    private final LogsState state;
    private final SnapshotStore snapshots;
    private final LongSupplier freeBytes;
    private final RateLimitedWarnings warnings = new RateLimitedWarnings(IndexThread.class);
    private final Thread thread;
    private volatile boolean closed;

    IndexThread(String nodeId, LogsState state, SnapshotStore snapshots, LongSupplier freeBytes) {
        this.nodeId = nodeId;
        this.state = state;
        this.snapshots = snapshots;
        this.freeBytes = freeBytes;
        this.thread = Thread.ofPlatform().daemon().name(nodeId + "-index").unstarted(this::run);
    }

    /** To be called when the latest snapshot has been loaded. */
    void start() {
        state.onWork(() -> LockSupport.unpark(thread));
        thread.start();
    }

    private void run() {
        while (!closed) {
            try {
                if (!step()) {
                    LockSupport.parkNanos(this, PAUSE.toNanos());
                }
            } catch (IOException | RuntimeException | Error e) {
                if (!closed) {
                    warnings.warn("node=" + nodeId + " cannot write its index files; it tries again: " + e);
                }
                pause();
            }
        }
    }

    private boolean step() throws IOException {
        if (state.wasUpgradedSinceSnapshot()) {
            // An older release refuses the new snapshot. From an old one it would start, and skip the new commands.
            snapshots.outdate();
        }
        long repairs = repairs();
        try {
            return state.maintain(freeBytes.getAsLong());
        } finally {
            if (repairs() > repairs) {
                snapshots.outdate(); // they link to the damaged file
            }
        }
    }

    private long repairs() {
        return state.maintenance().map(IndexMaintenance::repairs).orElse(0L);
    }

    /** Ignores the wake-ups that each further command causes. */
    private void pause() {
        long end = System.nanoTime() + PAUSE.toNanos();
        while (!closed && end - System.nanoTime() > 0) {
            LockSupport.parkNanos(this, end - System.nanoTime());
        }
    }

    /** Waits for the current step, and closes the files. */
    @Override
    public void close() throws IOException {
        closed = true;
        LockSupport.unpark(thread);
        state.close();
    }
}
