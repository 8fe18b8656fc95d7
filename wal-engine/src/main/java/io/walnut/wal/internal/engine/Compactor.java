package io.walnut.wal.internal.engine;

import io.walnut.wal.Compaction;
import io.walnut.wal.CompactionFilter;
import io.walnut.wal.Wal;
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
 * in itself. It copies records without the log's mutex, and looks again if segments were trimmed, truncated or replaced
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
    final ReentrantLock oneAtATime = new ReentrantLock();
    private volatile boolean closed;

    Compactor(EngineState state, SegmentFiles files, SegmentChanges changes, RecordReader reader) {
        this.state = state;
        this.files = files;
        this.changes = changes;
        this.reader = reader;
    }

    /** {@link Wal#compact}. */
    Compaction run(long toLsn, CompactionFilter filter, RecoveryListener listener)
            throws WalException, InterruptedException {
        oneAtATime.lockInterruptibly();
        try {
            checkGoesOn();
            return new Run(toLsn, new FrameFilter(filter), listener).run();
        } finally {
            oneAtATime.unlock();
        }
    }

    /** Whether the calling thread is running a compaction, in a filter or a listener. */
    boolean isOfThisThread() {
        return oneAtATime.isHeldByCurrentThread();
    }

    /** Called when the log is closed. Returns when no compaction uses its directory. */
    @SuppressWarnings("LockNotBeforeTry") // only waits
    void close() {
        closed = true;
        oneAtATime.lock();
        oneAtATime.unlock();
    }

    /** Creates the file that replaces segments from {@code baseLsn} on. */
    CompactedFile begin(long baseLsn) throws IOException {
        long id;
        int salt;
        state.mutex.lock();
        try {
            state.life.checkOpen();
            while (files.next().isPreparing()) { // the task takes the next id when it is done
                state.changed.awaitUninterruptibly();
                state.life.checkOpen(); // a close may have dropped the task
            }
            id = files.next().newId();
            salt = state.options.salts().getAsInt();
        } finally {
            state.mutex.unlock();
        }
        return new CompactedFile(state.storage, state.options.compression(), state.log, id, baseLsn, salt);
    }

    private void checkGoesOn() throws WalException, InterruptedException {
        if (closed || state.life.failure() != null) {
            state.life.checkOpen();
        }
        if (Thread.interrupted()) {
            throw new InterruptedException("the compaction was interrupted; what it had done stays done");
        }
    }

    /** What would be left of a segment, in its current state. */
    private record Survey(Segment segment, long endLsn, long bytesLeft, long kept, long dropped) {
        long bytes() {
            return segment.fileBytes();
        }

        boolean isSame(Segment as) {
            return segment == as && endLsn == as.endLsn();
        }
    }

    private final class Run {
        private final long toLsn;
        private final FrameFilter sieve;
        private final RecoveryListener listener;
        private final long start = System.nanoTime();
        private final long most = state.options.segmentBytes();
        private @Nullable Survey ahead; // surveyed and not taken yet
        private long lsn; // segments before it are done
        private int surveyed;
        private long bytesSurveyed;

        private int segmentsBefore;
        private int segmentsAfter;
        private long bytesBefore;
        private long bytesAfter;
        private long kept;
        private long dropped;

        Run(long toLsn, FrameFilter sieve, RecoveryListener listener) {
            this.toLsn = toLsn;
            this.sieve = sieve;
            this.listener = listener;
        }

        Compaction run() throws WalException, InterruptedException {
            try {
                return compact();
            } catch (WalException e) {
                throw e;
            } catch (StorageFullException e) {
                throw new WalStorageFullException(
                        where() + " found no room; what it had done before stays done: " + e.getMessage(), e);
            } catch (IOException e) {
                throw new WalIoException(where() + " failed; what it had done before stays done: " + e, e);
            }
        }

        private String where() {
            return "compacting " + state.storage.describe() + " from LSN " + lsn + " on";
        }

        private Compaction compact() throws IOException, InterruptedException {
            for (List<Survey> group = next(); !group.isEmpty(); group = next()) {
                long bytes = group.stream().mapToLong(Survey::bytes).sum();
                long after = bytes;
                if (group.size() > 1 || group.getFirst().dropped > 0) {
                    after = rewrite(group);
                    if (after < 0) {
                        continue; // the segments have changed: look again
                    }
                }
                segmentsBefore += group.size();
                segmentsAfter++;
                bytesBefore += bytes;
                bytesAfter += after;
                kept += group.stream().mapToLong(Survey::kept).sum();
                dropped += group.stream().mapToLong(Survey::dropped).sum();
                lsn = group.getLast().endLsn;
            }
            return new Compaction(segmentsBefore, segmentsAfter, bytesBefore, bytesAfter, kept, dropped);
        }

        /** Returns the next segments that are to become one; none at the end. */
        private List<Survey> next() throws IOException, InterruptedException {
            while (true) {
                var group = new ArrayList<Survey>();
                if (gather(group)) {
                    return group;
                }
                checkGoesOn(); // otherwise this would not end after the log was closed
            }
        }

        /** Returns false if a segment was removed meanwhile. */
        private boolean gather(List<Survey> group) throws IOException, InterruptedException {
            for (Segment segment : state.segments.all()) {
                if (segment.endLsn() <= lsn) {
                    continue;
                }
                if (!segment.sealed() || segment.endLsn() > toLsn) {
                    break;
                }
                Survey survey = ahead != null && ahead.isSame(segment) ? ahead : survey(segment);
                ahead = survey;
                if (survey == null) {
                    return false;
                }
                if (!group.isEmpty() && !fits(survey, group)) {
                    break;
                }
                group.add(survey);
            }
            return true;
        }

        private boolean fits(Survey survey, List<Survey> group) {
            long left = group.stream().mapToLong(Survey::bytesLeft).sum();
            Survey last = group.getLast();
            return left + survey.bytesLeft <= most
                    && last.endLsn == survey.segment.baseLsn() // a hole of lost records must remain one
                    && survey.endLsn - group.getFirst().segment.baseLsn() <= Integer.MAX_VALUE
                    && !staysAsItIs(last)
                    && !staysAsItIs(survey);
        }

        private boolean staysAsItIs(Survey survey) {
            return survey.dropped == 0 && survey.bytesLeft > most / 2;
        }

        private @Nullable Survey survey(Segment segment) throws IOException, InterruptedException {
            if (!segment.retain()) {
                return null;
            }
            long[] sums = new long[3];
            long endLsn = segment.endLsn();
            try {
                sift(segment, endLsn, () -> {
                    ByteBuffer left = sieve.isWhole() ? sieve.stored() : sieve.records();
                    sums[0] += sieve.kept() == 0 ? 0 : FrameFormat.frameBytes(left.remaining());
                    sums[1] += sieve.kept();
                    sums[2] += sieve.dropped();
                });
            } finally {
                segment.release();
            }
            Survey survey = new Survey(segment, endLsn, sums[0], sums[1], sums[2]);
            tell(survey);
            return survey;
        }

        private void tell(Survey survey) {
            surveyed++;
            bytesSurveyed += survey.bytes();
            long total = bytesSurveyed;
            int segments = surveyed;
            for (Segment segment : state.segments.all()) {
                if (segment.sealed() && segment.baseLsn() >= survey.endLsn && segment.endLsn() <= toLsn) {
                    total += segment.fileBytes();
                    segments++;
                }
            }
            if (!listener.goOn(
                    new RecoveryProgress(bytesSurveyed, total, surveyed, segments, System.nanoTime() - start))) {
                throw new CancellationException("the compaction was cancelled at LSN " + survey.endLsn
                        + "; what it had done before that stays done");
            }
        }

        private void sift(Segment segment, long endLsn, FrameWork work) throws IOException, InterruptedException {
            try {
                for (long at = segment.baseLsn(); at < endLsn; at = sieve.endLsn()) {
                    checkGoesOn();
                    take(segment, at, endLsn);
                    work.onFrame();
                }
            } finally {
                sieve.forget();
            }
        }

        private void take(Segment segment, long at, long endLsn) throws WalException {
            try {
                sieve.take(segment, at, endLsn);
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
        private long rewrite(List<Survey> group) throws IOException, InterruptedException {
            List<Segment> sources = group.stream().map(Survey::segment).toList();
            try (CompactedFile file = begin(group.getFirst().segment.baseLsn())) {
                for (Survey survey : group) {
                    if (!survey.segment.retain()) { // one at a time, because thousands of small ones may be merged
                        return -1;
                    }
                    try {
                        sift(survey.segment, survey.endLsn, () -> file.add(sieve));
                    } finally {
                        survey.segment.release();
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
