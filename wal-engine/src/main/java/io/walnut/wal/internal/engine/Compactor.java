package io.walnut.wal.internal.engine;

import io.walnut.wal.Compaction;
import io.walnut.wal.CompactionFilter;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.StorageFullException;
import io.walnut.wal.recovery.RecoveryListener;
import io.walnut.wal.recovery.RecoveryProgress;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compacts sealed segments, in the calling thread. It reads each segment to find out how much would be left, takes as many
 * adjacent ones as fit into one, writes their remaining records to a new file, and replaces them. Each of these steps is complete
 * in itself. It copies records without the log's mutex, and tries again if segments were trimmed, truncated or replaced
 * meanwhile.
 *
 * <p>A segment that loses no records and is more than half full stays as it is.
 */
final class Compactor {
    private static final Logger LOG = LoggerFactory.getLogger(Compactor.class);

    private final EngineState state;
    private final SegmentFiles files;
    private final SegmentChanges changes;
    private final RecordReader reader;
    final ReentrantLock lock = new ReentrantLock();
    private volatile boolean closed;

    Compactor(EngineState state, SegmentFiles files, SegmentChanges changes, RecordReader reader) {
        this.state = state;
        this.files = files;
        this.changes = changes;
        this.reader = reader;
    }

    /** Compacts the sealed segments that end at or below {@code toLsn}. */
    Compaction run(long toLsn, CompactionFilter filter, RecoveryListener listener)
            throws WalException, InterruptedException {
        lock.lockInterruptibly();
        try {
            checkNotCancelled();
            return new Run(toLsn, new FrameFilter(filter), listener).run();
        } finally {
            lock.unlock();
        }
    }

    /** Whether the calling thread is running a compaction, in a filter or a listener. */
    boolean runsInCurrentThread() {
        return lock.isHeldByCurrentThread();
    }

    /** Called when the log is closed. Returns when no compaction uses its directory. */
    @SuppressWarnings("LockNotBeforeTry") // only waits
    void close() {
        closed = true;
        lock.lock();
        lock.unlock();
    }

    /** Creates the file that replaces segments from {@code baseLsn} on. */
    CompactedFile begin(long baseLsn) throws IOException {
        long id;
        int salt;
        state.mutex.lock();
        try {
            state.lifecycle.checkOpen();
            while (files.next().isPreparing()) { // the task takes the next id when it is done
                state.changed.awaitUninterruptibly();
                state.lifecycle.checkOpen(); // a close may have dropped the task
            }
            id = files.next().newId();
            salt = state.options.salts().getAsInt();
        } finally {
            state.mutex.unlock();
        }
        return new CompactedFile(state.storage, state.options.compression(), state.log, id, baseLsn, salt);
    }

    private void checkNotCancelled() throws WalException, InterruptedException {
        if (closed || state.lifecycle.failure() != null) {
            state.lifecycle.checkOpen();
        }
        if (Thread.interrupted()) {
            throw new InterruptedException("the compaction was interrupted; what it had done stays done");
        }
    }

    /** What would be left of a segment, in its current state. */
    private record Estimate(Segment segment, long endLsn, long bytesLeft, long kept, long dropped) {
        long bytes() {
            return segment.fileBytes();
        }

        boolean isSame(Segment as) {
            return segment == as && endLsn == as.endLsn();
        }
    }

    private final class Run {
        private final long toLsn;
        private final FrameFilter frames;
        private final RecoveryListener listener;
        private final long start = System.nanoTime();
        private final long maxBytes = state.options.segmentBytes();
        private @Nullable Estimate ahead; // estimated and not taken yet
        private long lsn; // segments before it are done
        private int estimated;
        private long bytesEstimated;

        private int segmentsBefore;
        private int segmentsAfter;
        private long bytesBefore;
        private long bytesAfter;
        private long kept;
        private long dropped;

        Run(long toLsn, FrameFilter frames, RecoveryListener listener) {
            this.toLsn = toLsn;
            this.frames = frames;
            this.listener = listener;
        }

        Compaction run() throws WalException, InterruptedException {
            try {
                return compact();
            } catch (WalException e) {
                throw e;
            } catch (StorageFullException e) {
                throw new WalStorageFullException(
                        where() + " failed for lack of disk space; what it had done before stays done: "
                                + e.getMessage(),
                        e);
            } catch (IOException e) {
                throw new WalIoException(where() + " failed; what it had done before stays done: " + e, e);
            }
        }

        private String where() {
            return "compacting " + state.storage.describe() + " from LSN " + lsn + " on";
        }

        private Compaction compact() throws IOException, InterruptedException {
            for (List<Estimate> group = next(); !group.isEmpty(); group = next()) {
                long bytes = group.stream().mapToLong(Estimate::bytes).sum();
                long after = bytes;
                if (group.size() > 1 || group.getFirst().dropped > 0) {
                    after = rewrite(group);
                    if (after < 0) {
                        continue; // the segments have changed, so try again
                    }
                }
                segmentsBefore += group.size();
                segmentsAfter++;
                bytesBefore += bytes;
                bytesAfter += after;
                kept += group.stream().mapToLong(Estimate::kept).sum();
                dropped += group.stream().mapToLong(Estimate::dropped).sum();
                lsn = group.getLast().endLsn;
            }
            return new Compaction(segmentsBefore, segmentsAfter, bytesBefore, bytesAfter, kept, dropped);
        }

        /** Returns the next segments that are to become one; none at the end. */
        private List<Estimate> next() throws IOException, InterruptedException {
            while (true) {
                var group = new ArrayList<Estimate>();
                if (gather(group)) {
                    return group;
                }
                checkNotCancelled(); // otherwise this would not end after the log was closed
            }
        }

        /** Returns false if a segment was removed meanwhile. */
        private boolean gather(List<Estimate> group) throws IOException, InterruptedException {
            for (Segment segment : state.segments.all()) {
                if (segment.endLsn() <= lsn) {
                    continue;
                }
                if (!segment.sealed() || segment.endLsn() > toLsn) {
                    break;
                }
                Estimate estimate = ahead != null && ahead.isSame(segment) ? ahead : estimate(segment);
                ahead = estimate;
                if (estimate == null) {
                    return false;
                }
                if (!group.isEmpty() && !fits(estimate, group)) {
                    break;
                }
                group.add(estimate);
            }
            return true;
        }

        private boolean fits(Estimate estimate, List<Estimate> group) {
            long left = group.stream().mapToLong(Estimate::bytesLeft).sum();
            Estimate last = group.getLast();
            return left + estimate.bytesLeft <= maxBytes
                    && last.endLsn == estimate.segment.baseLsn() // a hole of lost records must remain one
                    && estimate.endLsn - group.getFirst().segment.baseLsn() <= Integer.MAX_VALUE
                    && !staysAsItIs(last)
                    && !staysAsItIs(estimate);
        }

        private boolean staysAsItIs(Estimate estimate) {
            return estimate.dropped == 0 && estimate.bytesLeft > maxBytes / 2;
        }

        private @Nullable Estimate estimate(Segment segment) throws IOException, InterruptedException {
            if (!segment.retain()) {
                return null;
            }
            long[] sums = new long[3];
            long endLsn = segment.endLsn();
            try {
                filterSegment(segment, endLsn, () -> {
                    ByteBuffer left = frames.isWhole() ? frames.stored() : frames.records();
                    sums[0] += frames.kept() == 0 ? 0 : FrameFormat.frameBytes(left.remaining());
                    sums[1] += frames.kept();
                    sums[2] += frames.dropped();
                });
            } finally {
                segment.release();
            }
            Estimate estimate = new Estimate(segment, endLsn, sums[0], sums[1], sums[2]);
            reportProgress(estimate);
            return estimate;
        }

        private void reportProgress(Estimate estimate) {
            estimated++;
            bytesEstimated += estimate.bytes();
            long total = bytesEstimated;
            int segments = estimated;
            for (Segment segment : state.segments.all()) {
                if (segment.sealed() && segment.baseLsn() >= estimate.endLsn && segment.endLsn() <= toLsn) {
                    total += segment.fileBytes();
                    segments++;
                }
            }
            if (!listener.goOn(
                    new RecoveryProgress(bytesEstimated, total, estimated, segments, System.nanoTime() - start))) {
                throw new CancellationException("the compaction was cancelled at LSN " + estimate.endLsn
                        + "; what it had done before that stays done");
            }
        }

        private void filterSegment(Segment segment, long endLsn, FrameWork work)
                throws IOException, InterruptedException {
            try {
                for (long at = segment.baseLsn(); at < endLsn; at = frames.endLsn()) {
                    checkNotCancelled();
                    take(segment, at, endLsn);
                    work.onFrame();
                }
            } finally {
                frames.forget();
            }
        }

        private void take(Segment segment, long at, long endLsn) throws WalException {
            try {
                frames.take(segment, at, endLsn);
            } catch (InvalidBytesException e) {
                throw reader.corrupt(segment, at, e);
            } catch (WalException e) {
                throw e;
            } catch (IOException e) {
                throw RecordReader.unreadable(segment, at, e);
            } catch (InternalError e) { // thrown by the JVM if a page of a mapping cannot be read
                throw RecordReader.unreadable(segment, at, new IOException(e));
            }
        }

        /** Returns the size of the new segment, or -1 if the segments have changed and nothing was done. */
        private long rewrite(List<Estimate> group) throws IOException, InterruptedException {
            List<Segment> sources = group.stream().map(Estimate::segment).toList();
            try (CompactedFile file = begin(group.getFirst().segment.baseLsn())) {
                for (Estimate estimate : group) {
                    if (!estimate.segment.retain()) { // one at a time, because thousands of small ones may be merged
                        return -1;
                    }
                    try {
                        filterSegment(estimate.segment, estimate.endLsn, () -> file.add(frames));
                    } finally {
                        estimate.segment.release();
                    }
                }
                Segment made = changes.replaceCompacted(sources, file.seal());
                if (made == null) {
                    return -1;
                }
                LOG.info(
                        "compacted segments={} into={} lsn={}..{} gone={}",
                        sources.size(),
                        made.id(),
                        made.baseLsn(),
                        made.endLsn(),
                        made.gone());
                return made.fileBytes();
            }
        }
    }

    private interface FrameWork {
        void onFrame() throws IOException;
    }
}
