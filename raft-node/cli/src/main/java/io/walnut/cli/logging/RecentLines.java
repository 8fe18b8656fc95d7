package io.walnut.cli.logging;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.slf4j.LoggerFactory;

/** Keeps the latest lines of the log in memory, for support bundles. {@code logback.xml} names this class. Thread-safe. */
public final class RecentLines extends AppenderBase<ILoggingEvent> {
    static final int MOST_CHARS = 512 << 10;
    private static final int MOST_CHARS_OF_EVENT = 8 << 10;

    private final Deque<String> lines = new ArrayDeque<>();
    private int chars;

    /** Returns the lines of this process, oldest first; none if it has a logging configuration of its own. */
    public static List<String> ofThisProcess() {
        return LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME) instanceof Logger root
                        && root.getAppender("recent") instanceof RecentLines recent
                ? recent.lines()
                : List.of();
    }

    synchronized List<String> lines() {
        return List.copyOf(lines);
    }

    @Override
    protected synchronized void append(ILoggingEvent event) {
        // The debug output of libraries may show messages, with their records and headers.
        if (!event.getLevel().isGreaterOrEqual(Level.INFO)
                && !event.getLoggerName().startsWith("io.walnut.")) {
            return;
        }
        String text = LogLine.text(event);
        String line = text.length() > MOST_CHARS_OF_EVENT ? text.substring(0, MOST_CHARS_OF_EVENT) + "..." : text;
        lines.addLast(line);
        chars += line.length();
        while (chars > MOST_CHARS) {
            chars -= lines.removeFirst().length();
        }
    }
}
