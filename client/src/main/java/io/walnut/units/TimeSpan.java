package io.walnut.units;

import java.time.Duration;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses and prints durations such as {@code 500ms}, {@code 5s}, {@code 10m}, {@code 2h} or {@code 1d}. */
public final class TimeSpan {
    private static final Pattern FORM = Pattern.compile("(\\d{1,12})\\s*([A-Za-z]*)");

    /** Leaves room to add a duration to a timestamp in milliseconds. */
    private static final Duration LONGEST = Duration.ofDays(999_999_999);

    private TimeSpan() {}

    /**
     * Returns a duration. A number without a unit is refused, because its meaning would not be obvious.
     *
     * @throws IllegalArgumentException if the text is not a duration, with a message for the user
     */
    public static Duration parse(String text) {
        Matcher matcher = FORM.matcher(text.strip());
        if (!matcher.matches()) {
            throw new IllegalArgumentException("expected a duration such as 500ms, 5s, 10m, 2h or 1d");
        }
        long amount = Long.parseLong(matcher.group(1));
        Duration duration = switch (matcher.group(2).toLowerCase(Locale.ROOT)) {
            case "ms" -> Duration.ofMillis(amount);
            case "s" -> Duration.ofSeconds(amount);
            case "m", "min" -> Duration.ofMinutes(amount);
            case "h" -> Duration.ofHours(amount);
            case "d" -> Duration.ofDays(amount);
            case "" -> throw new IllegalArgumentException("a duration needs a unit: ms, s, m, h or d");
            default -> throw new IllegalArgumentException("unknown unit; use ms, s, m, h or d");
        };
        if (duration.compareTo(LONGEST) > 0) {
            throw new IllegalArgumentException("expected at most " + print(LONGEST));
        }
        return duration;
    }

    /** Returns the shortest form that is exact. */
    public static String print(Duration duration) {
        long millis = duration.toMillis();
        if (millis == 0 || millis % 1000 != 0) {
            return millis + "ms";
        }
        long seconds = millis / 1000;
        if (seconds % 86_400 == 0) {
            return seconds / 86_400 + "d";
        }
        if (seconds % 3_600 == 0) {
            return seconds / 3_600 + "h";
        }
        return seconds % 60 == 0 ? seconds / 60 + "m" : seconds + "s";
    }
}
