package io.walnut.wal.internal.engine;

import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.segment.FrameIndex;
import io.walnut.wal.internal.segment.Segment;
import java.util.concurrent.TimeUnit;

/** Decides when the log continues in a new segment, and begins it. Called with the log's mutex. */
final class SegmentRoller {
    private final EngineState state;
    private final NextSegment next;
    private long waitBegan; // when an append first waited for the next segment; 0 if none does

    SegmentRoller(EngineState state, SegmentFiles files) {
        this.state = state;
        this.next = files.next();
    }

    /** An append waits for the next segment. */
    void waitBegins() {
        if (waitBegan == 0) {
            waitBegan = System.nanoTime();
        }
    }

    /** Whether a write of so many bytes begins a segment. */
    boolean needsSegment(long bytes) {
        return state.tail.active() == null
                || state.tail.position() + bytes > state.options.segmentBytes()
                || (isOld() && next.prepared() != null);
    }

    /** Makes the prepared file the active segment. Its header is to be written with the first group. */
    SegmentHeader begin() {
        NextSegment.Prepared file = next.take();
        Segment before = state.tail.active();
        long lsn = state.tail.writtenLsn();
        Segment begun = new Segment(
                file.id(),
                lsn,
                state.options.salts().getAsInt(),
                file.file(),
                FrameIndex.sizedFor(before == null ? 0 : before.index().count()),
                lsn,
                SegmentHeader.BYTES);
        begun.openOnDemand(state.openSegments);
        state.tail.begin(begun, SegmentHeader.BYTES, state.options.nanoClock().getAsLong());
        state.segments.add(begun);
        state.counters.rolled();
        long waited = waitBegan == 0 ? 0 : System.nanoTime() - waitBegan;
        waitBegan = 0;
        state.options.observer().rolled(waited);
        return new SegmentHeader(state.log, begun.id(), begun.baseLsn(), begun.salt(), state.options.segmentBytes());
    }

    /** Whether the active segment holds records and has an age limit. */
    boolean ages() {
        Segment active = state.tail.active();
        return active != null && !state.options.segmentAge().isZero() && active.endLsn() > active.baseLsn();
    }

    /** Time until the active segment reaches its age limit. */
    long nanosToLive() {
        return TimeUnit.NANOSECONDS.convert(state.options.segmentAge())
                - (state.options.nanoClock().getAsLong() - state.tail.activeSinceNanos());
    }

    boolean isOld() {
        return ages() && nanosToLive() <= 0;
    }
}
