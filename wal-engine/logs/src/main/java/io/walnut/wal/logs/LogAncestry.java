package io.walnut.wal.logs;

import java.util.Map;

/**
 * Identifies a log and the logs of which it is a restored copy. It can still be compared with other logs after all of these are purged.
 *
 * @param storedCreatedMs the time of creation, which a copy keeps. It tells apart the logs of two clusters that have the same id
 * @param sharedEnds for the id of each source, the offset below which the log has that source's records
 */
public record LogAncestry(long logId, long storedCreatedMs, Map<Long, Long> sharedEnds) {
    public LogAncestry {
        sharedEnds = Map.copyOf(sharedEnds);
    }

    public boolean isCopy() {
        return !sharedEnds.isEmpty();
    }

    /** Returns the offset below which the log has the records of the log with an id. */
    public long sharedEnd(long otherId) {
        return otherId == logId ? Long.MAX_VALUE : sharedEnds.getOrDefault(otherId, 0L);
    }

    /** Returns the offset below which the log agrees with all its sources, or {@code Long.MAX_VALUE} if it is no copy. */
    public long lowestSharedEnd() {
        return sharedEnds.values().stream().min(Long::compare).orElse(Long.MAX_VALUE);
    }
}
