package io.walnut.text;

import java.util.List;
import java.util.regex.Pattern;

/** Hides what looks like a key, a token or a password. A second line of defence: Walnut itself prints none of them. */
public final class Secrets {
    private static final String HIDDEN = "[hidden]";

    /** The first group of each stays. A secret that is cut off at the end of the text still matches. */
    private static final List<Pattern> PATTERNS = List.of(
            Pattern.compile(
                    "()-----BEGIN [A-Z0-9 ]{0,40}PRIVATE KEY-----(?s:.*?)(?:-----END [A-Z0-9 ]{0,60}-----|\\z)"),
            Pattern.compile("()walnut_[0-9a-f]{16,}"),
            Pattern.compile("()eyJ[\\w-]{8,}(?:\\.[\\w-]*){0,4}"),
            Pattern.compile("(?i)(\\bbearer(?: |%20))[\\w.~+/=-]{8,}"),
            Pattern.compile("(://)[^\\s/\"]{1,512}(?=@)"),
            Pattern.compile("(?i)((?:password|secret|token|api[_-]?key)=)[^\\s&\"'\\\\]+"));

    private Secrets() {}

    public static String hide(String text) {
        String rest = text;
        for (Pattern pattern : PATTERNS) {
            rest = pattern.matcher(rest).replaceAll("$1" + HIDDEN);
        }
        return rest;
    }
}
