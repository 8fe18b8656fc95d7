package io.walnut.node.service.cursor;

import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.CursorSummary;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The moves of a group that its description does not show, and after which it may have processed the record of a dead letter. Finding them
 * takes time linear in the number of logs that have cursors or can be undeleted.
 *
 * @param hiddenMs the last move back in a log that is hidden from the caller; 0 if none
 * @param hiddenSharedEnd the highest shared end of those logs
 * @param deleted the other deleted logs in which the group has a position
 * @param returnedEnds for the group's logs that have been undeleted or restored, the end that they had then
 * @param sharedEnds for the group's logs, the offset below which it has also worked on their records in a copy, or in their original
 * @param namedMs for those that may have had other names, the time since which they are known to have had theirs
 * @param removed the positions that the group has lost, because it was removed from their logs, or those were purged
 */
public record UnseenMoves(
        long hiddenMs,
        long hiddenSharedEnd,
        List<DeletedLog> deleted,
        Map<String, Long> returnedEnds,
        Map<String, Long> sharedEnds,
        Map<String, Long> namedMs,
        Removed removed) {
    /**
     * A deleted log.
     *
     * @param movedMs the last move back; 0 if none
     * @param hasReturned whether it has been undeleted or restored, and so may have had any name
     * @param namedMs the time since which it is known to have had this name
     * @param sharedEnd as in {@link UnseenMoves#sharedEnds}
     */
    public record DeletedLog(
            String name,
            long createdMs,
            long deletedMs,
            long movedMs,
            boolean hasReturned,
            long namedMs,
            long sharedEnd) {}

    /**
     * The positions that the group has lost.
     *
     * @param sinceMs earlier removals are not known
     * @param evictedMs the last removal, of any group, that is no longer known; 0 if none
     */
    public record Removed(List<RemovedPosition> positions, long sinceMs, long evictedMs) {}

    /** A position that the group has lost, with a shared end as in {@link UnseenMoves#sharedEnds}. */
    public record RemovedPosition(long removedMs, CursorSummary cursor, long sharedEnd) {}

    /** Finds them for the letters in the log {@code letters}. */
    public static UnseenMoves find(LogReplica replica, String group, String letters, Predicate<String> visible) {
        return new UnseenMoveSearch(replica, group, letters, visible).run();
    }
}
