package io.walnut.node.raft.storage;

import java.util.concurrent.atomic.AtomicLongArray;

/**
 * A cache of the newest entries' tags, readable without a lock or I/O, because a leader looks up a few tags each time it
 * advances the commit index. One thread at a time writes, in index order; any thread reads.
 */
final class RecentTags {
    /** Returned for an index that is not held. Tags are never negative, because terms are not. */
    static final long UNKNOWN = -1;

    private final AtomicLongArray tags;
    private final int mask;

    /**
     * Invariant: every index in {@code [first, end)} with {@code end - index < capacity} is held. The one at distance
     * {@code capacity} does not count, because it may be overwritten already: {@code end} moves after the tag is written.
     */
    private volatile long first;

    private volatile long end;

    /** @param capacity a power of two */
    RecentTags(int capacity, long firstIndex) {
        this.tags = new AtomicLongArray(capacity);
        this.mask = capacity - 1;
        this.first = firstIndex;
        this.end = firstIndex;
    }

    /** Adds a tag. {@code index} must follow the last one. */
    void put(long index, long tag) {
        tags.set((int) index & mask, tag);
        end = index + 1;
    }

    /** Forgets the tags from {@code index} on. Older tags that these had overwritten do not count as held again. */
    void truncate(long index) {
        first = Math.max(first, end - tags.length() + 1);
        end = Math.min(end, index);
        first = Math.min(first, end);
    }

    /** Forgets everything; the next put is at {@code index}. */
    void reset(long index) {
        end = Long.MIN_VALUE;
        first = index;
        end = index;
    }

    /** Returns the tag, or {@link #UNKNOWN}. */
    long get(long index) {
        if (index < first || index >= end || end - index >= tags.length()) {
            return UNKNOWN;
        }
        long tag = tags.get((int) index & mask);
        // The writer may have overwritten the slot meanwhile.
        return index >= first && index < end && end - index < tags.length() ? tag : UNKNOWN;
    }
}
