package io.walnut.node.support;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.ServiceLoader;

/**
 * The log levels and the latest log lines of this process. The node logs through SLF4J, which offers neither, so the program that chooses
 * the logging library provides this as a {@link ServiceLoader} service. Implementations are thread-safe.
 */
public interface LogControl {
    /**
     * The state of a logger.
     *
     * @param configured the level with which the process started
     * @param until when it returns to that level
     */
    record State(String logger, String level, String configured, Optional<Instant> until) {}

    /** Returns the loggers whose level can be changed. */
    List<State> levels();

    /**
     * Sets a level, and cancels the time limit of an earlier change.
     *
     * @param level empty for the configured one
     * @param duration time until the configured level returns; zero for no limit
     * @throws IllegalArgumentException if an argument is wrong, with a message for the user
     */
    void setLevel(String logger, String level, Duration duration);

    /** Returns the latest lines, oldest first. */
    List<String> recentLines();

    /** Returns nothing in a service that embeds a node, because that service configures its own logging. */
    static Optional<LogControl> ofThisProcess() {
        return ServiceLoader.load(LogControl.class, LogControl.class.getClassLoader())
                .findFirst();
    }
}
