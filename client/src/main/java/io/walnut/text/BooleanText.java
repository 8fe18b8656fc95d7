package io.walnut.text;

import java.util.Locale;
import java.util.Optional;

/** Parses booleans for options, the configuration and the parameters of requests, so that they accept the same forms. */
public final class BooleanText {
    private BooleanText() {}

    /** Returns nothing unless the text is {@code true} or {@code false}. Ignores the case of letters and the spaces around them. */
    public static Optional<Boolean> parse(String text) {
        return switch (text.strip().toLowerCase(Locale.ROOT)) {
            case "true" -> Optional.of(true);
            case "false" -> Optional.of(false);
            default -> Optional.empty();
        };
    }
}
