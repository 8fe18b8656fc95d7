package io.walnut.client;

import java.util.List;

/**
 * Records for one of several logs that are appended to at once ({@link Walnut#appendAll}).
 *
 * @param log name of the log
 * @param condition what must hold for this log; the default is nothing
 * @param records one or more records
 */
public record LogAppend(String log, AppendCondition condition, List<Record> records) {
    public LogAppend {
        records = records instanceof RoutedRecords ? records : List.copyOf(records);
    }

    /** Creates an append without a condition. */
    public static LogAppend to(String log, Record... records) {
        return new LogAppend(log, AppendCondition.NONE, List.of(records));
    }

    /** Returns the same append with a condition. */
    public LogAppend onlyIf(AppendCondition newCondition) {
        if (!condition.equals(AppendCondition.NONE) && (condition.hasKeys() || newCondition.hasKeys())) {
            throw new IllegalStateException(
                    "this append already has a condition, which a second onlyIf would replace; combine them, as in keyUnchanged(version).withIdempotencyKey(id)");
        }
        return new LogAppend(log, newCondition, records);
    }
}
