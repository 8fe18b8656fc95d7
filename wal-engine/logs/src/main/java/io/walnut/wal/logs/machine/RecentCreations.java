package io.walnut.wal.logs.machine;

import java.util.OptionalLong;

/**
 * Remembers the requests that created the latest logs, except those of a series. No result of a command depends on this, and images do not
 * hold it. Thread-safe.
 */
final class RecentCreations {
    private static final int CAPACITY = 4096;

    /** Pairs of a log's id and a request's id. */
    private final long[] slots = new long[2 * CAPACITY];

    synchronized void add(long logId, long requestId) {
        slots[slot(logId)] = logId;
        slots[slot(logId) + 1] = requestId;
    }

    synchronized OptionalLong requestOf(long logId) {
        return slots[slot(logId)] == logId ? OptionalLong.of(slots[slot(logId) + 1]) : OptionalLong.empty();
    }

    private static int slot(long logId) {
        return 2 * Math.floorMod(logId, CAPACITY);
    }
}
