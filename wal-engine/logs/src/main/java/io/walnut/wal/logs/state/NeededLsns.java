package io.walnut.wal.logs.state;

import io.walnut.wal.logs.check.Violations;
import java.util.Arrays;
import java.util.Optional;

/**
 * The logs that have records, in a heap ordered by the lowest LSN that each of them needs. Each log knows its place in the
 * heap. Takes eight bytes per log, and is guarded by its monitor.
 */
public final class NeededLsns {
    private LogState[] heap = new LogState[16]; // Invariant: a parent does not need a higher LSN than its children
    private int size;

    /** Updates the place of a log after its first record has changed. */
    public synchronized void update(LogState log) {
        long needed = log.firstNeeded();
        if (needed == log.neededLsn) {
            return;
        }
        if (needed == LogState.NEEDS_NONE) {
            remove(log);
            return;
        }
        if (log.neededLsn == LogState.NEEDS_NONE) {
            if (size == heap.length) {
                heap = Arrays.copyOf(heap, size + size / 2);
            }
            log.neededLsn = needed;
            place(log, size++);
            up(log);
        } else {
            log.neededLsn = needed;
            up(log);
            down(log);
        }
    }

    private void remove(LogState log) {
        if (log.neededLsn == LogState.NEEDS_NONE) {
            return;
        }
        log.neededLsn = LogState.NEEDS_NONE;
        LogState last = heap[--size];
        heap[size] = null;
        if (last != log) {
            place(last, log.heapPlace);
            up(last);
            down(last);
        }
    }

    /** Returns the lowest LSN that any log needs, or {@link LogState#NEEDS_NONE}. */
    public synchronized long lowest() {
        return size == 0 ? LogState.NEEDS_NONE : heap[0].neededLsn;
    }

    /** Returns the log that needs the lowest LSN. */
    public synchronized Optional<LogState> oldest() {
        return size == 0 ? Optional.empty() : Optional.of(heap[0]);
    }

    public synchronized void checkInvariants(Violations violations) {
        for (int at = 0; at < size; at++) {
            violations.check(
                    heap[at].heapPlace == at && heap[(at - 1) / 2].neededLsn <= heap[at].neededLsn,
                    "the logs are ordered by the entries that they need");
        }
    }

    public synchronized void checkInvariants(Violations violations, LogState log) {
        violations.checkEqual(log.neededLsn, log.firstNeeded(), "the WAL keeps the first batch of each log");
        violations.check(
                log.neededLsn == LogState.NEEDS_NONE || (log.heapPlace < size && log.equals(heap[log.heapPlace])),
                "the WAL keeps the first batch of each log");
    }

    private void place(LogState log, int at) {
        heap[at] = log;
        log.heapPlace = at;
    }

    private void up(LogState log) {
        int at = log.heapPlace;
        while (at > 0 && heap[(at - 1) / 2].neededLsn > log.neededLsn) {
            place(heap[(at - 1) / 2], at);
            at = (at - 1) / 2;
        }
        place(log, at);
    }

    private void down(LogState log) {
        int at = log.heapPlace;
        while (true) {
            int child = 2 * at + 1;
            if (child + 1 < size && heap[child + 1].neededLsn < heap[child].neededLsn) {
                child++;
            }
            if (child >= size || heap[child].neededLsn >= log.neededLsn) {
                break;
            }
            place(heap[child], at);
            at = child;
        }
        place(log, at);
    }
}
