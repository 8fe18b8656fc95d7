package io.walnut.cli.group;

import io.walnut.client.DeadLetter;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.DescribeGroupRequest;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves.DeletedLog;
import io.walnut.protocol.v1.GroupServiceGrpc;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Tells which other logs of a group can have the record of a dead letter: hidden, deleted, renamed and restored ones. A purged log leaves no
 * name, so any log can have it unless the letter's own log is known.
 */
final class OtherLogs {
    static final OtherLogs UNKNOWN = new OtherLogs(
            UnseenMoves.newBuilder().setRemovedSinceMs(Long.MAX_VALUE).build());

    private final UnseenMoves answer;
    private final Map<String, List<DeletedLog>> deletedByName;
    private final long lastMoveInDeletedMs;
    private final long lastMoveInReturnedMs;

    private OtherLogs(UnseenMoves answer) {
        this.answer = answer;
        this.deletedByName = answer.getDeletedList().stream().collect(Collectors.groupingBy(DeletedLog::getName));
        this.lastMoveInDeletedMs = lastMoveMs(answer.getDeletedList(), _ -> true);
        this.lastMoveInReturnedMs = lastMoveMs(answer.getDeletedList(), DeletedLog::getHasReturned);
    }

    /** The cluster must store the moves of groups. */
    static OtherLogs ask(Walnut walnut, String group, String letterLog) {
        var request = DescribeGroupRequest.newBuilder().setName(group).setUnseenMovesFor(letterLog);
        try {
            return new OtherLogs(walnut.admin()
                    .call(GroupServiceGrpc.getDescribeGroupMethod(), request.build())
                    .getUnseenMoves());
        } catch (WalnutException.PermissionDenied e) {
            return UNKNOWN; // without that right, only a dry run can succeed
        }
    }

    private static long lastMoveMs(List<DeletedLog> logs, Predicate<DeletedLog> counts) {
        return logs.stream()
                .filter(counts)
                .mapToLong(DeletedLog::getMovedMs)
                .max()
                .orElse(0);
    }

    RemovedPositions removed() {
        return new RemovedPositions(answer);
    }

    /** Returns whether the group has worked in a copy or in the original of the log that now has the name in a letter. */
    boolean hasWorkInCopy(DeadLetter letter) {
        return letter.offset() < answer.getSharedEndsOrDefault(letter.log(), 0);
    }

    /** Like {@link #hasWorkInCopy}, for the deleted logs of that name. */
    boolean hasWorkInCopyOfDeleted(DeadLetter letter) {
        return deletedAs(letter).stream().anyMatch(log -> letter.offset() < log.getSharedEnd());
    }

    /** Returns whether the group has been moved back since a letter in a hidden or deleted log that can have its record. */
    boolean hasMoveSince(DeadLetter letter, Instant written) {
        long deletedMs = isFromKnownLog(letter, written)
                ? Math.max(lastMoveInReturnedMs, lastMoveMs(deletedAs(letter), _ -> true))
                : lastMoveInDeletedMs;
        return written.toEpochMilli() <= Math.max(answer.getHiddenMs(), deletedMs);
    }

    /** Returns whether a log of the group can have had the record of a letter whose log the group no longer reads. */
    boolean canHaveHeld(String log, DeadLetter letter, Instant written) {
        return !isFromKnownLog(letter, written) || letter.offset() < answer.getReturnedEndsOrDefault(log, 0);
    }

    /** Returns whether a deleted log with the name in a letter has this time of creation, which a copy shares with its original. */
    boolean hasDeletedLogCreatedAt(DeadLetter letter, Instant created) {
        return deletedAs(letter).stream().anyMatch(log -> log.getCreatedMs() == created.toEpochMilli());
    }

    /** Returns whether a letter is from a deleted log that has never had another name, and is no copy. Only its copies have its records. */
    private boolean isFromKnownLog(DeadLetter letter, Instant written) {
        long writtenMs = written.toEpochMilli();
        return deletedAs(letter).stream()
                .anyMatch(
                        log -> !log.getHasReturned() && log.getNamedMs() < writtenMs && writtenMs < log.getDeletedMs());
    }

    private List<DeletedLog> deletedAs(DeadLetter letter) {
        return deletedByName.getOrDefault(letter.log(), List.of());
    }
}
