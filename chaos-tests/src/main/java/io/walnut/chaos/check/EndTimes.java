package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.FUTURE;
import static io.walnut.chaos.check.Anomaly.REORDERED;
import static io.walnut.chaos.check.Anomaly.STALE;
import static io.walnut.chaos.check.Anomaly.TORN_BATCH;

import java.util.BitSet;
import java.util.function.LongUnaryOperator;

/**
 * Checks when the log reached each of its ends. Let {@code P(k)} be the instant at which the end of the log becomes k. An append
 * whose records end at k puts {@code P(k)} between its invocation and its return. A client that sees exactly the end k between
 * two points in time shows that {@code P(k)} is not after the later one, and {@code P(k+1)} not before the earlier one.
 *
 * <p>All answers can be true of one log if and only if, for each k, the largest lower bound of {@code P(1)} to {@code P(k)} is
 * not above the upper bound of {@code P(k)}. If that holds, place each instant at that largest lower bound, and each observation
 * within the part of its interval during which the log had the end that it saw. One pass checks this, without a search. It
 * requires the order of the records, which is known because an append returns its offset.
 *
 * <p>The records of a batch are added at one instant, so a batch has only one place here, that of its first record.
 */
final class EndTimes {
    private static final long AT_ANY_TIME = Long.MIN_VALUE;
    private static final long NEVER = Long.MAX_VALUE;

    private final ViolationCollector findings;
    private final LongUnaryOperator idAt;
    // Bounds by end of the log. Each is twice the time, plus one if the bound is from an append.
    private final Longs notBefore = new Longs(AT_ANY_TIME);
    private final Longs notAfter = new Longs(NEVER);
    private final BitSet continuing = new BitSet(); // offsets of records that are not the first of their batch
    private final BitSet seenAsEnd = new BitSet();

    /**
     * Creates a check without any bounds.
     *
     * @param idAt returns the id of the record at an offset
     */
    EndTimes(ViolationCollector findings, LongUnaryOperator idAt) {
        this.findings = findings;
        this.idAt = idAt;
    }

    /** Adds that these records are one batch. */
    void batch(long offset, int count) {
        if (count > 1) {
            continuing.set(index(offset + 1), index(offset + count));
        }
    }

    /** Adds that the record at this offset is from an append that was invoked at this time. */
    void appendedSince(long offset, long invoked) {
        notBefore.raise(offset + 1, 2 * invoked + 1);
    }

    /** Adds that an append whose records end here had returned at this time. */
    void appendedUntil(long end, long returned) {
        notAfter.lower(end, 2 * returned + 1);
    }

    /** Adds that the log was seen to have reached this end at this time. */
    void reached(long end, long time) {
        if (end > 0) {
            notAfter.lower(end, 2 * time);
        }
    }

    /** Adds that this was the end of the log at some unknown moment. */
    void sawEnd(long end) {
        seenAsEnd.set(index(end));
    }

    /** Adds that this was the end of the log at some moment between these times. */
    void exactly(long end, long from, long to) {
        reached(end, to);
        sawEnd(end);
        notBefore.raise(end + 1, 2 * from);
    }

    /**
     * Returns, for each offset below {@code end}, the earliest time at which the log was known to contain it. The times never
     * decrease.
     */
    long[] knownSince(long end) {
        long[] since = new long[index(end)];
        long earliest = NEVER;
        for (int offset = since.length - 1; offset >= 0; offset--) {
            earliest = Math.min(earliest, notAfter.get(offset + 1L));
            since[offset] = earliest >> 1;
        }
        return since;
    }

    /** Checks all bounds, and reports those that contradict each other. */
    void check(long end) {
        long since = AT_ANY_TIME;
        for (long k = 1; k <= end + 1; ) {
            long next = k + 1;
            long until = notAfter.get(k);
            long own = notBefore.get(k);
            for (; next <= end && continuing.get(index(next - 1)); next++) {
                until = Math.min(until, notAfter.get(next));
                own = Math.max(own, notBefore.get(next));
                if (seenAsEnd.get(index(next - 1))) {
                    findings.add(
                            TORN_BATCH,
                            next - 1,
                            "a client saw the log end here, within a batch",
                            WitnessMatcher.appends(idAt.applyAsLong(next - 1)),
                            WitnessMatcher.sawEnd(next - 1));
                }
            }
            since = Math.max(since, own);
            if (since >> 1 > until >> 1) {
                report(k, next, since, until);
                since = own >> 1 > until >> 1 ? AT_ANY_TIME : own; // so that the rest is judged independently
            }
            k = next;
        }
    }

    private void report(long k, long next, long since, long until) {
        WitnessMatcher first = WitnessMatcher.knewEnd(k, until >> 1);
        WitnessMatcher second =
                (since & 1) == 0 ? WitnessMatcher.missed(next, since >> 1) : WitnessMatcher.appendsSince(since >> 1);
        String began = " a call that began at " + (since >> 1) + " ns";
        String time = (until >> 1) + " ns";
        if ((since & 1) == 0) {
            findings.add(
                    STALE,
                    k - 1,
                    "this record was in the log at " + time + ", but" + began + " did not see it",
                    first,
                    second);
        } else if ((until & 1) == 0) {
            findings.add(
                    FUTURE,
                    k - 1,
                    "this record was seen at " + time + ", but it or one before it was appended by" + began,
                    first,
                    second);
        } else {
            findings.add(
                    REORDERED,
                    k - 1,
                    "this record was acknowledged at " + time + ", but it or one before it was appended by" + began,
                    first,
                    second);
        }
    }

    private static int index(long offset) {
        if (offset >= Integer.MAX_VALUE) {
            throw new IllegalArgumentException(
                    "offset " + offset + " is too large: the checker only supports logs with fewer than 2^31 records");
        }
        return (int) offset;
    }
}
