package io.walnut.cli.group;

import io.walnut.cli.output.Terminal;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.DeadLetter;
import io.walnut.client.OffsetSelector;
import io.walnut.client.PartitionedLog;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicReader;
import io.walnut.client.TopicRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Finds the newest dead letters of a group, with their reasons. */
final class NewestLetters {
    static final List<String> COLUMNS = List.of("failed", "log", "offset", "attempts", "new", "reason");

    private static final int LISTED = 10;

    /** How many records are searched at the end of each dead-letter log. Some of them may belong to other groups. */
    private static final int SEARCHED = 100;

    /** @param isNew false once a redelivery or a replay has passed it */
    private record Found(long offset, Instant time, DeadLetter letter, boolean isNew) {}

    private NewestLetters() {}

    /** Returns rows, the newest first. A log that cannot be read is reported, and left out. */
    static List<Map<String, @Nullable Object>> of(Walnut walnut, ConsumerGroups.Summary group, Terminal terminal) {
        List<Found> found = new ArrayList<>();
        for (String name : group.deadLetterLogs()) {
            PartitionedLog log = walnut.partitioned(name);
            try (TopicReader reader = log.read(log.offsets(OffsetSelector.last(SEARCHED)))) {
                Map<String, Long> passed = new HashMap<>();
                for (TopicRecord next = reader.next(); next != null; next = reader.next()) {
                    long firstNew = passed.computeIfAbsent(
                            next.log(),
                            partition -> walnut.details(partition)
                                    .cursors()
                                    .getOrDefault(LetterCommand.CURSOR_PREFIX + group.name(), 0L));
                    parse(next, firstNew)
                            .filter(each -> each.letter.group().equals(group.name()))
                            .ifPresent(found::add);
                }
            } catch (WalnutException.PermissionDenied
                    | WalnutException.LogNotFound
                    | WalnutException.ArchiveUnavailable e) {
                terminal.err()
                        .println("walnut: cannot read the dead letters: "
                                + Printable.of(String.valueOf(e.getMessage())));
            }
        }
        return found.stream()
                .sorted(Comparator.comparing(Found::time)
                        .thenComparingLong(Found::offset)
                        .reversed())
                .limit(LISTED)
                .map(NewestLetters::row)
                .toList();
    }

    private static Optional<Found> parse(TopicRecord stored, long firstNew) {
        StoredRecord record = stored.record();
        try {
            return Optional.of(
                    new Found(record.offset(), record.timestamp(), DeadLetter.of(record), record.offset() >= firstNew));
        } catch (IllegalArgumentException notALetter) {
            return Optional.empty();
        }
    }

    private static Map<String, @Nullable Object> row(Found found) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();

        row.put("failed", found.time.truncatedTo(ChronoUnit.SECONDS).toString());
        row.put("log", found.letter.log());
        row.put("offset", found.letter.offset());
        row.put("attempts", found.letter.attempts());
        row.put("new", found.isNew);
        row.put("reason", found.letter.error());
        return row;
    }
}
