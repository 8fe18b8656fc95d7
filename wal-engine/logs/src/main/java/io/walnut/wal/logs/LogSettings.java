package io.walnut.wal.logs;

/**
 * The retention settings of a log. 0 means no limit. The state does not enforce them by itself: the owner of the clock
 * periodically calls {@code Retention.due} and applies the commands that it returns.
 *
 * @param maxAgeMs age in milliseconds above which batches are trimmed
 * @param maxRecords number of records above which the oldest ones are trimmed
 * @param maxBytes total length of the batches, as their writers encoded them, above which the oldest ones are trimmed. The
 *     newest batch is always kept
 * @param idleSealMs time in milliseconds without appends after which the log is sealed
 */
public record LogSettings(long maxAgeMs, long maxRecords, long maxBytes, long idleSealMs) {
    /** No limits: records are kept until they are trimmed, and the log stays open until it is sealed. */
    public static final LogSettings KEEP_ALL = new LogSettings(0, 0, 0, 0);

    public LogSettings {
        if (maxAgeMs < 0 || maxRecords < 0 || maxBytes < 0 || idleSealMs < 0) {
            throw new IllegalArgumentException("the limits of a log must be 0 (none) or more, not age " + maxAgeMs
                    + " ms, " + maxRecords + " records, " + maxBytes + " bytes, idle " + idleSealMs + " ms");
        }
    }

    public LogSettings withMaxAgeMs(long ms) {
        return new LogSettings(ms, maxRecords, maxBytes, idleSealMs);
    }

    public LogSettings withMaxRecords(long records) {
        return new LogSettings(maxAgeMs, records, maxBytes, idleSealMs);
    }

    public LogSettings withMaxBytes(long bytes) {
        return new LogSettings(maxAgeMs, maxRecords, bytes, idleSealMs);
    }

    public LogSettings withIdleSealMs(long ms) {
        return new LogSettings(maxAgeMs, maxRecords, maxBytes, ms);
    }
}
