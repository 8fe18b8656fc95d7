package io.walnut.node.raft.storage;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/** The running calls to the disk whose delay does not show in the indexes of the log: votes, and what a leader prepares for followers. Thread-safe. */
public final class DiskCalls {
    private final LongSupplier nanoClock;
    private final Set<Call> running = ConcurrentHashMap.newKeySet();

    /** A call that is running until it is closed. */
    public final class Call implements AutoCloseable {
        private final long begunNanos = nanoClock.getAsLong();

        private Call() {}

        @Override
        public void close() {
            running.remove(this);
        }
    }

    DiskCalls(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    public Call begin() {
        Call call = new Call();
        running.add(call);
        return call;
    }

    /** Returns whether a call has been running for this long. Never blocks. */
    public boolean anyRunsFor(Duration time) {
        long now = nanoClock.getAsLong();
        return running.stream().anyMatch(call -> now - call.begunNanos >= time.toNanos());
    }
}
