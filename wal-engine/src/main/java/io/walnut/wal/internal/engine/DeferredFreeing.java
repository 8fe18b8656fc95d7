package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.segment.Segment;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps the files that a change deletes open until the change has ended. A deleted file is unmapped, and its blocks and cached pages are
 * freed, when it is closed. That takes milliseconds for each segment, and appends wait for a change. For one thread.
 */
final class DeferredFreeing implements AutoCloseable {
    private final NextSegment next;
    private final List<Segment> retained = new ArrayList<>();

    DeferredFreeing(NextSegment next) {
        this.next = next;
    }

    /** To be called before the segment is retired. Leaves out a closed one, which would exceed the limit of open segments. Part of a change. */
    void add(Segment segment) {
        // After a failure the disk may be full, and the appends that wait would fail.
        if (segment.isOpen() && next.failure() == null && segment.retain()) {
            retained.add(segment);
        }
    }

    @Override
    public void close() {
        retained.forEach(Segment::release);
    }
}
