package io.walnut.cli.logging;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import io.walnut.node.support.LogControl;
import io.walnut.node.support.LogControl.State;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Changes log levels at run time. Loggers of gRPC and Netty are left out, because their debug output shows tokens. Thread-safe. */
final class LogLevels {
    private static final List<String> LEVELS = List.of("error", "warn", "info", "debug");
    private static final Duration LONGEST = Duration.ofDays(7);

    private static final LogLevels OF_THIS_PROCESS =
            new LogLevels(LoggerFactory.getILoggerFactory() instanceof LoggerContext own ? own : null);

    private final List<Adjustable> loggers;
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(
            1, Thread.ofPlatform().daemon().name("log-level").factory());

    /** @param context null if the process does not log through Logback; then there are no loggers to change */
    LogLevels(@Nullable LoggerContext context) {
        timer.setRemoveOnCancelPolicy(true);
        loggers = context == null
                ? List.of()
                : List.of(
                        new Adjustable("walnut", context.getLogger("io.walnut")),
                        new Adjustable("raft", context.getLogger("org.apache.ratis")));
    }

    static LogLevels ofThisProcess() {
        return OF_THIS_PROCESS;
    }

    synchronized List<State> list() {
        return loggers.stream().map(Adjustable::state).toList();
    }

    /** See {@link LogControl#setLevel}. */
    synchronized void set(String logger, String level, Duration duration) {
        if (!level.isEmpty() && !LEVELS.contains(level)) {
            throw new IllegalArgumentException("there is no such log level; expected one of " + LEVELS);
        }
        if (duration.isNegative() || duration.compareTo(LONGEST) > 0) {
            throw new IllegalArgumentException("the time limit is " + duration.toHours() + "h; expected at most 7d");
        }
        Adjustable found = loggers.stream()
                .filter(each -> each.name.equals(logger))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("there is no such logger; expected one of "
                        + loggers.stream().map(each -> each.name).toList()));
        found.set(level.isEmpty() ? found.configured : Level.toLevel(level), duration);
    }

    /** Guarded by the lock of the outer object. */
    private final class Adjustable {
        final String name;
        final Level configured;
        private final Logger logger;
        private @Nullable ScheduledFuture<?> restore;
        private Optional<Instant> until = Optional.empty();
        private long changes;

        Adjustable(String name, Logger logger) {
            this.name = name;
            this.logger = logger;
            this.configured = logger.getEffectiveLevel();
        }

        void set(Level level, Duration duration) {
            if (restore != null) {
                restore.cancel(false);
            }
            long change = ++changes;
            boolean limited = duration.isPositive() && !level.equals(configured);
            until = limited
                    ? Optional.of(Instant.now().plus(duration).truncatedTo(ChronoUnit.MILLIS))
                    : Optional.empty();
            restore = limited ? timer.schedule(() -> expire(change), duration.toMillis(), TimeUnit.MILLISECONDS) : null;
            logger.setLevel(level);
            logger.getLoggerContext()
                    .getLogger(LogLevels.class)
                    .info(
                            "logger={} level={}{}",
                            name,
                            text(level),
                            until.map(end -> " until=" + end).orElse(""));
        }

        private void expire(long change) {
            synchronized (LogLevels.this) {
                if (change == changes) { // a task that has begun cannot be cancelled
                    set(configured, Duration.ZERO);
                }
            }
        }

        State state() {
            return new State(name, text(logger.getEffectiveLevel()), text(configured), until);
        }

        private static String text(Level level) {
            return level.toString().toLowerCase(Locale.ROOT);
        }
    }
}
