package io.walnut.node.security;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import java.util.stream.Collectors;

/**
 * Writes the message and the exception of a line in the node's log, so that text from outside can neither begin a line nor control a
 * terminal. {@code logback.xml} names this class.
 */
public final class EscapedText extends ThrowableProxyConverter {
    @Override
    public String convert(ILoggingEvent event) {
        return of(String.valueOf(event.getFormattedMessage()))
                + super.convert(event)
                        .lines()
                        .map(line -> (line.startsWith("\t") ? "\n\t" : "\n  ") + of(line.stripLeading()))
                        .collect(Collectors.joining());
    }

    static String of(String text) {
        StringBuilder out = new StringBuilder(text.length());
        text.codePoints().forEach(c -> {
            switch (Character.getType(c)) {
                case Character.CONTROL, Character.FORMAT, Character.LINE_SEPARATOR, Character.PARAGRAPH_SEPARATOR ->
                    out.append(c == '\n' ? "\\n" : "\\u%04x".formatted(c));
                default -> out.appendCodePoint(c);
            }
        });
        return out.toString();
    }
}
