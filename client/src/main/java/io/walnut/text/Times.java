package io.walnut.text;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.regex.Pattern;

/** Parses points in time for all interfaces, so that they accept the same forms. */
public final class Times {
    private static final Pattern OFFSET_WITHOUT_COLON = Pattern.compile("(:\\d\\d(?:\\.\\d+)?[+-]\\d\\d)(\\d\\d)$");

    private Times() {}

    /** Returns a time in the form of ISO 8601. Python and SQL write a space for the T, and strftime writes the offset without a colon. */
    public static String normalized(String text) {
        String iso = text.replace('\u00a0', ' ').strip().replace(' ', 'T');
        return OFFSET_WITHOUT_COLON.matcher(iso).replaceFirst("$1:$2");
    }

    /**
     * Parses a date and a time with its offset.
     *
     * @throws DateTimeException if the text is anything else
     */
    public static Instant withOffset(String text) {
        String iso = normalized(text);
        try {
            return OffsetDateTime.parse(iso).toInstant();
        } catch (DateTimeException e) {
            return Instant.parse(iso); // it also takes a leap second, and 24:00
        }
    }
}
