package io.walnut.cli.group;

import io.walnut.client.DeadLetter;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.WalnutException;
import java.util.stream.LongStream;

/** Tells whether a log has had the record of a dead letter, as that letter's log under another name, or as its copy or original. */
final class RelatedLogs {
    private final GroupPositions positions;
    private final GroupMoves moves;
    private final SourceLogs sources;

    RelatedLogs(GroupPositions positions, GroupMoves moves, SourceLogs sources) {
        this.positions = positions;
        this.moves = moves;
        this.sources = sources;
    }

    /** Returns whether a log has the letter's record, or may have had it, because it is the letter's log under another name or a copy. */
    boolean mayHaveHeld(String log, DeadLetter letter, StoredRecord stored, Record record) {
        if (!sources.mayBeLogOf(log, letter, stored)) {
            return false;
        }
        boolean mayBeRenamed = !positions.readsLogOf(letter, stored) && mayBeFormerLog(log, letter, stored);
        if (SourceLogs.isOtherPartition(log, letter) && !mayBeRenamed && !sources.isRestored(log, letter)) {
            return false;
        }
        return sources.hasRecord(log, letter.offset(), record)
                .orElseGet(() -> mayBeRenamed || isCopyOrOriginal(log, letter, stored));
    }

    /** Returns whether nothing shows if a log has had the letter's record: it cannot be compared, and the letter's log is unknown. */
    boolean isUnclearIfHeld(String log, DeadLetter letter, StoredRecord stored, Record record) {
        return !positions.readsLogOf(letter, stored)
                && sources.mayBeLogOf(log, letter, stored)
                && positions.otherLogs().mayBeUnlisted(letter, stored.timestamp())
                && !hasOtherCreationThan(log, letter, stored)
                && sources.hasRecord(log, letter.offset(), record).isEmpty();
    }

    /** Returns whether the letter's log still has its record, and is neither a copy nor the original of a log. */
    private boolean hasOtherCreationThan(String log, DeadLetter letter, StoredRecord stored) {
        try {
            return sources.isFromCurrentLog(letter, stored)
                    && !sources.createdAt(letter.log()).equals(sources.createdAt(log))
                    && sources.hasRecord(letter, stored);
        } catch (WalnutException.LogNotFound | WalnutException.InvalidRequest e) {
            return false;
        }
    }

    /** For a letter whose log the group no longer reads. A copy keeps the time of creation. */
    private boolean mayBeFormerLog(String log, DeadLetter letter, StoredRecord stored) {
        return (positions.isReadByGroup(log) && positions.otherLogs().canHaveHeld(log, letter, stored.timestamp()))
                || isAsOldAsPossibleLog(log, letter, stored);
    }

    private boolean isCopyOrOriginal(String log, DeadLetter letter, StoredRecord stored) {
        return positions.readsLogOf(letter, stored)
                && (sources.isRestored(log, letter)
                        || sources.isRestored(letter.log(), letter)
                        || positions.otherLogs().hasReturned(letter.log(), letter))
                && isAsOldAsPossibleLog(log, letter, stored);
    }

    private boolean isAsOldAsPossibleLog(String log, DeadLetter letter, StoredRecord stored) {
        long createdMs = sources.createdAt(log).toEpochMilli();
        return creationsOfPossibleLogs(letter, stored).anyMatch(each -> each == createdMs);
    }

    /** Returns the times of creation of the logs that may be that of a letter, except for those about which the cluster tells nothing. */
    private LongStream creationsOfPossibleLogs(DeadLetter letter, StoredRecord stored) {
        if (positions.readsLogOf(letter, stored)
                && !(positions.otherLogs().hasReturned(letter.log(), letter)
                        && moves.mayHaveProcessed(letter, stored))) {
            return LongStream.of(sources.createdAt(letter.log()).toEpochMilli());
        }
        return positions
                .otherLogs()
                .known(letter, stored.timestamp())
                .map(log -> LongStream.of(log.createdMs()))
                .orElseGet(() -> LongStream.concat(
                        positions
                                .otherLogs()
                                .possible(letter, stored.timestamp())
                                .mapToLong(OtherLogs.FormerLog::createdMs),
                        positions.otherLogs().returned().stream()
                                .filter(log -> positions.otherLogs().hasReturned(log, letter)
                                        && positions.hasKnownMove(log, letter, stored))
                                .mapToLong(log -> sources.createdAt(log).toEpochMilli())));
    }
}
