package io.walnut.cli.group;

import io.walnut.text.Printable;
import java.util.List;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** The values of {@code --skip-reason}. Two refusals share one only if the same decision is right for both. */
final class SkipReasons implements ITypeConverter<String> {
    static final String COPY = "copy";
    static final String DELETED_ORIGINAL = "deleted-original";
    static final String GONE = "gone";
    static final String HIDDEN_ORIGINAL = "hidden-original";
    static final String HISTORY = "history";
    static final String LETTER = "letter";
    static final String MAYBE_IN_HISTORY = "maybe-in-history";
    static final String PROCESSED = "processed";
    static final String REPEATED = "repeated";
    static final String REPEATED_ELSEWHERE = "repeated-elsewhere";
    static final String REPEATED_UNUSABLE = "repeated-unusable";
    static final String RESTORED = "restored";
    static final String UNREAD = "unread";

    private static final String COMPACTED = "compacted:";
    private static final List<String> ALL = List.of(
            COPY,
            DELETED_ORIGINAL,
            GONE,
            HIDDEN_ORIGINAL,
            HISTORY,
            LETTER,
            MAYBE_IN_HISTORY,
            PROCESSED,
            REPEATED,
            REPEATED_ELSEWHERE,
            REPEATED_UNUSABLE,
            RESTORED,
            UNREAD);

    static String compacted(String log) {
        return COMPACTED + log;
    }

    @Override
    public String convert(String text) {
        if (ALL.contains(text) || (text.startsWith(COMPACTED) && !text.equals(COMPACTED))) {
            return text;
        }
        throw new TypeConversionException(
                Printable.quoted(text) + " is not a reason; expected the one that a refusal names: "
                        + String.join(", ", ALL) + " or " + compacted("LOG"));
    }
}
