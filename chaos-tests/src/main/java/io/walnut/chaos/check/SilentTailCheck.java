package io.walnut.chaos.check;

import static io.walnut.chaos.check.Anomaly.SILENT;

import io.walnut.chaos.history.Operation.Read;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Finds tails of one log that went silent: they showed nothing and reported no error, although records that they had not shown
 * were acknowledged all the time. A silence is the sum of the waits of one tail at one offset. A wait counts
 *
 * <ul>
 *   <li>only for as long as the client was ready to take records, so that the suspension of a client is not held against the
 *   cluster;
 *   <li>only if the log was known to hold the next record before the wait began;
 *   <li>only if the log had grown within the second before, so that an outage of the whole cluster does not count.
 * </ul>
 *
 * <p>Tails that are pinned to one node are not judged, because they are promised only what that node has.
 */
final class SilentTailCheck {
    /**
     * The longest silence that is not a violation. A client may need 14 s to notice that a connection is dead, and then tries
     * other nodes until its deadline before it reports an error.
     */
    static final long LONGEST_NANOS = 30_000_000_000L;

    private static final long SERVING_NANOS = 1_000_000_000L;

    /**
     * One call of a tail.
     *
     * @param waited 0 if it brought records or an error
     */
    private record Piece(long invoked, long from, long waited) {}

    private final ViolationCollector findings;
    private final Map<Integer, List<Piece>> tails = new TreeMap<>(); // by process
    private boolean anyWaits;

    SilentTailCheck(ViolationCollector findings) {
        this.findings = findings;
    }

    /** Adds a call of a tail. The order does not matter. */
    void add(Read tail) {
        if (tail.node().isEmpty()) {
            anyWaits |= tail.waited() > 0;
            tails.computeIfAbsent(tail.call().process(), process -> new ArrayList<>())
                    .add(new Piece(tail.call().invoked(), tail.from(), tail.waited()));
        }
    }

    /** Returns whether the history records waits at all; otherwise it cannot be judged. */
    boolean anyWaits() {
        return anyWaits;
    }

    /**
     * Checks all tails. Must be called after the last {@link #add}.
     *
     * @param knownSince for each offset, the time since which the log was known to hold it; never decreases
     */
    void check(long[] knownSince) {
        tails.forEach((process, pieces) -> {
            pieces.sort(Comparator.comparingLong(Piece::invoked));
            List<Piece> silence = new ArrayList<>();
            for (Piece piece : pieces) {
                if (piece.waited == 0 || (!silence.isEmpty() && silence.getFirst().from != piece.from)) {
                    report(process, silence, knownSince);
                    silence.clear();
                }
                if (piece.waited > 0 && hadSomethingToShow(piece, knownSince)) {
                    silence.add(piece);
                }
            }
            report(process, silence, knownSince);
        });
    }

    private static boolean hadSomethingToShow(Piece piece, long[] knownSince) {
        int next = (int) piece.from;
        if (piece.from >= knownSince.length || knownSince[next] > piece.invoked) {
            return false;
        }
        int after = Arrays.binarySearch(knownSince, next, knownSince.length, piece.invoked);
        long latest = after >= 0 ? piece.invoked : knownSince[-after - 2];
        return latest >= piece.invoked - SERVING_NANOS;
    }

    private void report(int process, List<Piece> silence, long[] knownSince) {
        long nanos = silence.stream().mapToLong(Piece::waited).sum();
        if (nanos <= LONGEST_NANOS) {
            return;
        }
        long offset = silence.getFirst().from;
        long since = knownSince[(int) offset];
        findings.add(
                SILENT,
                offset,
                "a tail waited here for " + nanos / 1_000_000
                        + " ms without records or an error, while records were acknowledged; this record was in the log since "
                        + since + " ns",
                WitnessMatcher.knewEnd(offset + 1, since),
                WitnessMatcher.call(process, silence.getFirst().invoked),
                WitnessMatcher.call(process, silence.getLast().invoked));
    }
}
