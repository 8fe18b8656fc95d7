package io.walnut.node.lag;

/**
 * The lag of one cursor at the time of a measurement.
 *
 * @param records the number of records that it has not passed
 * @param lagMs the age of the oldest of those records
 * @param stalledMs how long it has stayed at this offset while there was a record to read
 */
public record LagReading(String log, String cursor, long offset, long records, long lagMs, long stalledMs) {
    /** Names have no spaces, so this identifies the cursor. */
    static String key(String log, String cursor) {
        return log + " " + cursor;
    }

    String key() {
        return key(log, cursor);
    }
}
