package io.walnut.cli.group;

import io.walnut.cli.log.RawDetails;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.DeadLetter;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Tells whether a group has been moved back over the record of a dead letter, and so may have processed that record since. */
final class GroupMoves {
    private static final int STORED_MOVES_STATE_VERSION = 6;

    private final Walnut walnut;
    private final String group;
    private final String letterLog;
    private final boolean areStored;

    // What the cluster has answered, by the name of the log.
    private final Map<String, Instant> created = new HashMap<>();
    private final Map<String, Boolean> nothingFinished = new HashMap<>();
    private final Map<String, Long> restoredEnds = new HashMap<>();
    private @Nullable Map<String, ConsumerGroups.Position> positions;
    private @Nullable OtherLogs otherLogs;

    /** @param letterLog the log that has the letters */
    GroupMoves(Walnut walnut, String group, String letterLog) {
        this.letterLog = letterLog;
        this.walnut = walnut;
        this.group = group;
        this.areStored = areStoredBy(walnut);
    }

    /** Returns whether a cluster stores moves at all, which it does once the upgrade to 0.6.0 is finalized. */
    static boolean areStoredBy(Walnut walnut) {
        return walnut.hasStateVersion(STORED_MOVES_STATE_VERSION);
    }

    /** Returns whether the group may have processed the record since its letter, because it has been moved back over it. */
    boolean mayHaveProcessed(DeadLetter letter, StoredRecord stored) {
        return rereads(letter.log(), letter, stored).findAny().isPresent();
    }

    /** Returns whether the group is known to have been moved back over the record since its letter, in its log or in a copy of that. */
    boolean wasMovedBack(DeadLetter letter, StoredRecord stored) {
        return hasKnownMove(letter.log(), letter, stored)
                && (mayBeLogOf(letter.log(), letter, stored)
                        || hasRecord(letter.log(), letter, stored).orElse(true));
    }

    /** Like {@link #wasMovedBack}, for a log that has the letter's record under another name. */
    boolean wasMovedBackIn(String log, DeadLetter letter, StoredRecord stored) {
        return mayBeMovedCopy(log, letter, stored)
                && hasRecord(log, letter, stored).orElse(false);
    }

    /** Like {@link #wasMovedBack}, for a group that no longer reads the letter's log. Any of its logs may be that one under a new name. */
    boolean wasMovedBackElsewhere(DeadLetter letter, StoredRecord stored) {
        return !readsLogOf(letter, stored)
                && positions().keySet().stream()
                        .filter(log -> !log.equals(letter.log()))
                        .anyMatch(log -> mayBeMovedCopy(log, letter, stored)
                                && hasRecord(log, letter, stored)
                                        .orElseGet(() -> otherLogs().canHaveHeld(log, letter, stored.timestamp())));
    }

    /** Returns whether the group has worked in a restored copy of the letter's log, or in its original. A copy that it has left alone does not count. */
    boolean hasWorkedInCopy(DeadLetter letter, StoredRecord stored) {
        return readsLogOf(letter, stored)
                ? otherLogs().hasWorkInCopy(letter)
                : otherLogs().hasWorkInCopyOfDeleted(letter);
    }

    /** Returns whether the group has since been moved back in a log that is deleted or hidden from the operator, and that may be the letter's. */
    boolean mayHaveHiddenMove(DeadLetter letter, StoredRecord stored) {
        return !readsLogOf(letter, stored) && otherLogs().hasMoveSince(letter, stored.timestamp());
    }

    /** Returns whether the group may have processed the record before it was removed from the letter's log, or that log was purged. */
    boolean mayHaveProcessedBeforeRemoval(DeadLetter letter, StoredRecord stored) {
        return !readsLogOf(letter, stored) && otherLogs().hasWorkInRemoved(letter, stored.timestamp());
    }

    /** Returns whether the cluster may have evicted the group's position in the letter's log. */
    boolean mayBeEvicted(DeadLetter letter, StoredRecord stored) {
        return !readsLogOf(letter, stored) && otherLogs().mayBeEvicted(letter, stored.timestamp());
    }

    /** Returns whether the group may have been moved back over the record before the cluster began to store moves. */
    boolean mayHaveUnknownMove(DeadLetter letter, StoredRecord stored) {
        return !areStored
                || rereads(letter.log(), letter, stored).anyMatch(ConsumerGroups.Reread::assumed)
                || (!readsLogOf(letter, stored) && otherLogs().beginAfter(stored.timestamp()));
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
        return readsLogOf(letter, stored) && otherLogs().wasNamedBefore(letter.log(), stored.timestamp());
    }

    /** Returns whether the record of a letter may have failed again in a copy, or after its log was renamed. */
    boolean mayHaveLetterUnderOtherName(DeadLetter letter, StoredRecord stored) {
        return hasWorkedInCopy(letter, stored)
                || (!isNameReliable(letter, stored)
                        && isInDoubt(letter, stored)
                        && otherLogs()
                                .known(letter, stored.timestamp())
                                .map(log -> letter.offset() < log.sharedEnd())
                                .orElse(true));
    }

    /** Returns whether the record of a letter may have failed again in a log of the same name, which may also be another log. */
    boolean mayHaveLetterUnderUnreliableName(DeadLetter letter, StoredRecord stored) {
        return !isNameReliable(letter, stored)
                && (isInDoubt(letter, stored)
                        || (mayHaveProcessed(letter, stored) && isFromCurrentLog(letter, stored)));
    }

    /** For a log that the group no longer reads: returns the time up to which letters with its name are known to be from it. */
    Optional<Instant> nameKnownUntil(DeadLetter letter, StoredRecord stored) {
        return readsLogOf(letter, stored)
                ? Optional.empty()
                : otherLogs().known(letter, stored.timestamp()).map(log -> Instant.ofEpochMilli(log.endMs()));
    }

    /** Returns the times of creation of the logs that may be that of a letter, except for those about which the cluster tells nothing. */
    private LongStream creationsOfPossibleLogs(DeadLetter letter, StoredRecord stored) {
        if (readsLogOf(letter, stored)
                && !(otherLogs().hasReturned(letter.log(), letter) && mayHaveProcessed(letter, stored))) {
            return LongStream.of(createdAt(letter.log()).toEpochMilli());
        }
        return otherLogs()
                .known(letter, stored.timestamp())
                .map(log -> LongStream.of(log.createdMs()))
                .orElseGet(() -> LongStream.concat(
                        otherLogs().possible(letter, stored.timestamp()).mapToLong(OtherLogs.FormerLog::createdMs),
                        otherLogs().returned().stream()
                                .filter(log ->
                                        otherLogs().hasReturned(log, letter) && hasKnownMove(log, letter, stored))
                                .mapToLong(log -> createdAt(log).toEpochMilli())));
    }

    private OtherLogs otherLogs() {
        if (otherLogs == null) {
            otherLogs = areStored ? OtherLogs.ask(walnut, group, letterLog) : OtherLogs.UNKNOWN;
        }
        return otherLogs;
    }

    private boolean readsLogOf(DeadLetter letter, StoredRecord stored) {
        return isReadByGroup(letter.log()) && isFromCurrentLog(letter, stored);
    }

    /** Returns whether a log has the letter's record, or may have had it, because it is the letter's log under another name or a copy. */
    boolean mayHaveHeld(String log, DeadLetter letter, StoredRecord stored, Record record) {
        if (!mayBeLogOf(log, letter, stored)) {
            return false;
        }
        boolean mayBeRenamed = !readsLogOf(letter, stored) && mayBeFormerLog(log, letter, stored);
        if (isOtherPartition(log, letter) && !mayBeRenamed && !isRestored(log, letter)) {
            return false;
        }
        return hasRecord(log, letter.offset(), record)
                .orElseGet(() -> mayBeRenamed || isCopyOrOriginal(log, letter, stored));
    }

    /** Returns whether nothing shows if a log has had the letter's record: it cannot be compared, and the letter's log is unknown. */
    boolean isUnclearIfHeld(String log, DeadLetter letter, StoredRecord stored, Record record) {
        return !readsLogOf(letter, stored)
                && mayBeLogOf(log, letter, stored)
                && otherLogs().mayBeUnlisted(letter, stored.timestamp())
                && !hasOtherCreationThan(log, letter, stored)
                && hasRecord(log, letter.offset(), record).isEmpty();
    }

    /** Returns whether the letter's log still has its record, and is neither a copy nor the original of a log. */
    private boolean hasOtherCreationThan(String log, DeadLetter letter, StoredRecord stored) {
        try {
            return isFromCurrentLog(letter, stored)
                    && !createdAt(letter.log()).equals(createdAt(log))
                    && hasRecord(letter, stored);
        } catch (WalnutException.LogNotFound | WalnutException.InvalidRequest e) {
            return false;
        }
    }

    /** For a letter whose log the group no longer reads. A copy keeps the time of creation. */
    private boolean mayBeFormerLog(String log, DeadLetter letter, StoredRecord stored) {
        return (isReadByGroup(log) && otherLogs().canHaveHeld(log, letter, stored.timestamp()))
                || isAsOldAsPossibleLog(log, letter, stored);
    }

    private boolean isCopyOrOriginal(String log, DeadLetter letter, StoredRecord stored) {
        return readsLogOf(letter, stored)
                && (isRestored(log, letter)
                        || isRestored(letter.log(), letter)
                        || otherLogs().hasReturned(letter.log(), letter))
                && isAsOldAsPossibleLog(log, letter, stored);
    }

    private boolean isAsOldAsPossibleLog(String log, DeadLetter letter, StoredRecord stored) {
        long createdMs = createdAt(log).toEpochMilli();
        return creationsOfPossibleLogs(letter, stored).anyMatch(each -> each == createdMs);
    }

    private boolean mayBeMovedCopy(String log, DeadLetter letter, StoredRecord stored) {
        return !isOtherPartition(log, letter) && hasKnownMove(log, letter, stored) && mayBeLogOf(log, letter, stored);
    }

    private static boolean isOtherPartition(String log, DeadLetter letter) {
        String number = log.substring(log.lastIndexOf('/') + 1);
        return log.contains("/") && number.matches("[0-9]+") && !letter.log().endsWith("/" + number);
    }

    private boolean hasKnownMove(String log, DeadLetter letter, StoredRecord stored) {
        return rereads(log, letter, stored).anyMatch(reread -> !reread.assumed());
    }

    /** Returns whether a log is as old as the letter, or has got a record at the letter's offset from a backup. */
    private boolean mayBeLogOf(String log, DeadLetter letter, StoredRecord stored) {
        return !createdAt(log).isAfter(stored.timestamp()) || isRestored(log, letter);
    }

    private boolean isRestored(String log, DeadLetter letter) {
        return letter.offset()
                < restoredEnds.computeIfAbsent(
                        log, name -> RawDetails.of(walnut, name).getRestoredEndOffset());
    }

    private Instant createdAt(String log) {
        return created.computeIfAbsent(log, name -> walnut.describe(name).created());
    }

    boolean hasRecord(DeadLetter letter, StoredRecord stored) {
        return hasRecord(letter.log(), letter, stored).orElse(false);
    }

    private Optional<Boolean> hasRecord(String log, DeadLetter letter, StoredRecord stored) {
        return hasRecord(log, letter.offset(), DeadLetter.original(stored));
    }

    /** Empty if the log no longer has a record at that offset, or the operator may not read it. */
    private Optional<Boolean> hasRecord(String log, long offset, Record record) {
        try (LogReader reader = walnut.read(
                log, ReadOptions.from(Math.max(0, offset)).max(1).skipTrimmed().skipLost())) {
            StoredRecord found = reader.next();
            if (found != null && found.offset() == offset) {
                return Optional.of(isCopy(record, found));
            }
            return found != null || offset < walnut.describe(log).endOffset() ? Optional.empty() : Optional.of(false);
        } catch (WalnutException.OffsetBeyondEnd e) {
            return Optional.of(false);
        } catch (WalnutException.PermissionDenied e) {
            return Optional.empty();
        }
    }

    private static boolean isCopy(Record original, StoredRecord record) {
        return Arrays.equals(record.value(), original.value())
                && Arrays.equals(record.key().orElse(null), original.key().orElse(null))
                && LetterOrigins.headers(record.record()).equals(LetterOrigins.headers(original));
    }

    /** Returns whether the group is certain to get the letter's record from a log. A queue may have finished jobs behind its position. */
    boolean isAheadOfGroup(String log, DeadLetter letter) {
        return position(log)
                .filter(at -> at.offset() <= letter.offset())
                .filter(at -> nothingFinished.computeIfAbsent(log, _ -> hasFinishedNothingAfter(at)))
                .isPresent();
    }

    boolean isReadByGroup(String log) {
        return position(log).isPresent();
    }

    private boolean hasFinishedNothingAfter(ConsumerGroups.Position at) {
        try {
            return walnut.queue(at.log(), group).describe().depth()
                    >= walnut.describe(at.log()).endOffset() - at.offset();
        } catch (WalnutException.QueueNotFound e) {
            return true;
        }
    }

    private Stream<ConsumerGroups.Reread> rereads(String log, DeadLetter letter, StoredRecord stored) {
        return position(log).stream()
                .flatMap(at -> at.rereads().stream())
                .filter(reread -> reread.mayHaveProcessed(letter, stored.timestamp()));
    }

    private Optional<ConsumerGroups.Position> position(String log) {
        return Optional.ofNullable(positions().get(log));
    }

    private Map<String, ConsumerGroups.Position> positions() {
        if (positions == null) {
            positions = new HashMap<>();
            try {
                for (ConsumerGroups.Position at :
                        walnut.groups().describe(group).positions()) {
                    positions.put(at.log(), at);
                }
            } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied e) {
                // A replay into another log needs neither the group nor its logs.
            }
        }
        return positions;
    }

    /** Returns whether the log that a letter names already existed when the letter was written. That log must exist. */
    boolean isFromCurrentLog(DeadLetter letter, StoredRecord stored) {
        return !createdAt(letter.log()).isAfter(stored.timestamp());
    }
}
