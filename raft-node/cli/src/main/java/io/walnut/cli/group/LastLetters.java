package io.walnut.cli.group;

import com.google.common.collect.Interner;
import com.google.common.collect.Interners;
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
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.BinaryOperator;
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

    /** For each offset and content: the last letter of each kind. */
    private final Map<HashCode, Map<Kind, Place>> last = new HashMap<>();

    /** The same for each offset that an incomplete letter names, whose content cannot be compared. */
    private final Map<Long, Map<Kind, Place>> lastByOffset = new HashMap<>();

    private final Interner<Kind> kinds = Interners.newStrongInterner();
    private final BiPredicate<DeadLetter, StoredRecord> counts;
    private int records;

    /**
     * What decides whether a command can use a letter, apart from its offset and content.
     *
     * @param origin the log that it names
     * @param isInOtherLog whether it is in a dead-letter log of the group that the command does not go through
     */
    record Kind(String origin, boolean complete, boolean isInOtherLog) {}

    /** Where a letter is. */
    record Place(long timeMs, String log, long offset, Kind kind) {
        String text() {
            return "offset " + offset + " of " + (kind.isInOtherLog ? "another dead-letter log" : "'" + log + "'");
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
            Place place = place(log, letter, stored);
            last.compute(content(letter, stored), (_, known) -> with(known, place));
            if (!letter.complete() || lastByOffset.containsKey(letter.offset())) {
                lastByOffset.compute(letter.offset(), (_, known) -> with(known, place));
            }
        }
    }

    private Place place(String log, DeadLetter letter, StoredRecord stored) {
        var kind = new Kind(letter.log(), letter.complete(), log.equals(OTHER_LOG));
        return new Place(stored.timestamp().toEpochMilli(), log, stored.offset(), kinds.intern(kind));
    }

    /** Most contents have a single letter, for which an immutable map is several times smaller. */
    private Map<Kind, Place> with(@Nullable Map<Kind, Place> known, Place place) {
        if (known == null) {
            records++;
            return Map.of(place.kind, place);
        }
        Map<Kind, Place> all = known.size() == 1 ? new HashMap<>(known) : known;
        records += all.containsKey(place.kind) ? 0 : 1;
        all.merge(place.kind, place, BinaryOperator.maxBy(BY_TIME));
        return all;
    }

    /** Returns false if there are too many letters. Then a later letter may exist although none is found. */
    boolean isComplete() {
        return records <= MAX_RECORDS;
    }

    /** Returns the last later letter of each kind that has the same offset, and the same content unless one of the two is incomplete. */
    List<Place> later(DeadLetter letter, String log, StoredRecord stored) {
        Place own = place(log, letter, stored);
        Stream<Place> equal = last.getOrDefault(content(letter, stored), Map.of()).values().stream();
        Stream<Place> otherForm = lastByOffset.getOrDefault(letter.offset(), Map.of()).values().stream()
                .filter(place -> place.kind.complete != letter.complete());
        return Stream.concat(equal, otherForm)
                .filter(place -> BY_TIME.compare(place, own) > 0)
                .sorted(BY_TIME)
                .toList();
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
