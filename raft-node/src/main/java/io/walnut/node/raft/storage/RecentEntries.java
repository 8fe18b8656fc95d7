package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.Entry;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A cache of the newest entries, bounded in bytes and number. A leader's appenders, the thread that applies entries and the readers of a busy
 * member read from it. It always holds the newest entry, whatever its size. One thread at a time writes; any thread reads without a lock.
 */
final class RecentEntries {
    /** Small entries are in the page cache, so more of them would only burden the garbage collector. */
    static final int MAX_APPLIED_ENTRIES = 2048;

    private final AtomicReferenceArray<@Nullable Entry> slots;
    private final int mask;
    private volatile long applied = -1;
    private final long maxBytes;
    private final long maxAppliedBytes;

    // Owned by the writer. Invariant: exactly the entries in [first, end) are held.
    private long first;
    private long end;
    private long bytes;

    /**
     * @param capacity a power of two
     * @param maxBytes above this size, the oldest entry is dropped if it has not been applied
     * @param maxAppliedBytes the same if it has been applied
     */
    RecentEntries(int capacity, long maxBytes, long maxAppliedBytes, long firstIndex) {
        this.maxAppliedBytes = maxAppliedBytes;
        this.slots = new AtomicReferenceArray<>(capacity);
        this.mask = capacity - 1;
        this.maxBytes = maxBytes;
        this.first = firstIndex;
        this.end = firstIndex;
    }

    /** Adds the entry, whose index must follow the last one. */
    void put(Entry entry) {
        long index = entry.index();
        bytes += entry.size();
        while (first < index && isOverLimit(index)) {
            drop(first++);
        }
        slots.set((int) index & mask, entry.retain());
        end = index + 1;
    }

    /** Notes that entries up to this index are applied. Any thread may call it. */
    void applied(long index) {
        applied = index;
    }

    private boolean isOverLimit(long newest) {
        return first <= applied
                ? bytes > maxAppliedBytes || newest - first > Math.min(mask, MAX_APPLIED_ENTRIES)
                : bytes > maxBytes || newest - first > mask;
    }

    /** Forgets the entries from {@code index} on; the next put is at {@code index}. */
    void truncate(long index) {
        while (end > index && end > first) {
            drop(--end);
        }
        if (end < first || end > index) {
            reset(index);
        }
    }

    /** Forgets everything; the next put is at {@code index}. */
    void reset(long index) {
        while (first < end) {
            drop(first++);
        }
        first = index;
        end = index;
    }

    /** The caller must release the result. */
    @Nullable
    Entry get(long index) {
        Entry entry = slots.get((int) index & mask);
        return entry != null && entry.index() == index && entry.tryRetain() ? entry : null;
    }

    private void drop(long index) {
        Entry entry = slots.getAndSet((int) index & mask, null);
        if (entry != null) {
            bytes -= entry.size();
            entry.close();
        }
    }
}
