package io.walnut.cli.group;

import io.walnut.client.DeadLetter;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.DescribeGroupRequest;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves.DeletedLog;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves.RemovedPosition;
import io.walnut.protocol.v1.GroupServiceGrpc;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Tells which other logs of a group can have the record of a dead letter: hidden, deleted, purged, renamed and restored ones. Any log can have
 * it unless the letter's own log is known.
 */
final class OtherLogs {
    static final OtherLogs UNKNOWN = new OtherLogs(
            UnseenMoves.newBuilder().setRemovedSinceMs(Long.MAX_VALUE).build());

    private final UnseenMoves answer;
    private final Map<String, List<DeletedLog>> deletedByName;
    private final RemovedPositions removed;
    private final long lastMoveInDeletedMs;
    private final long lastMoveInReturnedMs;

    private OtherLogs(UnseenMoves answer) {
        this.answer = answer;
        this.removed = new RemovedPositions(answer.getRemovedList());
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

    /** Returns whether a letter is from before the cluster began to store moves and removals. */
    boolean beginAfter(Instant written) {
        return written.toEpochMilli() <= answer.getRemovedSinceMs();
    }

    /** Returns whether the position of the group in the log of a letter may have been evicted. */
    boolean mayBeEvicted(DeadLetter letter, Instant written) {
        return written.toEpochMilli() <= answer.getEvictedMs()
                && known(letter, written).isEmpty();
    }

    /** Returns whether the log of a letter may be one about which the cluster tells nothing. */
    boolean mayBeUnlisted(DeadLetter letter, Instant written) {
        return known(letter, written).isEmpty()
                && (beginAfter(written) || mayBeEvicted(letter, written) || answer.getHiddenMs() > 0);
    }

    /** Returns whether the group may have processed the record of a letter in a log where it has lost its position, or in a copy of that. */
    boolean hasWorkInRemoved(DeadLetter letter, Instant written) {
        return (known(letter, written).isPresent() ? removed.named(letter, written) : removed.possible(letter, written))
                .anyMatch(at -> RemovedPositions.mayHaveProcessed(at, letter, written));
    }

    /** Returns whether a log of the group has had a record at the offset of a letter since before it was undeleted or restored. */
    boolean hasReturned(String log, DeadLetter letter) {
        return letter.offset() < answer.getReturnedEndsOrDefault(log, 0);
    }

    /** Returns whether a log of the group is known to have had its name since before a letter, if it existed then. */
    boolean wasNamedBefore(String log, Instant written) {
        return answer.getNamedMsOrDefault(log, Long.MIN_VALUE) < written.toEpochMilli();
    }

    /** Returns the logs of the group that have been undeleted or restored. */
    Set<String> returned() {
        return answer.getReturnedEndsMap().keySet();
    }

    /**
     * A log that the group no longer reads.
     *
     * @param endMs when it was deleted, or the group removed from it
     */
    record FormerLog(long createdMs, long endMs, boolean hasReturned, long sharedEnd) {
        static FormerLog of(DeletedLog log) {
            return new FormerLog(log.getCreatedMs(), log.getDeletedMs(), log.getHasReturned(), log.getSharedEnd());
        }

        static FormerLog of(RemovedPosition at) {
            return new FormerLog(at.getCreatedMs(), at.getRemovedMs(), at.getHasReturned(), at.getSharedEnd());
        }
    }

    /** Returns the former log that is known to be that of a letter. */
    Optional<FormerLog> known(DeadLetter letter, Instant written) {
        long writtenMs = written.toEpochMilli();
        return deletedAs(letter).stream()
                .filter(log -> log.getNamedMs() < writtenMs && writtenMs < log.getDeletedMs())
                .findAny()
                .map(FormerLog::of)
                .or(() -> removed.known(letter, written).map(FormerLog::of));
    }

    /** Returns the former logs that may be that of a letter. */
    Stream<FormerLog> possible(DeadLetter letter, Instant written) {
        long writtenMs = written.toEpochMilli();
        return Stream.concat(
                answer.getDeletedList().stream()
                        .filter(log -> log.getCreatedMs() <= writtenMs && writtenMs <= log.getDeletedMs())
                        .filter(log ->
                                writtenMs <= log.getNamedMs() || log.getName().equals(letter.log()))
                        .map(FormerLog::of),
                removed.possible(letter, written).map(FormerLog::of));
    }

    /** Returns whether the group has worked in a copy or in the original of the log that now has the name in a letter. */
    boolean hasWorkInCopy(DeadLetter letter) {
        return letter.offset() < answer.getSharedEndsOrDefault(letter.log(), 0);
    }

    /** Like {@link #hasWorkInCopy}, for the deleted logs of that name. */
    boolean hasWorkInCopyOfDeleted(DeadLetter letter) {
        return deletedAs(letter).stream().anyMatch(log -> letter.offset() < log.getSharedEnd());
    }

    /** Returns whether the group has been moved back since a letter in a hidden or deleted log that can have its record, or has worked in a copy of a hidden one. */
    boolean hasMoveSince(DeadLetter letter, Instant written) {
        long deletedMs = isFromKnownLog(letter, written)
                ? Math.max(lastMoveInReturnedMs, lastMoveMs(deletedAs(letter), _ -> true))
                : lastMoveInDeletedMs;
        return written.toEpochMilli() <= Math.max(answer.getHiddenMs(), deletedMs)
                || (letter.offset() < answer.getHiddenSharedEnd()
                        && known(letter, written).isEmpty());
    }

    /** Returns whether a log of the group can have had the record of a letter whose log the group no longer reads. */
    boolean canHaveHeld(String log, DeadLetter letter, Instant written) {
        return !isFromKnownLog(letter, written) || hasReturned(log, letter);
    }

    /** Returns whether a letter is from a former log that has never had another name, and is no copy. Only its copies have its records. */
    private boolean isFromKnownLog(DeadLetter letter, Instant written) {
        return known(letter, written).filter(log -> !log.hasReturned).isPresent();
    }

    private List<DeletedLog> deletedAs(DeadLetter letter) {
        return deletedByName.getOrDefault(letter.log(), List.of());
    }
}
