package io.walnut.wal.logs;

/**
 * A snapshot of the bounds and the state of a log.
 *
 * @param id number of the log; not used again after the log is deleted
 * @param startOffset first offset that can be read
 * @param endOffset offset that the next record will get
 * @param createdMs time of the creation by the clock of the leader, in milliseconds since the epoch
 * @param lastAppendMs time of the last append by the clock of the leader, or 0 if there was none
 */
public record LogInfo(
        long id, String name, long startOffset, long endOffset, boolean sealed, long createdMs, long lastAppendMs) {}
