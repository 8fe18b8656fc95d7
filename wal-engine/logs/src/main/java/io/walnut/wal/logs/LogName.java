package io.walnut.wal.logs;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The rules for names of logs. A name has 1 to 255 characters from {@code A-Z a-z 0-9 . _ -} and consists of parts separated
 * by {@code /}. No part is empty, {@code .} or {@code ..}. Names are never used as file paths.
 */
public final class LogName {
    public static final int MAX_LENGTH = 255;
    private static final int SHOWN = 40;

    /** The log that holds the idempotency keys. This is not a valid name, so no client can refer to it. */
    public static final String IDEMPOTENCY_KEYS = "$idempotency-keys";

    /** The internal log that holds pages of extents. */
    public static final String ARCHIVE_PAGES = "$archive-pages";

    /** The name prefix of the logs that a restore is filling. */
    public static final String RESTORE_PREFIX = "_restore/";

    private static final Pattern OF_RESTORE = Pattern.compile(RESTORE_PREFIX + "[0-9a-f]{16}(/[0-9]+)?");

    private LogName() {}

    /** Returns whether a name is reserved for a topic that a restore fills, or for its partitions. Other names with the prefix are ordinary. */
    public static boolean isOfRestore(String name) {
        return name.startsWith(RESTORE_PREFIX) && OF_RESTORE.matcher(name).matches();
    }

    /** Returns a description of what is wrong with the name, or empty if it is valid. */
    public static Optional<String> problem(String name) {
        if (name.isEmpty()) {
            return Optional.of("log name is empty; it must have 1 to " + MAX_LENGTH + " characters");
        }
        if (name.length() > MAX_LENGTH) {
            return Optional.of("log name '" + shown(name) + "' has " + name.length()
                    + " characters; it may have at most " + MAX_LENGTH);
        }
        int partStart = 0;
        for (int i = 0; i <= name.length(); i++) {
            if (i == name.length() || name.charAt(i) == '/') {
                if (name.regionMatches(partStart, "..", 0, i - partStart)) { // empty, or one or two dots
                    return Optional.of("log name '" + shown(name) + "' has the part '" + name.substring(partStart, i)
                            + "'; parts between '/' must not be empty, '.' or '..'");
                }
                partStart = i + 1;
            } else if (!allowed(name.charAt(i))) {
                return Optional.of(
                        "log name '%s' has the character U+%04X at position %d; allowed are A-Z a-z 0-9 . _ - and /"
                                .formatted(shown(name), (int) name.charAt(i), i));
            }
        }
        return Optional.empty();
    }

    private static boolean allowed(char c) {
        return (c >= 'a' && c <= 'z')
                || (c >= 'A' && c <= 'Z')
                || (c >= '0' && c <= '9')
                || c == '.'
                || c == '_'
                || c == '-';
    }

    private static String shown(String name) {
        StringBuilder shown = new StringBuilder();
        name.chars().limit(SHOWN).forEach(c -> shown.append(c >= ' ' && c < 127 ? (char) c : '?'));
        return name.length() > SHOWN ? shown + "..." : shown.toString();
    }

    /** Returns whether this is the name of a log that the state has created, and that no client can name. */
    public static boolean isInternal(String name) {
        return name.equals(IDEMPOTENCY_KEYS) || name.equals(ARCHIVE_PAGES);
    }

    /** Returns the number after the last slash of a name, or -1 if no partition can have that name. */
    public static int partitionNumber(String log) {
        int start = log.lastIndexOf('/') + 1;
        int digits = log.length() - start;
        if (start == 0 || digits == 0 || digits > 5 || (digits > 1 && log.charAt(start) == '0')) {
            return -1;
        }
        for (int i = start; i < log.length(); i++) {
            if (log.charAt(i) < '0' || log.charAt(i) > '9') {
                return -1;
            }
        }
        return Integer.parseInt(log, start, log.length(), 10);
    }

    /** Returns the name without its last slash and {@link #partitionNumber}. The name must have such a number. */
    public static String parent(String log) {
        return log.substring(0, log.lastIndexOf('/'));
    }
}
