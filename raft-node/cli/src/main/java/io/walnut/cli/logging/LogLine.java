package io.walnut.cli.logging;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.LayoutBase;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import io.walnut.text.Printable;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * Formats an event as text or as JSON. In both, text from outside can neither begin a line nor control a terminal, even after a tool
 * has decoded the JSON. {@code logback.xml} names this class.
 */
public final class LogLine extends LayoutBase<ILoggingEvent> {
    public static final String VARIABLE = "WALNUT_LOG_FORMAT";

    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSSX", Locale.ROOT)
            .withZone(ZoneOffset.UTC);

    private boolean json;

    /** Returns whether this is a value of {@link #VARIABLE}. An empty one stands for text. */
    public static boolean isFormat(String format) {
        return List.of("", "text", "json").contains(format.strip().toLowerCase(Locale.ROOT));
    }

    public void setFormat(String format) {
        json = format.strip().equalsIgnoreCase("json");
    }

    @Override
    public String doLayout(ILoggingEvent event) {
        return (json ? json(event) : text(event)) + "\n";
    }

    static String text(ILoggingEvent event) {
        String logger = event.getLoggerName();
        return String.format(
                "%s %-5s %s %s%s",
                TIME.format(event.getInstant()),
                event.getLevel(),
                logger.substring(logger.lastIndexOf('.') + 1),
                message(event),
                trace(event));
    }

    private static String json(ILoggingEvent event) {
        StringBuilder line = new StringBuilder("{");
        field(line, "time", TIME.format(event.getInstant()));
        field(line, "level", event.getLevel().toString());
        field(line, "logger", event.getLoggerName());
        field(line, "thread", Printable.of(event.getThreadName()));
        field(line, "message", message(event));
        if (event.getThrowableProxy() != null) {
            field(line, "exception", trace(event).stripLeading());
        }
        return line.append('}').toString();
    }

    private static void field(StringBuilder line, String name, String value) {
        line.append(line.length() > 1 ? ",\"" : "\"").append(name).append("\":\"");
        JsonStringEncoder.getInstance().quoteAsString(value, line);
        line.append('"');
    }

    private static String message(ILoggingEvent event) {
        return Printable.of(String.valueOf(event.getFormattedMessage()));
    }

    /** Returns the stack trace as indented lines, each after a line break. */
    private static String trace(ILoggingEvent event) {
        return ThrowableProxyUtil.asString(event.getThrowableProxy())
                .lines()
                .map(line -> (line.startsWith("\t") ? "\n\t" : "\n  ") + Printable.of(line.stripLeading()))
                .collect(Collectors.joining());
    }
}
