package io.walnut.node.config;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The value of {@code raft.skip-entry}.
 *
 * @param index the entry that cannot be applied
 * @param forced whether the operator vouches that the leader that wrote the entry could not apply it either
 */
public record SkipRequest(long index, boolean forced) {
    private static final Pattern SYNTAX = Pattern.compile("([0-9]{1,18})(:force)?");

    /** Reads {@code 1234} or {@code 1234:force}, and throws an {@link IllegalArgumentException} for anything else. */
    static SkipRequest parse(String text) {
        Matcher parts = SYNTAX.matcher(text);
        if (!parts.matches()) {
            throw new IllegalArgumentException(
                    "expected none, or the number of the entry in the node's last message, as in 1234 or 1234:force");
        }
        return new SkipRequest(Long.parseLong(parts.group(1)), parts.group(2) != null);
    }
}
