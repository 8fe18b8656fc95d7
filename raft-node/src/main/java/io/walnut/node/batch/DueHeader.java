package io.walnut.node.batch;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Ascii;
import com.google.common.base.CharMatcher;
import io.walnut.client.Record;
import io.walnut.text.Printable;
import io.walnut.text.Times;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Instant;

/** Reads the header {@code walnut-due}, for appends and for queues. */
public final class DueHeader {
    /** Says that the writer has computed the due time from this delay, so that a repeat of the append has another due time. */
    public static final String DELAY = "walnut-due-in";

    private static final int MAX_BYTES = 64;

    private DueHeader() {}

    /** Ignores the case of letters and the spaces around the name, because a job would otherwise run at once. */
    public static boolean isNamed(String name) {
        return Ascii.equalsIgnoreCase(CharMatcher.whitespace().trimFrom(name), Record.DUE_HEADER);
    }

    /** Returns the time in a value, or throws an {@link IllegalArgumentException} with a message for the user. */
    public static Instant parse(ByteBuffer value) {
        String text = UTF_8.decode(value.slice(value.position(), Math.min(value.remaining(), MAX_BYTES)))
                .toString();
        try {
            return Times.withOffset(text);
        } catch (DateTimeException e) {
            throw new IllegalArgumentException(
                    "the header " + Record.DUE_HEADER + " is " + Ascii.truncate(Printable.quoted(text), 100, "")
                            + "; expected a time such as 2026-01-31T09:30:00Z",
                    e);
        }
    }
}
