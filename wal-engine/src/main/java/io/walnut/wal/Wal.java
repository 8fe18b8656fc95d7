package io.walnut.wal;

import io.walnut.wal.internal.engine.Engine;
import io.walnut.wal.internal.uring.BackendSelector;
import io.walnut.wal.io.BackendInUse;
import io.walnut.wal.io.Storage;
import io.walnut.wal.recovery.RecoveryListener;
import io.walnut.wal.recovery.RecoveryReport;
import io.walnut.wal.recovery.ScrubListener;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A durable log of opaque records in one directory. Thread-safe.
 *
 * <p>Records have consecutive numbers, LSNs. Ends are exclusive: {@link #endLsn()} is the next LSN to be assigned, and every LSN
 * below {@link #durableLsn()} is durable.
 */
public final class Wal implements AutoCloseable {
    private final Engine engine;

    private Wal(Engine engine) {
        this.engine = engine;
    }

    /** Opens or creates the log in a directory of the file system. */
    public static Wal open(Path directory, WalOptions options) throws WalException {
        try {
            return open(BackendSelector.open(directory, options.pastPageCache(), options.backend()), options);
        } catch (WalException e) {
            throw e;
        } catch (IOException e) {
            throw WalIoException.cannotUse(directory, e);
        }
    }

    /** Opens or creates the log in {@code storage} and takes ownership: closing the log closes the storage. */
    public static Wal open(Storage storage, WalOptions options) throws WalException {
        Wal wal = new Wal(Engine.open(storage, options));
        try {
            options.observer().opened(wal);
            return wal;
        } catch (RuntimeException | Error e) {
            wal.engine.releaseAfter(e);
            throw e;
        }
    }

    /** What the open found. */
    public RecoveryReport recoveryReport() {
        return engine.recoveryReport();
    }

    // ---- appending

    /**
     * Appends a batch and waits until it is as durable as the policy promises. The calling thread writes and syncs for all
     * waiting threads, unless another one is doing so.
     *
     * <p>If another thread truncates, resets or replaces the log meanwhile, the records become durable but may be gone on return.
     *
     * @return LSN of the first record; the others follow
     */
    public long append(Batch batch) throws WalException {
        return engine.append(batch.records());
    }

    /** Appends a batch and waits as {@code when} says, regardless of the policy. */
    public long append(Batch batch, Acknowledge when) throws WalException {
        return engine.append(batch.records(), when);
    }

    /**
     * Appends a batch without waiting, like {@link #enqueue}. The future completes with the LSN of the first record when the
     * batch is written or durable, or with the exception that poisoned the log. Futures for the same {@code when} complete in
     * log order. Code that depends on them must follow the rules of a {@link DurableListener}.
     */
    public CompletableFuture<Long> appendAsync(Batch batch, Acknowledge when) throws WalException {
        return engine.appendAsync(batch.records(), when);
    }

    /**
     * Appends a batch without waiting for its write, which follows soon. The policy decides on the sync. Blocks while
     * {@link WalOptions#maxBytesInFlight()} are waiting, or for a change or new segment.
     *
     * @return LSN of the first record; the others follow
     */
    public long enqueue(Batch batch) throws WalException {
        return engine.append(batch.records(), Acknowledge.ENQUEUED);
    }

    /**
     * Like {@link #enqueue}, but wakes no other thread. The caller must call {@link #awaitDurable} soon, which then writes all staged
     * batches in the calling thread. For a single writer that has something to do between appending and syncing.
     *
     * @return LSN of the first record; the others follow
     */
    public long stage(Batch batch) throws WalException {
        return engine.stage(batch.records());
    }

    /** Waits until an LSN is durable, whatever the policy. A concurrent truncation first makes it durable. */
    public void awaitDurable(long lsn) throws WalException {
        engine.awaitDurable(lsn);
    }

    /** Waits until an LSN is as durable as {@link #append} would have made it. */
    public void awaitAppended(long lsn) throws WalException {
        engine.awaitAppended(lsn);
    }

    /** Adds a listener, which is notified of what becomes durable from now on. */
    public void addDurableListener(DurableListener listener) {
        engine.addDurableListener(Objects.requireNonNull(listener, "listener"));
    }

    // ---- reading

    /** The first LSN of the log, or the first that it will have. */
    public long startLsn() {
        return engine.startLsn();
    }

    /** The next LSN to be assigned. */
    public long endLsn() {
        return engine.endLsn();
    }

    /** Every LSN below is durable. */
    public long durableLsn() {
        return engine.durableLsn();
    }

    /** Reads and verifies one record below {@link #endLsn()}, whether it is durable or not. */
    public WalRecord read(long lsn) throws WalException {
        return engine.read(lsn);
    }

    /**
     * Reads and verifies the payload of one record like {@link #read}, but returns a read-only view of the mapped file if the segment
     * is sealed. Such a view is valid until the task that was passed to {@code release} has run, which must happen exactly once.
     */
    public ByteBuffer borrow(long lsn, Consumer<Runnable> release) throws WalException {
        return engine.borrow(lsn, release);
    }

    /**
     * Copies a part of a record's payload without verifying it, which would take the whole frame. The caller must have a checksum of
     * its own, and should use {@link #read} if that does not match.
     *
     * @return empty if the part cannot be read in this way, for example because its frame is compressed
     */
    public Optional<ByteBuffer> readUnverified(long lsn, int position, int length) throws WalException {
        return engine.readUnverified(lsn, position, length);
    }

    /** Reads the tag of a record without copying its payload. */
    public long tag(long lsn) throws WalException {
        return engine.tag(lsn);
    }

    /**
     * Returns a cursor whose first record is {@code fromLsn}, or the next one that a compaction has kept.
     *
     * @param fromLsn at most {@link #endLsn()}
     */
    public Cursor cursor(long fromLsn) throws WalException {
        return tail(fromLsn);
    }

    /**
     * Returns a cursor that continues after lost records, where {@link #cursor} fails with {@link WalGapException}.
     *
     * @param skipped receives each gap that the cursor has passed. A gap that a compaction left may be reported in parts
     */
    public Cursor cursorOverGaps(long fromLsn, Consumer<Gap> skipped) throws WalException {
        return engine.cursorOverGaps(fromLsn, skipped);
    }

    /** Returns a cursor that can wait for new records. */
    public TailCursor tail(long fromLsn) throws WalException {
        return engine.tail(fromLsn);
    }

    /**
     * Feeds the records from {@code fromLsn} to {@code toLsn} (exclusive) to consumers, several segments at once. Each segment
     * has a consumer of its own, which runs in one thread and gets the records in order. Returns when all records are fed.
     * Appends continue meanwhile. The first failure of the log or a consumer, or an interrupt of the calling thread, stops the
     * replay and is thrown.
     *
     * @param threads at least 1; more than one per segment has no effect
     * @param consumers creates the consumer of a segment, given its LSNs, in the thread that will feed it
     * @throws WalRangeException if {@code toLsn} is beyond the readable end, or the log is truncated below it meanwhile
     * @throws WalGapException if records in the range were lost; nothing was fed. Records removed by a compaction are skipped
     */
    public void replay(long fromLsn, long toLsn, int threads, Function<LsnRange, SegmentConsumer> consumers)
            throws WalException, InterruptedException {
        if (threads < 1) {
            throw new IllegalArgumentException("a replay needs a thread, not " + threads);
        }
        engine.replay(fromLsn, toLsn, threads, consumers);
    }

    // ---- changing the log

    /** Removes every LSN above {@code lsn}, durable or not. Atomic even in a crash, and durable on return. */
    public void truncateAfter(long lsn) throws WalException {
        engine.truncateAfter(lsn);
    }

    /**
     * Makes {@code lsn} the start of the log and deletes the segments below it. Durable on return.
     *
     * @throws WalRangeException if {@code lsn} is beyond the durable end
     */
    public void trimBefore(long lsn) throws WalException {
        engine.trimBefore(lsn);
    }

    /** Bytes of the segment files that {@link #trimBefore} would free; 0 if it would only move the start. */
    public long bytesBelow(long lsn) {
        return engine.bytesBelow(lsn);
    }

    /** Removes everything. The next record gets {@code nextLsn}. Atomic even in a crash, and durable on return. */
    public void reset(long nextLsn) throws WalException {
        engine.reset(nextLsn);
    }

    /** Makes everything durable and seals the active segment, unless it is empty. */
    public void roll() throws WalException {
        engine.roll();
    }

    /**
     * Rolls, and links every segment into an existing directory. The links are durable on return. If this fails, they are
     * removed. Appends, reads and changes continue while the links are made; the checkpoint is the log as it was at the roll.
     */
    public Checkpoint checkpoint(Path targetDirectory) throws WalException {
        return checkpoint(targetDirectory, Set.of());
    }

    /**
     * Like {@link #checkpoint(Path)}, for a directory that already has links to some segments, such as that of an earlier checkpoint.
     * Makes only the other links. The caller deletes the old links that the result does not list.
     *
     * @param linked the names of the files in the directory that are the same files as in the log's directory
     */
    public Checkpoint checkpoint(Path targetDirectory, Set<String> linked) throws WalException {
        return engine.checkpoint(targetDirectory, Set.copyOf(linked));
    }

    /**
     * Replaces the log with sealed segments from elsewhere, up to {@code newEndLsn} (exclusive). They are hard-linked or
     * copied, verified and synced before anything of the old log is deleted. After a crash, the log is the old one or the new
     * one.
     *
     * @throws WalCorruptException if the segments are not good. Like every failure that does not poison the log, it leaves the
     *     log as it was
     */
    public void adopt(List<Path> segmentFiles, long newEndLsn) throws WalException {
        engine.adopt(segmentFiles, newEndLsn, true);
    }

    /** Like {@link #adopt}, but reads only headers and trailers. A damaged record is found when it is read. */
    public void adoptVerified(List<Path> segmentFiles, long newEndLsn) throws WalException {
        engine.adopt(segmentFiles, newEndLsn, false);
    }

    /**
     * Replaces damaged records, found by a read or a scrub, with good copies. Each segment that holds one of the LSNs is
     * written again, from its good frames and the copies. Appends and reads continue meanwhile; a cursor in the damaged segment
     * continues in the good one. The damaged file is kept for inspection, with a report next to it. Durable on return; after a crash
     * each segment is done or not.
     *
     * @param damaged from {@link WalCorruptException#ranges} or a finding of a scrub. LSNs that are not part of the log are
     *     ignored
     * @param copies a directory with copies of segments of this log, from a checkpoint or a backup, under the rules of {@link
     *     io.walnut.wal.recovery.RecoveryPolicy#copies}. It is only read; the caller closes it
     * @throws WalCorruptException if records have no good copy; it lists their ranges. That segment is unchanged
     */
    public void repair(LsnRange damaged, Storage copies) throws WalException {
        engine.repair(damaged, copies);
    }

    /**
     * Removes records from the sealed segments and merges small segments. All other records keep their LSNs. Reading a removed
     * record fails with {@link WalGapException}, and cursors skip it. The remaining records of a batch are still recovered
     * together or not at all.
     *
     * <p>Works in the calling thread, while appends, reads and changes continue. Another call waits. It goes from segment to segment
     * and needs space for one at most. Each step is durable before the next, and after a crash it is done or not. If this fails,
     * completed steps remain, and the log can be used. Closing the log ends the compaction and waits for that. A cursor in a
     * compacted segment reads it as it was.
     *
     * <p>Older copies of segments cannot {@linkplain io.walnut.wal.recovery.RecoveryPolicy#withCopies repair} what a compaction
     * has written: make a new {@link #checkpoint}.
     *
     * @param toLsn segments that extend beyond it, and those that are not sealed, stay as they are
     * @param filter decides which records to keep
     * @param listener receives the progress after each segment, in the calling thread. It may block, and may end the
     *     compaction
     * @throws WalCorruptException if a segment is damaged; it was left alone
     * @throws WalStorageFullException if there is no space for the segment that was being written
     * @throws InterruptedException if the thread is interrupted
     * @throws java.util.concurrent.CancellationException if the listener ended it
     */
    public Compaction compact(long toLsn, CompactionFilter filter, RecoveryListener listener)
            throws WalException, InterruptedException {
        return engine.compact(toLsn, filter, listener);
    }

    /** The sealed segments, to verify and replace one by one. */
    public SealedFiles sealedFiles() {
        return engine.sealedFiles();
    }

    // ---- watching, closing

    /**
     * Starts verifying the sealed segments continuously in the background. Reads bypass the page cache if the file system
     * allows it.
     *
     * @param bytesPerSecond limit for reads, above 0
     * @param listener is notified of damage, which is also logged
     * @return a handle to query and end the scrub. Closing the log ends it as well
     */
    public Scrub scrub(long bytesPerSecond, ScrubListener listener) throws WalException {
        return new Scrub(engine.scrub(new Scrubbing.Every(Duration.ZERO, bytesPerSecond), listener));
    }

    /**
     * Lets a busy log without {@link WalOptions#pastPageCache} bypass the page cache for as long as a condition holds, which saves processor
     * time. This applies to new segments whose first write is large. A segment goes back to the page cache when it is read, or when its
     * writes become small.
     *
     * @param condition whether new records are unlikely to be read soon. The writing threads call it, so it must not block
     */
    public void bypassPageCacheWhile(BooleanSupplier condition) {
        engine.bypassPageCacheWhile(Objects.requireNonNull(condition));
    }

    /**
     * Lets a thread that is waiting for its record start a small write while other writes are in flight, instead of waiting for their
     * syncs. This lowers the latency of appends on a slow disk, at the cost of more writes. Call this before the first append.
     *
     * @param gap the minimum time since the start of the previous write. It limits the number of such writes per second
     */
    public void overlapWritesAfter(Duration gap) {
        if (!gap.isPositive()) {
            throw new IllegalArgumentException("the gap between writes is " + gap + "; expected a positive time");
        }
        engine.overlapWritesAfter(gap.toNanos());
    }

    /** How durable writes reach the disk, and why. */
    public BackendInUse backend() {
        return engine.backend();
    }

    /** Statistics since the log was opened. */
    public WalStats stats() {
        return engine.stats();
    }

    /** Like {@link #stats}, which waits for the disk while segments change. Empty if that takes longer than {@code timeout}. */
    public Optional<WalStats> tryStats(Duration timeout) {
        return engine.tryStats(timeout);
    }

    /** Returns how many sealed segments are open; see {@link WalOptions#openSegments}. */
    public int openSegments() {
        return engine.openSegments();
    }

    /**
     * Makes everything durable, marks the directory as cleanly closed, and releases it. A second call waits until that
     * is done.
     *
     * @throws IllegalStateException if called by an observer, or by a filter or listener of a compaction, because it would wait
     *     for the call that it is part of. Nothing was done
     * @throws WalPoisonedException if the log was poisoned and not everything is durable. It is closed
     * @throws WalException if the directory could not be marked. The log is closed, and the next open recovers it
     */
    @Override
    public void close() throws WalException {
        engine.close();
    }
}
