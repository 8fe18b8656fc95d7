package io.walnut.cli.group;

import io.walnut.cli.log.RawDetails;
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

/** Tells from the age and the records of a log whether a dead letter can have come from it. */
final class SourceLogs {
    private final Walnut walnut;

    // What the cluster has answered, by the name of the log.
    private final Map<String, Instant> created = new HashMap<>();
    private final Map<String, Long> restoredEnds = new HashMap<>();

    SourceLogs(Walnut walnut) {
        this.walnut = walnut;
    }

    /** Returns whether the log that a letter names already existed when the letter was written. That log must exist. */
    boolean isFromCurrentLog(DeadLetter letter, StoredRecord stored) {
        return !createdAt(letter.log()).isAfter(stored.timestamp());
    }

    /** Returns whether a log is as old as the letter, or has got a record at the letter's offset from a backup. */
    boolean mayBeLogOf(String log, DeadLetter letter, StoredRecord stored) {
        return !createdAt(log).isAfter(stored.timestamp()) || isRestored(log, letter);
    }

    boolean isRestored(String log, DeadLetter letter) {
        return letter.offset()
                < restoredEnds.computeIfAbsent(
                        log, name -> RawDetails.of(walnut, name).getRestoredEndOffset());
    }

    Instant createdAt(String log) {
        return created.computeIfAbsent(log, name -> walnut.describe(name).created());
    }

    static boolean isOtherPartition(String log, DeadLetter letter) {
        String number = log.substring(log.lastIndexOf('/') + 1);
        return log.contains("/") && number.matches("[0-9]+") && !letter.log().endsWith("/" + number);
    }

    boolean hasRecord(DeadLetter letter, StoredRecord stored) {
        return hasRecord(letter.log(), letter, stored).orElse(false);
    }

    Optional<Boolean> hasRecord(String log, DeadLetter letter, StoredRecord stored) {
        return hasRecord(log, letter.offset(), DeadLetter.original(stored));
    }

    /** Empty if the log no longer has a record at that offset, or the operator may not read it. */
    Optional<Boolean> hasRecord(String log, long offset, Record record) {
        try (LogReader reader = walnut.read(
                log, ReadOptions.from(Math.max(0, offset)).max(1).skipTrimmed().skipLost())) {
            StoredRecord found = reader.next();
            if (found != null && found.offset() == offset) {
                return Optional.of(isCopy(record, found.record()));
            }
            return found != null || offset < walnut.describe(log).endOffset() ? Optional.empty() : Optional.of(false);
        } catch (WalnutException.OffsetBeyondEnd e) {
            return Optional.of(false);
        } catch (WalnutException.PermissionDenied e) {
            return Optional.empty();
        }
    }

    /** Returns the record at an offset, unless it or its log is gone, or the operator may not read it. */
    Optional<StoredRecord> find(String log, long offset) {
        try (LogReader reader = walnut.read(
                log, ReadOptions.from(Math.max(0, offset)).max(1).skipTrimmed().skipLost())) {
            return Optional.ofNullable(reader.next()).filter(found -> found.offset() == offset);
        } catch (WalnutException.LogNotFound | WalnutException.InvalidRequest | WalnutException.OffsetBeyondEnd e) {
            return Optional.empty();
        }
    }

    static boolean isCopy(Record original, Record record) {
        return Arrays.equals(record.value(), original.value())
                && Arrays.equals(record.key().orElse(null), original.key().orElse(null))
                && LetterOrigins.headers(record).equals(LetterOrigins.headers(original));
    }
}
