package io.walnut.wal.logs;

/**
 * A deleted log or topic that can be brought back.
 *
 * @param id that of the log, or of partition 0
 * @param partitions 0 for a single log
 * @param records the number that it has, without trimmed and compacted ones
 * @param localBytes about the size of its batches that are not archived
 */
public record RecoverableLog(
        long id, String name, int partitions, long deletedMs, long records, long localBytes, boolean hasArchived) {}
