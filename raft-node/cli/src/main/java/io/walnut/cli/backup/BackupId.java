package io.walnut.cli.backup;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Names a backup by its time, from the node's clock, and its last entry: {@code 20260131T093000.250Z-4711}.
 *
 * @param complete false if it lacks packs that the cluster had lost. Its name then ends with {@code -incomplete}, so that earlier
 *     releases ignore it
 */
record BackupId(Instant time, long index, boolean complete) implements Comparable<BackupId> {
    private static final String INCOMPLETE = "-incomplete";
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
    private static final Pattern FORM = Pattern.compile("([0-9T.]{19}Z)-(\\d{1,18})(" + INCOMPLETE + ")?");

    static Optional<BackupId> parse(String text) {
        Matcher parts = FORM.matcher(text);
        try {
            return parts.matches()
                    ? Optional.of(new BackupId(
                            TIME.parse(parts.group(1), Instant::from),
                            Long.parseLong(parts.group(2)),
                            parts.group(3) == null))
                    : Optional.empty();
        } catch (DateTimeException e) {
            return Optional.empty();
        }
    }

    /** By index first, because clocks can be wrong. */
    @Override
    public int compareTo(BackupId other) {
        return index == other.index ? time.compareTo(other.time) : Long.compare(index, other.index);
    }

    @Override
    public String toString() {
        return TIME.format(time) + "-" + index + (complete ? "" : INCOMPLETE);
    }
}
