package io.walnut.node.raft.state;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongConsumer;

/** Notifies listeners of the last entry that this member has applied. One thread calls {@link #advance}; the rest is thread-safe. */
public final class AppliedSignal {
    private final List<LongConsumer> listeners = new CopyOnWriteArrayList<>();

    private volatile long index = -1;

    /** Returns the index of the last applied entry, or -1 if there is none. */
    public long index() {
        return index;
    }

    public void add(LongConsumer listener) {
        listeners.add(listener);
    }

    /** Calls the listeners in the current thread, which is the one that applies entries. They must return at once. */
    public void advance(long newIndex) {
        index = newIndex;
        for (LongConsumer listener : listeners) {
            listener.accept(newIndex);
        }
    }
}
