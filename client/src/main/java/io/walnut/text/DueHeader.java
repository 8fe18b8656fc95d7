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

    private static final int MAX_BYTES = 64;

    private DueHeader() {}

    /** Ignores the case of letters and the spaces around the name, because a job would otherwise run at once. */
    public static boolean isNamed(String name) {
        return name.replace('\u00a0', ' ').strip().equalsIgnoreCase(NAME);
    }

    /** Returns the time in a value, or throws an {@link IllegalArgumentException} with a message for the user. */
    public static Instant parse(ByteBuffer value) {
        String text = UTF_8.decode(value.slice(value.position(), Math.min(value.remaining(), MAX_BYTES)))
                .toString();
        try {
            return Times.withOffset(text);
        } catch (DateTimeException e) {
            String found = Printable.quoted(text);
            throw new IllegalArgumentException(
                    "the header " + NAME + " is " + found.substring(0, Math.min(found.length(), 100))
                            + "; expected a time such as 2026-01-31T09:30:00Z",
                    e);
        }
    }
}
