package io.walnut.wal.logs;

/**
 * A deleted log or topic that can be brought back.
 *
 * @param id the id of the log, or of partition 0 of the topic
 * @param partitions 0 for a single log
 * @param records the number of records, not counting trimmed and compacted ones
 * @param localBytes the approximate size of its batches that are not archived
 * @param expiresMs when the last of its records is too old for its settings, or {@link Long#MAX_VALUE}
 * @param sealsMs when the first of its logs has been idle for so long that it is sealed, or {@link Long#MAX_VALUE}
 */
public record RecoverableLog(
        long id,
        String name,
        int partitions,
        long deletedMs,
        long records,
        long localBytes,
        boolean hasArchived,
        long expiresMs,
        long sealsMs) {}
