package io.walnut.wal.internal.engine;

import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.NewerVersionException;
import io.walnut.wal.internal.recovery.FrameCheck;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.internal.segment.SegmentSample;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/** Implements {@link SealedFiles}. A replacement is written like a compaction, and the two exclude each other. */
final class SegmentRewriter implements SealedFiles {
    /** Leaves room for the offset table in a file that can be mapped. */
    private static final long MAX_BYTES = 3L << 29;

    private final EngineState state;
    private final Compactor compactor;
    private final SegmentChanges changes;
    private final RecordReader reader;

    SegmentRewriter(EngineState state, Compactor compactor, SegmentChanges changes, RecordReader reader) {
        this.state = state;
        this.compactor = compactor;
        this.changes = changes;
        this.reader = reader;
    }

    @Override
    public List<SealedFiles.Part> parts() {
        // The list is built without the mutex, which appends need, and again if a truncation has cut a segment
        // meanwhile.
        while (true) {
            View view = view();
            List<SealedFiles.Part> parts = parts(view);
            if (view().truncations == view.truncations) {
                return parts;
            }
        }
    }

    /** The log at one moment. */
    private record View(long startLsn, List<Segment> segments, long durableLsn, int truncations) {}

    private View view() {
        state.mutex.lock();
        try {
            return new View(
                    state.segments.startLsn(), state.segments.all(), state.tail.durableLsn(), state.tail.truncations());
        } finally {
            state.mutex.unlock();
        }
    }

    private static List<SealedFiles.Part> parts(View view) {
        List<SealedFiles.Part> parts = new ArrayList<>(view.segments.size());
        long next = view.startLsn;
        for (Segment segment : view.segments) {
            addHole(next, segment.baseLsn(), parts);
            if (!segment.sealed()) {
                return parts;
            }
            next = segment.endLsn();
            parts.add(part(segment));
        }
        addHole(next, view.durableLsn, parts);
        return parts;
    }

    private static SealedFiles.Part part(Segment segment) {
        return new SealedFiles.Part(
                new LsnRange(segment.baseLsn(), segment.endLsn()), segment.fileBytes(), segment.gone() > 0);
    }

    @Override
    public Map<SealedFiles.Part, Long> stamps() {
        Map<SealedFiles.Part, Long> stamps = new HashMap<>();
        for (Segment segment : state.segments.all()) {
            if (segment.sealed()) {
                stamps.put(part(segment), (segment.id() << Integer.SIZE) | Integer.toUnsignedLong(segment.salt()));
            }
        }
        return stamps;
    }

    private static void addHole(long from, long to, List<SealedFiles.Part> parts) {
        if (from < to) {
            parts.add(new SealedFiles.Part(new LsnRange(from, to), 0, false));
        }
    }

    @Override
    public long bytesOf(long lsn) throws WalException {
        return reader.frameBytes(lsn);
    }

    @Override
    public long paddingBytes(SealedFiles.Part part) {
        return inspect(part, SegmentSample::paddingBytes, 0L);
    }

    @Override
    public boolean isOriginal(SealedFiles.Part part) {
        return inspect(part, SegmentSample::isOriginal, false);
    }

    private interface Inspection<T> {
        T of(Segment segment) throws IOException, InvalidBytesException, NewerVersionException;
    }

    private <T> T inspect(SealedFiles.Part part, Inspection<T> inspection, T unknown) {
        for (Segment segment :
                state.segments.within(part.lsns().from(), part.lsns().to())) {
            if (segment.sealed() && part(segment).equals(part) && segment.retain()) {
                try {
                    return inspection.of(segment);
                } catch (IOException | InvalidBytesException | NewerVersionException e) {
                    return unknown; // a read or a scrub reports the damage
                } finally {
                    segment.release();
                }
            }
        }
        return unknown;
    }

    @Override
    public List<LsnRange> verify(SealedFiles.Part part, IntConsumer pace) {
        List<LsnRange> damaged = new ArrayList<>();
        for (Segment segment :
                state.segments.within(part.lsns().from(), part.lsns().to())) {
            if (segment.sealed() && segment.retain()) {
                try {
                    new FrameCheck(segment, found -> damaged.add(new LsnRange(found.fromLsn(), found.toLsn())), pace)
                            .runOnWholeFile();
                } finally {
                    segment.release();
                }
                if (!state.segments.within(segment.baseLsn(), segment.endLsn()).contains(segment)) {
                    return List.of(); // a storage that opens files by name has failed to read it
                }
            }
        }
        return Collections.unmodifiableList(damaged);
    }

    @Override
    public OptionalLong replace(LsnRange lsns, SealedFiles.Source records, @Nullable String damage) throws IOException {
        return rewrite(lsns, records, damage, false);
    }

    @Override
    public OptionalLong pack(LsnRange lsns, SealedFiles.Source records) throws IOException {
        return rewrite(lsns, records, null, true);
    }

    private OptionalLong rewrite(LsnRange lsns, SealedFiles.Source records, @Nullable String damage, boolean packed)
            throws IOException {
        compactor.lock.lock();
        try {
            int truncations = state.tail.truncations();
            List<Segment> old = state.segments.within(lsns.from(), lsns.to());
            List<LsnRange> parts = parts().stream().map(SealedFiles.Part::lsns).toList();
            if (lsns.from() == lsns.to()
                    || parts.stream().noneMatch(part -> part.from() == lsns.from())
                    || parts.stream().noneMatch(part -> part.to() == lsns.to())) {
                return OptionalLong.empty();
            }
            try (CompactedFile file = compactor.begin(lsns.from())) {
                long end = write(file, lsns, records, old.isEmpty(), packed);
                return changes.replaceRewritten(old, truncations, file.seal(), damage)
                        ? OptionalLong.of(end)
                        : OptionalLong.empty();
            }
        } finally {
            compactor.lock.unlock();
        }
    }

    private long write(CompactedFile file, LsnRange lsns, SealedFiles.Source records, boolean hole, boolean packed)
            throws IOException {
        long end = Math.min(lsns.to(), lsns.from() + Integer.MAX_VALUE);
        if (end < lsns.to() && !hole) {
            throw new IllegalArgumentException("a segment cannot hold as many LSNs as " + lsns);
        }
        for (long next = lsns.from(); next < end; ) {
            if (hole && file.bytes() >= state.options.segmentBytes()) {
                return next;
            }
            WalRecord record = records.from(next);
            if (record == null || record.lsn() >= end) {
                break;
            }
            if (record.lsn() < next) {
                throw new IllegalArgumentException(
                        "found LSN " + record.lsn() + ", expected " + next + " or a later one");
            }
            file.add(record, packed);
            if (file.bytes() > MAX_BYTES) {
                throw new IllegalArgumentException("the records of " + lsns + " do not fit into one segment");
            }
            next = record.lsn() + 1;
        }
        file.skipTo(end);
        return end;
    }
}
