package io.walnut.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** Finds arguments that the JVM has altered. It decodes them in the encoding of the locale, and replaces invalid bytes with U+FFFD. */
final class ArgumentEncoding {
    private static final char REPLACEMENT = '\uFFFD';

    private ArgumentEncoding() {}

    /** Returns a message if one of the arguments of {@code main} is not what the caller has passed. It quotes none, as they may be secret. */
    static Optional<String> problem(String... arguments) {
        for (int i = 0; i < arguments.length; i++) {
            if (arguments[i].indexOf(REPLACEMENT) < 0) {
                continue;
            }
            Charset charset = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));
            if (!wasPassed(arguments[i].getBytes(charset), arguments.length - i)) {
                return Optional.of("argument " + (i + 1) + " is not valid " + charset
                        + ", the encoding of the locale; convert it, or set LC_ALL to a locale with its encoding."
                        + " To append binary keys or headers, use 'walnut append --format records'");
            }
        }
        return Optional.empty();
    }

    /** Tells a real U+FFFD from a replacement. Only Linux shows the bytes of the arguments; elsewhere, this returns false. */
    private static boolean wasPassed(byte[] argument, int fromEnd) {
        try {
            List<String> passed = List.of(
                    Files.readString(Path.of("/proc/self/cmdline"), ISO_8859_1).split("\0", -1));
            int index = passed.size() - 1 - fromEnd; // the last argument ends with a NUL, too
            return index >= 0 && Arrays.equals(passed.get(index).getBytes(ISO_8859_1), argument);
        } catch (IOException e) {
            return false;
        }
    }
}
