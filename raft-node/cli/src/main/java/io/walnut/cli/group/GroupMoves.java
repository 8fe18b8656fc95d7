package io.walnut.cli.group;

import io.walnut.client.ConsumerGroups;
import io.walnut.client.DeadLetter;
import io.walnut.client.StoredRecord;
import java.time.Instant;
import java.util.Optional;

/** Tells whether a group has been moved back over the record of a dead letter, and so may have processed that record since. */
final class GroupMoves {
    private final GroupPositions positions;
    private final SourceLogs sources;

    GroupMoves(GroupPositions positions, SourceLogs sources) {
        this.positions = positions;
        this.sources = sources;
    }

    /** Returns whether the group may have processed the record since its letter, because it has been moved back over it. */
    boolean mayHaveProcessed(DeadLetter letter, StoredRecord stored) {
        return positions.rereads(letter.log(), letter, stored).findAny().isPresent();
    }

    /** Returns whether the group is known to have been moved back over the record since its letter, in its log or in a copy of that. */
    boolean wasMovedBack(DeadLetter letter, StoredRecord stored) {
        return positions.hasKnownMove(letter.log(), letter, stored)
                && (sources.mayBeLogOf(letter.log(), letter, stored)
                        || sources.hasRecord(letter.log(), letter, stored).orElse(true));
    }

    /** Like {@link #wasMovedBack}, for a log that has the letter's record under another name. */
    boolean wasMovedBackIn(String log, DeadLetter letter, StoredRecord stored) {
        return mayBeMovedCopy(log, letter, stored)
                && sources.hasRecord(log, letter, stored).orElse(false);
    }

    /** Like {@link #wasMovedBack}, for a group that no longer reads the letter's log. Any of its logs may be that one under a new name. */
    boolean wasMovedBackElsewhere(DeadLetter letter, StoredRecord stored) {
        return !positions.readsLogOf(letter, stored)
                && positions.logs().stream()
                        .filter(log -> !log.equals(letter.log()))
                        .anyMatch(log -> mayBeMovedCopy(log, letter, stored)
                                && sources.hasRecord(log, letter, stored)
                                        .orElseGet(() ->
                                                positions.otherLogs().canHaveHeld(log, letter, stored.timestamp())));
    }

    /** Returns whether the group has worked in a restored copy of the letter's log, or in its original. A copy that it has left alone does not count. */
    boolean hasWorkedInCopy(DeadLetter letter, StoredRecord stored) {
        return positions.readsLogOf(letter, stored)
                ? positions.otherLogs().hasWorkInCopy(letter)
                : positions.otherLogs().hasWorkInCopyOfDeleted(letter);
    }

    /** Returns whether the group has since been moved back in a log that is deleted or hidden from the operator, and that may be the letter's. */
    boolean mayHaveHiddenMove(DeadLetter letter, StoredRecord stored) {
        return !positions.readsLogOf(letter, stored) && positions.otherLogs().hasMoveSince(letter, stored.timestamp());
    }

    /** Returns whether the group may have processed the record before it was removed from the letter's log, or that log was purged. */
    boolean mayHaveProcessedBeforeRemoval(DeadLetter letter, StoredRecord stored) {
        return !positions.readsLogOf(letter, stored)
                && positions.otherLogs().hasWorkInRemoved(letter, stored.timestamp());
    }

    /** Returns whether the cluster may have evicted the group's position in the letter's log. */
    boolean mayBeEvicted(DeadLetter letter, StoredRecord stored) {
        return !positions.readsLogOf(letter, stored) && positions.otherLogs().mayBeEvicted(letter, stored.timestamp());
    }

    /** Returns whether the group may have been moved back over the record before the cluster began to store moves. */
    boolean mayHaveUnknownMove(DeadLetter letter, StoredRecord stored) {
        return !positions.areMovesStored()
                || positions.rereads(letter.log(), letter, stored).anyMatch(ConsumerGroups.Reread::assumed)
                || (!positions.readsLogOf(letter, stored)
                        && positions.otherLogs().beginAfter(stored.timestamp()));
    }

    /** Returns whether a replay of a letter needs the operator's decision for any reason but an unknown move. */
    boolean isInDoubt(DeadLetter letter, StoredRecord stored) {
        return wasMovedBack(letter, stored)
                || hasWorkedInCopy(letter, stored)
                || mayHaveProcessedBeforeRemoval(letter, stored)
                || mayBeEvicted(letter, stored)
                || mayHaveHiddenMove(letter, stored)
                || wasMovedBackElsewhere(letter, stored);
    }

    /** Returns whether the group reads the letter's log, and no other log can have had that name since the letter. */
    boolean isNameReliable(DeadLetter letter, StoredRecord stored) {
        return positions.readsLogOf(letter, stored)
                && positions.otherLogs().wasNamedBefore(letter.log(), stored.timestamp());
    }

    /** Returns whether the record of a letter may have failed again in a copy, or after its log was renamed. */
    boolean mayHaveLetterUnderOtherName(DeadLetter letter, StoredRecord stored) {
        return hasWorkedInCopy(letter, stored)
                || (!isNameReliable(letter, stored)
                        && isInDoubt(letter, stored)
                        && positions
                                .otherLogs()
                                .known(letter, stored.timestamp())
                                .map(log -> letter.offset() < log.sharedEnd())
                                .orElse(true));
    }

    /** Returns whether the record of a letter may have failed again in a log of the same name, which may also be another log. */
    boolean mayHaveLetterUnderUnreliableName(DeadLetter letter, StoredRecord stored) {
        return !isNameReliable(letter, stored) && isInDoubt(letter, stored);
    }

    /** For a letter from before moves were stored: returns whether another log may be its log under a new name, a copy or the original. */
    boolean mayShareRecords(String log, DeadLetter letter, StoredRecord stored) {
        return !SourceLogs.isOtherPartition(log, letter)
                && (!positions.readsLogOf(letter, stored)
                        || !positions.isReadByGroup(log)
                        || sources.createdAt(log).equals(sources.createdAt(letter.log())));
    }

    /** For a log that the group no longer reads: returns the time up to which letters with its name are known to be from it. */
    Optional<Instant> nameKnownUntil(DeadLetter letter, StoredRecord stored) {
        return positions.readsLogOf(letter, stored)
                ? Optional.empty()
                : positions.otherLogs().known(letter, stored.timestamp()).map(log -> Instant.ofEpochMilli(log.endMs()));
    }

    private boolean mayBeMovedCopy(String log, DeadLetter letter, StoredRecord stored) {
        return !SourceLogs.isOtherPartition(log, letter)
                && positions.hasKnownMove(log, letter, stored)
                && sources.mayBeLogOf(log, letter, stored);
    }
}
