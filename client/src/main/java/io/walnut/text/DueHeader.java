package io.walnut.text;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Instant;

/** Reads the header {@code walnut-due}, for appends and for queues. */
public final class DueHeader {
    /** The name as Walnut writes it. */
    public static final String NAME = "walnut-due";

    /** Says that the writer has computed the due time from this delay, so that a repeat of the append has another due time. */
    public static final String DELAY = "walnut-due-in";

    private static final int MAX_QUOTED_LENGTH = 100;

    private DueHeader() {}

    /** Ignores the case of letters and the spaces around the name, because a job would otherwise run at once. */
    public static boolean isNamed(String name) {
        return name.replace('\u00a0', ' ').strip().equalsIgnoreCase(NAME);
    }

    /** Like {@link #isNamed(String)}, for a name in UTF-8. Decodes only a name that has the right letters and something around them. */
    public static boolean isNamed(ByteBuffer bytes, int at, int length) {
        if (length < NAME.length()) {
            return false;
        }
        // Bytes are signed, so this also passes over all characters beyond ASCII, some of which are spaces.
        int from = at;
        int to = at + length;
        while (from < to && bytes.get(from) <= ' ') {
            from++;
        }
        while (from < to && bytes.get(to - 1) <= ' ') {
            to--;
        }
        if (to - from != NAME.length()) {
            return false;
        }
        for (int i = 0; i < NAME.length(); i++) {
            if (Character.toLowerCase(bytes.get(from + i) & 0xFF) != NAME.charAt(i)) {
                return false;
            }
        }
        return length == NAME.length()
                || isNamed(UTF_8.decode(bytes.slice(at, length)).toString());
    }

    /** Returns the time in a value, or throws an {@link IllegalArgumentException} with a message for the user. */
    public static Instant parse(ByteBuffer value) {
        String text = UTF_8.decode(value.duplicate()).toString();
        try {
            return Times.withOffset(text);
        } catch (DateTimeException e) {
            String found = Printable.quoted(text.substring(0, Math.min(text.length(), MAX_QUOTED_LENGTH)));
            throw new IllegalArgumentException(
                    "the header " + NAME + " is " + found.substring(0, Math.min(found.length(), MAX_QUOTED_LENGTH))
                            + "; expected a time such as 2026-01-31T09:30:00Z",
                    e);
        }
    }
}
