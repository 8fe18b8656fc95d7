package io.walnut.cli.queue;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the environment that the launcher was started with. The launcher, its shell and the JVM all change theirs, so the launcher first
 * copies each {@code NAME=VALUE} into a variable {@code WALNUT_CALLER_0}, {@code WALNUT_CALLER_1} and so on.
 *
 * <p>A value need not be valid text, so the strings of this class have one character for each byte.
 */
final class CallerEnvironment {
    private CallerEnvironment() {}

    /** Returns the environment of this process if no launcher has started it. */
    static List<String> entries() {
        List<String> entries = new ArrayList<>();
        for (String entry = saved(0); entry != null; entry = saved(entries.size())) {
            entries.add(entry);
        }
        if (entries.isEmpty()) {
            System.getenv().forEach((name, value) -> entries.add(entry(name, value)));
        }
        return entries;
    }

    private static @Nullable String saved(int number) {
        try (Arena arena = Arena.ofConfined()) {
            return Libc.text(ISO_8859_1, "getenv", arena.allocateFrom("WALNUT_CALLER_" + number));
        }
    }

    static String entry(String name, Object value) {
        return new String((name + "=" + value).getBytes(Libc.NAMES), ISO_8859_1);
    }
}
