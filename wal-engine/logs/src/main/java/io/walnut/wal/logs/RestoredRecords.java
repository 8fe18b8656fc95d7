package io.walnut.wal.logs;

import java.util.List;
import java.util.function.Predicate;

/**
 * Describes the records that a log has got from a backup.
 *
 * @param endOffset the records below this offset may have come from a backup; 0 if none has
 * @param originals the logs of this cluster of which it is a copy, if they exist or can be undeleted
 */
public record RestoredRecords(long endOffset, List<Original> originals) {
    /** A log, with 0 as its id. If it is deleted, the name and the id are those that an undelete takes. */
    public record Original(String name, long deletionId) {}

    /** Returns this without the names and ids of the originals that a caller may not know. */
    public RestoredRecords showing(Predicate<String> visible) {
        return new RestoredRecords(
                endOffset,
                originals.stream()
                        .map(each -> visible.test(each.name) ? each : new Original("", 0))
                        .toList());
    }
}
