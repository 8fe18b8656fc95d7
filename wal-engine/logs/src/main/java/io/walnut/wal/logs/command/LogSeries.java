package io.walnut.wal.logs.command;

import io.walnut.wal.logs.LogInfo;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * The logs {@code name/0}, {@code name/1} and so on, up to the first missing number, as the creator of a command has seen them. The
 * command is rejected if they have changed since.
 *
 * @param firstLogId the id of the first log, or {@link Command#ANY_LOG}
 * @param count the number of logs, or 0 for the single log {@code name}, which has no number
 */
public record LogSeries(String name, long firstLogId, int count) {
    /** The size up to which a series can be created or grown. */
    public static final int MAX_LOGS = 100_000;

    /** The maximum length of the attributes, in UTF-8 bytes. */
    public static final int MAX_ATTRIBUTE_BYTES = 4096;

    /**
     * The compaction lag of a numbered log that has none of its own. Kafka's consumers note the end of a partition and read only up to there,
     * so they miss a key whose value is removed in favour of a later record. Kafka protects them by leaving out its active segment.
     */
    public static final long COMPACTION_LAG_MS = Duration.ofMinutes(15).toMillis();

    public String logName(int number) {
        return count == 0 ? name : name + "/" + number;
    }

    /** The logs of a state, by name. */
    public interface Logs {
        Optional<LogInfo> describe(String name);
    }

    /** Returns whether the logs are still as the creator of the command has seen them. */
    public boolean isCurrent(Logs logs) {
        return logs.describe(logName(0))
                        .filter(first -> firstLogId == Command.ANY_LOG || first.id() == firstLogId)
                        .isPresent()
                && IntStream.range(1, count)
                        .allMatch(number -> logs.describe(logName(number)).isPresent())
                && (count == 0 || logs.describe(logName(count)).isEmpty());
    }
}
