package io.walnut.units;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and prints sizes such as {@code 64MiB}, {@code 10GB} or {@code 1500}. KiB, MiB and so on are powers of 1024, KB, MB and
 * so on of 1000. A single letter is a power of 1024, as in the options of the JVM.
 */
public final class ByteSize {
    private static final Pattern FORM = Pattern.compile("(\\d+)\\s*([A-Za-z]*)");

    private ByteSize() {}

    /**
     * Returns a size in bytes.
     *
     * @throws IllegalArgumentException if the text is not a size, with a message for the user
     */
    public static long parse(String text) {
        Matcher matcher = FORM.matcher(text.strip());
        if (!matcher.matches()) {
            throw new IllegalArgumentException(
                    "expected a size such as 64MiB, 512KiB or 1048576 (bytes), without a fraction");
        }
        long unit = unit(matcher.group(2));
        try {
            return Math.multiplyExact(Long.parseLong(matcher.group(1)), unit);
        } catch (ArithmeticException | NumberFormatException e) {
            throw new IllegalArgumentException("the size is too large", e);
        }
    }

    private static long unit(String name) {
        return switch (name.toLowerCase(Locale.ROOT)) {
            case "", "b", "ib" -> 1L;
            case "kib", "ki", "k" -> 1L << 10;
            case "mib", "mi", "m" -> 1L << 20;
            case "gib", "gi", "g" -> 1L << 30;
            case "tib", "ti", "t" -> 1L << 40;
            case "kb" -> 1_000L;
            case "mb" -> 1_000_000L;
            case "gb" -> 1_000_000_000L;
            case "tb" -> 1_000_000_000_000L;
            default ->
                throw new IllegalArgumentException(
                        "unknown unit '" + name + "'; use B, KiB, MiB, GiB or TiB (or KB, MB, GB, TB)");
        };
    }

    /** Returns the shortest form that is exact, with units that are powers of 1024. */
    public static String print(long bytes) {
        String[] units = {"TiB", "GiB", "MiB", "KiB"};
        long size = 1L << 40;
        for (String unit : units) {
            if (bytes != 0 && bytes % size == 0) {
                return bytes / size + unit;
            }
            size >>= 10;
        }
        return Long.toString(bytes);
    }
}
