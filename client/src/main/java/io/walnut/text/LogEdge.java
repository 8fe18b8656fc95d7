package io.walnut.text;

import java.util.Locale;
import java.util.Optional;

/** The positions in a log that options and the parameters of requests name with a word. */
public enum LogEdge {
    START,
    END;

    /** Returns nothing for any other word. Ignores the case of letters and the spaces around them. */
    public static Optional<LogEdge> parse(String text) {
        return switch (text.strip().toLowerCase(Locale.ROOT)) {
            case "start", "first" -> Optional.of(START);
            case "end" -> Optional.of(END);
            default -> Optional.empty();
        };
    }
}
