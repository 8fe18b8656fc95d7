package io.walnut.text;

import java.util.List;
import java.util.regex.Pattern;

/** Hides what looks like a key, a token or a password. A second line of defence: Walnut itself prints none of them. */
public final class Secrets {
    private static final String HIDDEN = "[hidden]";

    private static final String KEY = "()-----BEGIN [A-Z0-9 ]{0,40}PRIVATE KEY-----";

    /**
     * The first group of each stays. A message usually quotes a value and then says what to do, so no pattern may run past the end
     * of the value.
     */
    private static final List<Pattern> PATTERNS = List.of(
            Pattern.compile(KEY + "(?s:.{0,32768}?)-----END [A-Z0-9 ]{0,40}PRIVATE KEY-----"),
            // A key that is cut off ends with its quotation or its clause. PEM has no quotes or semicolons.
            Pattern.compile(KEY + "[^'\";]*"),
            Pattern.compile("()walnut_[0-9a-f]{16,}"),
            Pattern.compile("()eyJ[\\w-]{8,}(?:\\.[\\w-]*){0,4}"),
            Pattern.compile("(?i)(\\bbearer(?: |%20))[\\w.~+/=-]{8,}"),
            Pattern.compile("(://)[^\\s/\"]{1,512}(?=@)"),
            // Not the placeholder in advice such as "set password=…".
            Pattern.compile("(?i)((?:password|secret|token|api[_-]?key)=)(?!…|\\.\\.\\.|<[\\w-]+>)[^\\s&\"'\\\\]+"));

    private Secrets() {}

    public static String hide(String text) {
        String rest = text;
        for (Pattern pattern : PATTERNS) {
            rest = pattern.matcher(rest).replaceAll("$1" + HIDDEN);
        }
        return rest;
    }
}
