package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.segment.Segment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;

/**
 * The segments of the log and its first LSN: one immutable snapshot, replaced with the log's mutex held and read by any thread. A
 * reader retains a segment before it uses it, and tries again if that fails.
 */
final class SegmentList {
    /**
     * @param segments in the order of their LSNs: first the sealed ones
     * @param bytesBefore at index {@code i}, the total length of the first {@code i} files. It covers the segments that were sealed
     *     when the snapshot was made
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody changes it
    private record Snapshot(long startLsn, List<Segment> segments, long[] bytesBefore) {
        /** Continues {@code known}, the totals of the first of these segments. */
        static Snapshot of(long startLsn, List<Segment> segments, long[] known) {
            int sealed = countSealed(segments, known.length - 1);
            long[] bytesBefore = Arrays.copyOf(known, sealed + 1);
            for (int i = known.length; i <= sealed; i++) {
                bytesBefore[i] = bytesBefore[i - 1] + segments.get(i - 1).fileBytes();
            }
            return new Snapshot(startLsn, segments, bytesBefore);
        }

        private static int countSealed(List<Segment> segments, int atLeast) {
            int sealed = atLeast;
            while (sealed < segments.size() && segments.get(sealed).sealed()) {
                sealed++;
            }
            return sealed;
        }

        int sealed() {
            return countSealed(segments, bytesBefore.length - 1);
        }
    }

    private volatile Snapshot snapshot;

    SegmentList(long startLsn, List<Segment> segments) {
        this.snapshot = Snapshot.of(startLsn, List.copyOf(segments), new long[1]);
    }

    long startLsn() {
        return snapshot.startLsn;
    }

    List<Segment> all() {
        return snapshot.segments;
    }

    /** Returns the last segments: the active one, and full ones that are not sealed yet. */
    List<Segment> unsealed() {
        Snapshot now = snapshot;
        return now.segments.subList(now.sealed(), now.segments.size());
    }

    /** Returns the segments that hold some of these LSNs. */
    List<Segment> within(long fromLsn, long toLsn) {
        List<Segment> all = all();
        int from = countWhile(all, segment -> segment.endLsn() <= fromLsn);
        int to = countWhile(all, segment -> segment.baseLsn() < toLsn);
        return all.subList(from, Math.max(from, to));
    }

    /** Finds by binary search how many of the first segments pass a test that all later ones fail. */
    private static int countWhile(List<Segment> segments, Predicate<Segment> test) {
        int low = 0;
        int high = segments.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (test.test(segments.get(middle))) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    void add(Segment segment) {
        Snapshot before = snapshot;
        var all = new ArrayList<Segment>(before.segments.size() + 1);
        all.addAll(before.segments);
        all.add(segment);
        snapshot = Snapshot.of(before.startLsn, List.copyOf(all), before.bytesBefore);
    }

    void replace(long startLsn, List<Segment> segments) {
        snapshot = Snapshot.of(startLsn, List.copyOf(segments), new long[1]);
    }

    /** Bytes of the segment files that a trim to an LSN would free. */
    long bytesBelow(long lsn) {
        Snapshot now = snapshot;
        int count = Math.min(now.sealed(), countWhile(now.segments, segment -> segment.endLsn() <= lsn));
        int known = Math.min(count, now.bytesBefore.length - 1);
        long bytes = now.bytesBefore[known];
        for (Segment segment : now.segments.subList(known, count)) {
            bytes += segment.fileBytes();
        }
        return bytes;
    }
}
