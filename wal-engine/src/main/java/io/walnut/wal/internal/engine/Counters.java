package io.walnut.wal.internal.engine;

import io.walnut.wal.WalStats;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.recovery.ScrubCoverage;
import java.util.List;

/** Statistics since the log was opened. Guarded by its mutex. */
final class Counters {
    private long recordsAppended;
    private long batchesAppended;
    private long bytesWritten;
    private long writes;
    private long syncs;
    private long syncNanos;
    private long writeNanos;
    private long rolls;
    private long rollWaits;
    private long backPressureWaits;
    private long contendedAppends;

    /**
     * The groups of batches in memory.
     *
     * @param waitingBytes bytes on disk of what is not being written yet
     * @param reused how often a group was taken from the pool
     * @param allocated how often one had to be allocated
     */
    record Memory(long waitingBytes, long reused, long allocated, int inFlight) {}

    void appended(int records) {
        recordsAppended += records;
        batchesAppended++;
    }

    /** An append had to wait for the log's mutex. */
    void contended() {
        contendedAppends++;
    }

    /** An append had to wait for memory or for a change. */
    void heldBack() {
        backPressureWaits++;
    }

    /** An append had to wait for the next segment. */
    void waitedForSegment() {
        rollWaits++;
    }

    void rolled() {
        rolls++;
    }

    void wrote(long bytes, long nanos, boolean synced) {
        writes++;
        bytesWritten += bytes;
        if (synced) {
            synced(nanos);
        } else {
            writeNanos += nanos;
        }
    }

    void synced(long nanos) {
        syncs++;
        syncNanos += nanos;
    }

    /** Called with the mutex. */
    WalStats stats(EngineState state, Memory memory, ScrubCoverage scrub) {
        List<Segment> unsealed = state.segments.unsealed();
        int sealed = state.segments.all().size() - unsealed.size();
        // Bounded by an LSN, because the background may seal a segment at any moment.
        long sealedEnd =
                unsealed.isEmpty() ? Long.MAX_VALUE : unsealed.getFirst().baseLsn();
        long onDisk = state.segments.bytesBelow(sealedEnd) + unsealed.size() * state.options.segmentBytes();
        return new WalStats(
                state.segments.startLsn(),
                state.tail.endLsn(),
                state.tail.durableLsn(),
                state.segments.all().size(),
                sealed,
                onDisk,
                state.tail.position(),
                memory.waitingBytes,
                recordsAppended,
                batchesAppended,
                bytesWritten,
                writes,
                syncs,
                syncNanos,
                writeNanos,
                rolls,
                rollWaits,
                backPressureWaits,
                contendedAppends,
                memory.reused,
                memory.allocated,
                memory.inFlight,
                scrub);
    }
}
