package io.walnut.cli.group;

import com.google.common.hash.HashCode;
import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import io.walnut.cli.log.Partitions;
import io.walnut.client.DeadLetter;
import io.walnut.client.Header;
import io.walnut.client.LogDetails;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Knows the last letter of each record. A group that is moved back can give a record up a second time, and using both letters would repeat
 * it. Letters that have been used count too, so an interrupted run changes nothing.
 */
final class LastLetters {
    static final int MAX_RECORDS = 2_000_000;
    private static final Comparator<Place> BY_TIME =
            Comparator.comparingLong(Place::timeMs).thenComparing(Place::log).thenComparingLong(Place::offset);

    /** Sorts before every name, so that the copy of a letter in another log does not count as a later one. */
    private static final String OTHER_LOG = "";

    /** For each offset and content: the last letter that names each log. */
    private final Map<HashCode, Map<String, Place>> last = new HashMap<>();

    /** For each offset that an incomplete letter names, whose content cannot be compared: the last letter that names each log. */
    private final Map<Long, Map<String, Place>> lastByOffset = new HashMap<>();

    private final BiPredicate<DeadLetter, StoredRecord> counts;
    private int records;

    /**
     * Where a letter is.
     *
     * @param complete false if it is incomplete, or has taken the place of an incomplete one
     * @param lastHere for a letter in another log: the last of those whose place it has taken in the logs that the command goes through
     */
    record Place(
            long timeMs,
            String log,
            long offset,
            boolean complete,
            @Nullable Place lastHere) {
        Place(String log, DeadLetter letter, StoredRecord stored) {
            this(stored.timestamp().toEpochMilli(), log, stored.offset(), letter.complete(), null);
        }

        static Place lastOf(Place one, Place other) {
            Place last = one.isAfter(other) ? one : other;
            Place lastHere = last.isInOtherLog()
                    ? Stream.concat(one.here().stream(), other.here().stream())
                            .max(BY_TIME)
                            .orElse(null)
                    : null;
            return new Place(last.timeMs, last.log, last.offset, one.complete && other.complete, lastHere);
        }

        private Optional<Place> here() {
            return Optional.ofNullable(isInOtherLog() ? lastHere : this);
        }

        /** Returns the letter to consider in place of an earlier one. One that the command will come to has precedence. */
        private Place inPlaceOf(Place earlier) {
            return here().filter(place -> place.isAfter(earlier)).orElse(this);
        }

        boolean isAfter(Place other) {
            return BY_TIME.compare(this, other) > 0;
        }

        /** Returns whether it is in a dead-letter log of the group that the command does not go through. */
        boolean isInOtherLog() {
            return log.equals(OTHER_LOG);
        }

        String text() {
            return "offset " + offset + " of " + (isInOtherLog() ? "another dead-letter log" : "'" + log + "'");
        }
    }

    LastLetters(Walnut walnut, String group, List<LogDetails> logs, BiPredicate<DeadLetter, StoredRecord> counts) {
        this.counts = counts;
        // A letter in one log may have been read before an earlier, incomplete one in another.
        if (readAll(walnut, group, logs) > 1 && !lastByOffset.isEmpty()) {
            var _ = readAll(walnut, group, logs);
        }
    }

    /** Returns the number of logs. */
    private int readAll(Walnut walnut, String group, List<LogDetails> logs) {
        Set<String> named = new HashSet<>();
        for (LogDetails log : logs) {
            named.add(log.log().name());
            read(walnut, group, log, log.log().name());
        }
        for (String other : letterLogsOf(walnut, group)) {
            try {
                for (String log : Partitions.orLog(walnut, other)) {
                    if (named.add(log)) {
                        read(walnut, group, walnut.details(log), OTHER_LOG);
                    }
                }
            } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied e) {
                // Then the operator is asked about the earlier letter.
            }
        }
        return named.size();
    }

    private static List<String> letterLogsOf(Walnut walnut, String group) {
        try {
            return walnut.groups().describe(group).summary().deadLetterLogs();
        } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied e) {
            return List.of(); // a replay into another log does not need the group
        }
    }

    private void read(Walnut walnut, String group, LogDetails log, String label) {
        var all = ReadOptions.from(log.log().startOffset()).skipTrimmed().skipLost();
        try (LogReader reader = walnut.read(log.log().name(), all)) {
            for (StoredRecord stored;
                    isComplete() && (stored = reader.next()) != null && stored.offset() < log.stableOffset(); ) {
                add(group, label, stored);
            }
        }
    }

    private void add(String group, String log, StoredRecord stored) {
        DeadLetter letter;
        try {
            letter = DeadLetter.of(stored);
        } catch (IllegalArgumentException e) {
            return; // the command reports it when it gets there
        }
        if (letter.group().equals(group) && counts.test(letter, stored)) {
            var place = new Place(log, letter, stored);
            String origin = letter.log().intern();
            last.compute(content(letter, stored), (_, known) -> with(known, origin, place));
            if (!letter.complete() || lastByOffset.containsKey(letter.offset())) {
                lastByOffset.compute(letter.offset(), (_, known) -> with(known, origin, place));
            }
        }
    }

    /** Most contents have a single letter, for which an immutable map is several times smaller. */
    private Map<String, Place> with(@Nullable Map<String, Place> known, String origin, Place place) {
        if (known == null) {
            records++;
            return Map.of(origin, place);
        }
        Map<String, Place> all = known.size() == 1 ? new HashMap<>(known) : known;
        records += all.containsKey(origin) ? 0 : 1;
        all.merge(origin, place, Place::lastOf);
        return all;
    }

    /** Returns false if there are too many letters. Then a later letter may exist although none is found. */
    boolean isComplete() {
        return records <= MAX_RECORDS;
    }

    /**
     * Returns the last letter of a letter's record, unless that is this one.
     *
     * @param recordExists whether the record is still in its log. Otherwise an incomplete letter cannot replace a complete one
     */
    Optional<Place> later(DeadLetter letter, String log, StoredRecord stored, BooleanSupplier recordExists) {
        var own = new Place(log, letter, stored);
        return Optional.ofNullable(equalLetters(letter, stored).get(letter.log()))
                .filter(place -> place.isAfter(own))
                .or(() -> Optional.ofNullable(atOffset(letter).get(letter.log()))
                        .filter(place -> !place.complete && place.isAfter(own))
                        .filter(_ -> !letter.complete() || recordExists.getAsBoolean()))
                .map(place -> place.inPlaceOf(own));
    }

    /** Returns the later letters that name other logs, sorted by those, with the same offset, and the same content unless one is incomplete. */
    Map<String, Place> laterFromOtherLogs(DeadLetter letter, String log, StoredRecord stored) {
        var own = new Place(log, letter, stored);
        Map<String, Place> later = new TreeMap<>(atOffset(letter));
        later.values().removeIf(place -> place.complete && letter.complete());
        equalLetters(letter, stored).forEach((origin, place) -> later.merge(origin, place, Place::lastOf));
        later.remove(letter.log());
        later.values().removeIf(place -> !place.isAfter(own));
        later.replaceAll((_, place) -> place.inPlaceOf(own));
        return later;
    }

    private Map<String, Place> equalLetters(DeadLetter letter, StoredRecord stored) {
        return last.getOrDefault(content(letter, stored), Map.of());
    }

    private Map<String, Place> atOffset(DeadLetter letter) {
        return lastByOffset.getOrDefault(letter.offset(), Map.of());
    }

    /** The offset is not enough, because a letter that does not match its record must not take the place of one that does. */
    private static HashCode content(DeadLetter letter, StoredRecord stored) {
        Hasher hasher = Hashing.sha256().newHasher().putLong(letter.offset()).putBoolean(letter.complete());
        Consumer<byte[]> field = bytes -> hasher.putInt(bytes.length).putBytes(bytes);
        field.accept(stored.value());
        hasher.putBoolean(stored.key().isPresent());
        stored.key().ifPresent(field);
        for (Header header : DeadLetter.original(stored).headers()) {
            field.accept(header.name().getBytes(StandardCharsets.UTF_8));
            field.accept(header.value());
        }
        return hasher.hash();
    }
}
