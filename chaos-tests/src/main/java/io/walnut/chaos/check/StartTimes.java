package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.TRIMMED_TOO_EARLY;
import static io.walnut.chaos.check.Anomaly.TRIM_UNDONE;

import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Checks when the start of the log, which only grows, reached each offset, in the same way as {@link EndTimes}. Everything that
 * it reports is a violation, but if trims overlap it may miss some. That is why small histories are also searched.
 */
final class StartTimes {
    private static final long AT_ANY_TIME = Long.MIN_VALUE;
    private static final long NEVER = Long.MAX_VALUE;

    private final ViolationCollector findings;
    private final NavigableMap<Long, Long> invoked = new TreeMap<>(); // earliest trim before this offset
    private final NavigableMap<Long, Long> notBefore = new TreeMap<>();
    private final NavigableMap<Long, Long> notAfter = new TreeMap<>();

    StartTimes(ViolationCollector findings) {
        this.findings = findings;
    }

    /** Adds that a trim of all records below this offset began at this time. */
    void trimmedSince(long before, long time) {
        invoked.merge(before, time, Math::min);
    }

    /** Adds that the log had no records below this offset at this time. */
    void reached(long start, long time) {
        if (start > 0) {
            notAfter.merge(start, time, Math::min);
        }
    }

    /** Adds that the record at this offset was there at some moment after this time. */
    void notBeyond(long offset, long time) {
        notBefore.merge(offset + 1, time, Math::max);
    }

    /** Adds that this was the start of the log at some moment between these times. */
    void exactly(long start, long from, long to) {
        reached(start, to);
        notBeyond(start, from);
    }

    void check() {
        // For the offset of each trim, the earliest call of a trim to this offset or a higher one.
        NavigableMap<Long, Long> wantedSince = new TreeMap<>();
        long earliest = NEVER;
        for (Map.Entry<Long, Long> trim : invoked.descendingMap().entrySet()) {
            earliest = Math.min(earliest, trim.getValue());
            wantedSince.put(trim.getKey(), earliest);
        }
        long since = AT_ANY_TIME;
        Map.Entry<Long, Long> lower = notBefore.firstEntry();
        for (Map.Entry<Long, Long> upper : notAfter.entrySet()) {
            long start = upper.getKey();
            long until = upper.getValue();
            while (lower != null && lower.getKey() <= start) {
                since = Math.max(since, lower.getValue());
                lower = notBefore.higherEntry(lower.getKey());
            }
            Map.Entry<Long, Long> trim = wantedSince.ceilingEntry(start);
            long wanted = trim == null ? NEVER : trim.getValue();
            if (wanted > until) {
                findings.add(
                        TRIMMED_TOO_EARLY,
                        start,
                        "the log began here at " + until + " ns, but "
                                + (wanted == NEVER
                                        ? "nobody trimmed it"
                                        : "the first trim up to here began at " + wanted + " ns"),
                        WitnessMatcher.knewStart(start, until),
                        WitnessMatcher.trimsSince(wanted));
            }
            if (since > until) {
                findings.add(
                        TRIM_UNDONE,
                        start,
                        "the log began here at " + until + " ns, but a call that began at " + since
                                + " ns saw earlier records",
                        WitnessMatcher.knewStart(start, until),
                        WitnessMatcher.sawBelow(start, since));
                since = AT_ANY_TIME;
            }
        }
    }
}
