package io.walnut.chaos.compare;

/**
 * The result of one round of a load.
 *
 * @param value in the unit of the row
 * @param records the number of records that were acknowledged or read
 * @param medianMillis the median latency at a fixed rate; otherwise 0
 * @param overloaded whether the system fell behind a fixed rate
 */
record RoundResult(double value, long records, double medianMillis, boolean overloaded) {
    static RoundResult of(double value, long records) {
        return new RoundResult(value, records, 0, false);
    }
}
