package io.walnut.text;

import java.util.regex.Pattern;

/** Quotes the words of a command that a user will paste into a POSIX shell. */
public final class ShellWord {
    /** At the beginning of a word, zsh expands an equals sign. */
    private static final Pattern PLAIN = Pattern.compile("(?!=)[A-Za-z0-9_.,:=/@+-]+");

    private ShellWord() {}

    /** Returns the text as one word, in quotes only if it needs them. */
    public static String of(Object value) {
        String text = value.toString();
        return PLAIN.matcher(text).matches() ? text : "'" + text.replace("'", "'\\''") + "'";
    }
}
