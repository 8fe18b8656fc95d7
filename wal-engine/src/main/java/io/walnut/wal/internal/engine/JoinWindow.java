package io.walnut.wal.internal.engine;

/**
 * A short wait before a write, so that one write serves more threads. Threads that waited for the last group are about to come
 * back with their next records. One write for all of them is faster for each than waiting for a write without them. The wait ends
 * when as many batches have come as the last group had, and after half the time that a write takes. If they do not come, little
 * time is lost, and the next group expects fewer. Called with the log's mutex.
 */
final class JoinWindow {
    private final EngineState state;
    private int lastBatches;
    private long lastWriteNanos;
    private boolean open;
    private boolean lastWasStaged;
    private volatile int joined; // batches of the next group, while the window is open

    JoinWindow(EngineState state) {
        this.state = state;
    }

    /** Whether a thread is about to write the next group. */
    boolean isOpen() {
        return open;
    }

    void wrote(long nanos) {
        lastWriteNanos = nanos;
    }

    /** The last batch was staged. Its thread says when to write, so no others are about to join. */
    void staged() {
        lastWasStaged = true;
    }

    void served(int batches) {
        lastBatches = batches;
    }

    /** Releases the mutex meanwhile. */
    @SuppressWarnings("ThreadPriorityCheck") // correctness does not depend on it, and the wait is bounded
    void await(WriteGroups groups) {
        if (lastBatches < 2 || lastWasStaged) {
            return;
        }
        open = true;
        try {
            long start = System.nanoTime();
            WriteGroup next = groups.next();
            joined = next == null ? 0 : next.batches();
            int expected = lastBatches;
            long limit = lastWriteNanos / 2;
            state.mutex.unlock();
            try {
                while (joined < expected && System.nanoTime() - start < limit) {
                    Thread.yield();
                }
            } finally {
                state.mutex.lock();
            }
        } finally {
            open = false;
        }
    }

    /**
     * A batch was added to {@code group}.
     *
     * @param largeEnough whether the group needs no further batches
     */
    void joined(WriteGroup group, boolean largeEnough) {
        lastWasStaged = false;
        if (open) {
            joined = group.batches() + (largeEnough ? lastBatches : 0);
        }
    }
}
