package io.walnut.wal.logs;

import java.util.List;

/**
 * Describes the records that a log has got from a backup.
 *
 * @param endOffset the records below this offset may have come from a backup; 0 if none has
 * @param originals the logs of this cluster of which it is a copy, if they exist or can be undeleted
 */
public record Restored(long endOffset, List<Original> originals) {
    /** A log, with the id by which an undelete returns it, or 0 if it is not deleted. */
    public record Original(String name, long deletionId) {}
}
