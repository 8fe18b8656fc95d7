package io.walnut.wal.logs.archive;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies a pack. A leader numbers its packs in ascending order, and the terms of a restored cluster continue those of its source,
 * so a later pack always has a higher id.
 */
public record PackId(long term, long number) implements Comparable<PackId> {
    /** Below the id of any pack. */
    public static final PackId NONE = new PackId(0, 0);

    private static final Pattern NAME = Pattern.compile("([0-7][0-9a-f]{15})-([0-7][0-9a-f]{15})\\.pack");

    public PackId {
        if (term < 0 || number < 0) {
            throw new IllegalArgumentException("pack " + number + " of term " + term + ", expected 0 or more");
        }
    }

    /** Returns the last part of the object's name. */
    public String fileName() {
        return "%016x-%016x.pack".formatted(term, number);
    }

    /** Returns the id in a {@link #fileName}, or empty for any other name. */
    public static Optional<PackId> parse(String fileName) {
        Matcher name = NAME.matcher(fileName);
        return name.matches()
                ? Optional.of(new PackId(Long.parseLong(name.group(1), 16), Long.parseLong(name.group(2), 16)))
                : Optional.empty();
    }

    @Override
    public int compareTo(PackId other) {
        return term != other.term ? Long.compare(term, other.term) : Long.compare(number, other.number);
    }
}
