package io.walnut.wal.state;

import io.walnut.wal.segment.Segment;
import java.util.ArrayList;
import java.util.List;

/**
 * The segments of the log and its first LSN: one immutable snapshot, replaced with the log's mutex held and read by any thread. A
 * reader retains a segment before it uses it, and looks again if that fails.
 */
public final class SegmentList {
    /** @param segments in the order of their LSNs: first the sealed ones */
    private record Snapshot(long startLsn, List<Segment> segments) {}

    private volatile Snapshot snapshot;

    SegmentList(long startLsn, List<Segment> segments) {
        this.snapshot = new Snapshot(startLsn, List.copyOf(segments));
    }

    public long startLsn() {
        return snapshot.startLsn;
    }

    public List<Segment> all() {
        return snapshot.segments;
    }

    /** Returns the segments that hold some of these LSNs. */
    public List<Segment> within(long fromLsn, long toLsn) {
        return all().stream()
                .filter(segment -> segment.baseLsn() < toLsn && segment.endLsn() > fromLsn)
                .toList();
    }

    public void add(Segment segment) {
        Snapshot before = snapshot;
        var all = new ArrayList<>(before.segments);
        all.add(segment);
        replace(before.startLsn, all);
    }

    public void replace(long startLsn, List<Segment> segments) {
        snapshot = new Snapshot(startLsn, List.copyOf(segments));
    }

    /** Bytes of the segment files that a trim to an LSN would free. */
    public long bytesBelow(long lsn) {
        return all().stream()
                .filter(segment -> segment.sealed() && segment.endLsn() <= lsn)
                .mapToLong(Segment::fileBytes)
                .sum();
    }
}
