package io.walnut.wal.internal.segment;

import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many sealed segments of a log are open. Each has one descriptor and at most one mapping. Segments that were not read
 * recently are closed first (the clock algorithm, so that a read of an open segment takes no lock). A segment that a reader has
 * retained is never closed, so the limit is exceeded while readers retain more segments than it allows.
 *
 * <p>Thread-safe. A segment may call {@link #add} and {@link #remove} with its monitor held. It must not hold it for the other
 * methods, which take the monitors of other segments.
 */
public final class OpenSegments {
    /** More than one, because other threads of the process compete for the descriptors that become free. */
    private static final int CLOSED_AFTER_FAILURE = 8;

    private final Storage storage;
    private final int limit;
    private final SequencedSet<Segment> open = new LinkedHashSet<>(); // guarded by this
    private volatile int count;

    public OpenSegments(Storage storage, int limit) {
        this.storage = storage;
        this.limit = limit;
    }

    /** Returns the number of sealed segments that are open. */
    public int count() {
        return count;
    }

    boolean isFull() {
        return count >= limit;
    }

    StorageFile openFile(long segmentId) throws IOException {
        return storage.open(Segment.name(segmentId), false);
    }

    boolean exists(long segmentId) throws IOException {
        return storage.exists(Segment.name(segmentId));
    }

    synchronized void add(Segment segment) {
        open.add(segment);
        count = open.size();
    }

    synchronized void remove(Segment segment) {
        open.remove(segment);
        count = open.size();
    }

    /** Closes idle segments until the limit is met. */
    void closeExcess() {
        closeDownTo(limit);
    }

    /** Closes a few idle segments, for a process that may have run out of descriptors. Returns whether there were any. */
    boolean freeDescriptors() {
        return closeDownTo(Math.max(0, count - CLOSED_AFTER_FAILURE));
    }

    private boolean closeDownTo(int wanted) {
        boolean closed = false;
        // Two rounds, because the first may only clear the marks of recent use.
        for (int left = 2 * count; count > wanted && left > 0; left--) {
            Segment segment = rotate();
            closed |= segment != null && segment.closeIfIdle();
        }
        return closed;
    }

    private synchronized @Nullable Segment rotate() {
        if (open.isEmpty()) {
            return null;
        }
        Segment first = open.getFirst();
        open.addLast(first);
        return first;
    }
}
