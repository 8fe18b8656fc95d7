package io.walnut.node.security;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import io.walnut.text.Printable;
import java.util.stream.Collectors;

/**
 * Writes the message and the exception of a line in the node's log, so that text from outside can neither begin a line nor control a
 * terminal. {@code logback.xml} names this class.
 */
public final class EscapedText extends ThrowableProxyConverter {
    @Override
    public String convert(ILoggingEvent event) {
        return Printable.of(String.valueOf(event.getFormattedMessage()))
                + super.convert(event)
                        .lines()
                        .map(line -> (line.startsWith("\t") ? "\n\t" : "\n  ") + Printable.of(line.stripLeading()))
                        .collect(Collectors.joining());
    }
}
