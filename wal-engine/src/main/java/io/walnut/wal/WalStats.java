package io.walnut.wal;

import io.walnut.wal.recovery.ScrubCoverage;

/**
 * Statistics of a log since it was opened.
 *
 * @param startLsn first LSN
 * @param endLsn next LSN to be assigned
 * @param durableLsn every LSN below is durable
 * @param segments number of segments, including the active one
 * @param sealedSegments number of sealed segments
 * @param bytesOnDisk total length of the segment files
 * @param activeSegmentBytes bytes written into the active segment
 * @param bytesInFlight bytes in memory that are not written yet
 * @param recordsAppended appended records
 * @param batchesAppended appended batches
 * @param bytesWritten bytes written, including padding
 * @param writes number of writes
 * @param syncs number of syncs
 * @param syncNanos time of the synced writes and syncs
 * @param writeNanos time of the writes without a sync
 * @param rolls segments that were begun
 * @param rollWaits appends that had to wait for the next segment
 * @param backPressureWaits appends that had to wait for memory
 * @param contendedAppends appends that had to wait for the log's lock
 * @param buffersReused buffers taken from the pool
 * @param buffersMade buffers that had to be allocated
 * @param writesInFlight writes in progress
 * @param scrub progress of {@link WalOptions#scrubbing}; all 0 without it
 */
public record WalStats(
        long startLsn,
        long endLsn,
        long durableLsn,
        int segments,
        int sealedSegments,
        long bytesOnDisk,
        long activeSegmentBytes,
        long bytesInFlight,
        long recordsAppended,
        long batchesAppended,
        long bytesWritten,
        long writes,
        long syncs,
        long syncNanos,
        long writeNanos,
        long rolls,
        long rollWaits,
        long backPressureWaits,
        long contendedAppends,
        long buffersReused,
        long buffersMade,
        int writesInFlight,
        ScrubCoverage scrub) {}
