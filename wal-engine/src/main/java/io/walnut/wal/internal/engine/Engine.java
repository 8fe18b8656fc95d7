package io.walnut.wal.internal.engine;

import io.walnut.wal.Acknowledge;
import io.walnut.wal.BackgroundWork;
import io.walnut.wal.Checkpoint;
import io.walnut.wal.Compaction;
import io.walnut.wal.CompactionFilter;
import io.walnut.wal.Cursor;
import io.walnut.wal.Durability;
import io.walnut.wal.DurableListener;
import io.walnut.wal.Gap;
import io.walnut.wal.LsnRange;
import io.walnut.wal.Scrubbing;
import io.walnut.wal.SealedFiles;
import io.walnut.wal.SegmentConsumer;
import io.walnut.wal.TailCursor;
import io.walnut.wal.WalClosedException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalLockedException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalPoisonedException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.WalStats;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.internal.format.BatchRecords;
import io.walnut.wal.internal.recovery.Recovery;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.BackendInUse;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFullException;
import io.walnut.wal.io.StorageLockedException;
import io.walnut.wal.io.UnknownOutcomeException;
import io.walnut.wal.recovery.RecoveryListener;
import io.walnut.wal.recovery.RecoveryReport;
import io.walnut.wal.recovery.ScrubCoverage;
import io.walnut.wal.recovery.ScrubListener;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An open log: creates its parts, passes each call to the part that is responsible, and closes the parts in order. The methods
 * of the same names in {@code Wal} document the contracts. All public methods are thread-safe, and are called without the
 * mutex.
 */
public final class Engine {
    private static final Logger LOG = LoggerFactory.getLogger(Engine.class);

    private final RecoveryReport report;
    final EngineState state; // not private, for tests
    private final BatchAppender appender;
    private final DurableNotifier notifier;
    private final GroupWriter writer;
    private final RecordReader reader;
    private final SegmentChanges changes;
    private final SegmentTransfers transfers;
    private final OnlineRepair repair;
    private final Compactor compactor;
    private final SegmentRewriter rewriter;

    private final Closeable directoryLock;
    private final SegmentFiles files;
    private final Checkpoints checkpoints;
    private final WriteGroups groups;
    private final SyncThread syncThread;
    private final @Nullable ExecutorService background; // null: work is done in the calling thread
    private final @Nullable ScheduledExecutorService syncTimer;
    private final List<Scrubber> scrubs = new CopyOnWriteArrayList<>();
    private @Nullable Scrubber configuredScrub; // set before the log is used

    // ---- opening

    /** Opens or creates the log. If this fails, the storage is closed. */
    public static Engine open(Storage storage, WalOptions options) throws WalException {
        Closeable lock = null;
        Recovery.Recovered recovered = null;
        Engine engine = null;
        try {
            lock = storage.lock();
            recovered = new Recovery(storage, options).run();
            engine = new Engine(storage, lock, options, recovered);
            engine.start(options, recovered.mappings());
            return engine;
        } catch (RuntimeException | Error e) { // the caller has nothing to close
            if (engine != null) {
                engine.releaseAfter(e);
            } else {
                if (recovered != null) {
                    recovered.segments().forEach(Segment::release);
                    recovered.mappings().close();
                }
                closeQuietly(lock, storage);
            }
            throw e;
        } catch (IOException e) {
            if (engine != null) {
                engine.releaseAfter(e);
            } else {
                closeQuietly(lock, storage);
            }
            throw typed(storage, e);
        }
    }

    private Engine(Storage storage, Closeable directoryLock, WalOptions options, Recovery.Recovered recovered) {
        this.directoryLock = directoryLock;
        this.report = recovered.report();
        boolean threaded = options.backgroundWork() == BackgroundWork.THREADS;
        this.background = threaded ? Executors.newSingleThreadExecutor(daemon("wal-background")) : null;
        this.state = new EngineState(
                storage,
                options,
                recovered.log(),
                recovered.startLsn(),
                recovered.endLsn(),
                recovered.segments(),
                recovered.openSegments());
        this.files = new SegmentFiles(state, recovered.nextSegmentId(), background);
        this.groups = new WriteGroups(options);
        this.notifier = new DurableNotifier(state);
        SegmentRoller roller = new SegmentRoller(state, files);
        this.writer = new GroupWriter(state, files, groups, roller, notifier);
        state.attach(writer);
        SegmentReplacement replacement = new SegmentReplacement(state, files);
        ExclusiveChanges exclusive = new ExclusiveChanges(state, files, writer, notifier);
        this.checkpoints = new Checkpoints(state);
        this.changes = new SegmentChanges(state, files, notifier, replacement, exclusive, checkpoints);
        this.transfers = new SegmentTransfers(state, files, replacement, exclusive, changes, checkpoints);
        SegmentChanges rolls = changes;
        this.syncThread =
                new SyncThread(state, files, groups, roller, notifier, writer, () -> rolls.rollByAge(roller::isOld));
        this.appender = new BatchAppender(state, files, groups, roller, notifier, writer, syncThread);
        this.reader = new RecordReader(state, writer);
        this.repair = new OnlineRepair(state, files, exclusive, changes, replacement);
        this.compactor = new Compactor(state, files, changes, reader);
        this.rewriter = new SegmentRewriter(state, compactor, changes, reader);
        this.syncTimer = threaded && options.durability() instanceof Durability.Interval
                ? Executors.newSingleThreadScheduledExecutor(daemon("wal-interval"))
                : null;
    }

    private static ThreadFactory daemon(String name) {
        return Thread.ofPlatform().daemon().name(name).factory();
    }

    /** If this fails, {@link #release} must follow. */
    private void start(WalOptions options, Arena mappings) throws WalException {
        files.unmap(mappings);
        if (background != null) {
            syncThread.start();
        }
        if (syncTimer != null && options.durability() instanceof Durability.Interval(Duration period, long _)) {
            long nanos = TimeUnit.NANOSECONDS.convert(period);
            Future<?> _ = syncTimer.scheduleWithFixedDelay(syncThread::syncByTimer, nanos, nanos, TimeUnit.NANOSECONDS);
        }
        if (background != null && options.scrubbing() instanceof Scrubbing.Every schedule) {
            configuredScrub = scrub(schedule, finding -> {});
        }
        state.mutex.lock();
        try {
            files.prepareAhead();
        } finally {
            state.mutex.unlock();
        }
    }

    private static WalException typed(Storage storage, IOException failure) {
        return switch (failure) {
            case WalException typed -> typed;
            case StorageLockedException locked ->
                new WalLockedException(
                        storage.describe()
                                + (locked.byThisProcess()
                                        ? " is in use by this process: close that log, or use another directory"
                                        : " is in use by another process: stop it, or use another directory"),
                        locked);
            case StorageFullException full -> noSpace(storage, full);
            case UnknownOutcomeException unknown
            when unknown.getCause() instanceof StorageFullException full -> noSpace(storage, full);
            default -> new WalIoException("cannot open " + storage.describe() + ": " + failure, failure);
        };
    }

    private static WalException noSpace(Storage storage, StorageFullException full) {
        return new WalStorageFullException(
                "no disk space to open " + storage.describe() + ": " + full.getMessage(), full);
    }

    private static void closeQuietly(@Nullable Closeable lock, Storage storage) {
        try (storage) {
            if (lock != null) {
                lock.close();
            }
        } catch (IOException e) {
            LOG.debug("closing after a failed open", e);
        }
    }

    public RecoveryReport recoveryReport() {
        return report;
    }

    // ---- appending

    public long append(BatchRecords batch) throws WalException {
        return appender.append(batch);
    }

    public long append(BatchRecords batch, Acknowledge when) throws WalException {
        return switch (when) {
            case ENQUEUED -> appender.enqueue(batch);
            case WRITTEN -> appender.append(batch, false);
            case DURABLE -> appender.append(batch, true);
        };
    }

    public CompletableFuture<Long> appendAsync(BatchRecords batch, Acknowledge when) throws WalException {
        return switch (when) {
            case ENQUEUED -> CompletableFuture.completedFuture(appender.enqueue(batch));
            case WRITTEN -> appender.enqueue(batch, false);
            case DURABLE -> appender.enqueue(batch, true);
        };
    }

    public long stage(BatchRecords batch) throws WalException {
        return appender.stage(batch);
    }

    public void awaitDurable(long lsn) throws WalException {
        state.mutex.lock();
        try {
            checkAssigned(lsn);
            writer.await(lsn, true);
        } finally {
            state.mutex.unlock();
        }
    }

    public void awaitAppended(long lsn) throws WalException {
        state.mutex.lock();
        try {
            checkAssigned(lsn);
            writer.awaitAppended(lsn);
        } finally {
            state.mutex.unlock();
        }
    }

    private void checkAssigned(long lsn) throws WalRangeException {
        if (lsn >= state.tail.endLsn()) {
            throw new WalRangeException(lsn, state.tail.endLsn());
        }
    }

    public void addDurableListener(DurableListener listener) {
        notifier.add(listener);
    }

    // ---- reading

    public long startLsn() {
        return state.segments.startLsn();
    }

    public long endLsn() {
        return state.endLsn();
    }

    public long durableLsn() {
        return state.tail.durableLsn();
    }

    public WalRecord read(long lsn) throws WalException {
        return reader.read(lsn);
    }

    public ByteBuffer borrow(long lsn, Consumer<Runnable> release) throws WalException {
        return reader.borrow(lsn, release);
    }

    public Optional<ByteBuffer> readUnverified(long lsn, int position, int length) throws WalException {
        return reader.readUnverified(lsn, position, length);
    }

    public long tag(long lsn) throws WalException {
        return reader.tag(lsn);
    }

    public Cursor cursorOverGaps(long fromLsn, Consumer<Gap> skipped) throws WalException {
        return new GapCursor(reader, fromLsn, skipped);
    }

    public TailCursor tail(long fromLsn) throws WalException {
        return new LogCursor(reader, reader.checkFrom(fromLsn));
    }

    public void replay(long fromLsn, long toLsn, int parallelism, Function<LsnRange, SegmentConsumer> consumers)
            throws WalException, InterruptedException {
        new Replay(reader, reader.pieces(reader.checkFrom(fromLsn), toLsn), consumers).run(parallelism);
    }

    // ---- changing the log

    public void truncateAfter(long lsn) throws WalException {
        changes.truncateAfter(lsn);
    }

    public void trimBefore(long lsn) throws WalException {
        changes.trimBefore(lsn);
    }

    public long bytesBelow(long lsn) {
        return state.segments.bytesBelow(lsn);
    }

    public void reset(long nextLsn) throws WalException {
        changes.reset(nextLsn);
    }

    public void roll() throws WalException {
        changes.roll();
    }

    public Checkpoint checkpoint(Path targetDirectory, Set<String> linked) throws WalException {
        return transfers.checkpoint(targetDirectory, linked);
    }

    public void adopt(List<Path> segmentFiles, long newEndLsn, boolean readFrames) throws WalException {
        transfers.adopt(segmentFiles, newEndLsn, readFrames);
    }

    public void repair(LsnRange damaged, Storage copies) throws WalException {
        repair.run(damaged, copies);
    }

    public Compaction compact(long toLsn, CompactionFilter filter, RecoveryListener listener)
            throws WalException, InterruptedException {
        return compactor.run(toLsn, filter, listener);
    }

    public SealedFiles sealedFiles() {
        return rewriter;
    }

    public void bypassPageCacheWhile(BooleanSupplier condition) {
        state.storage.bypassPageCacheWhile(condition);
    }

    public void overlapWritesAfter(long nanos) {
        state.mutex.lock();
        try {
            writer.overlap.enable(nanos);
        } finally {
            state.mutex.unlock();
        }
    }

    // ---- monitoring

    public BackendInUse backend() {
        return state.storage.backend();
    }

    public int openSegments() {
        return state.openSegments.count();
    }

    /** Starts to verify the sealed segments in the background. */
    public Scrubber scrub(Scrubbing.Every schedule, ScrubListener listener) throws WalException {
        state.mutex.lock();
        try {
            if (state.lifecycle.isClosing() || state.lifecycle.isClosed()) {
                throw new WalClosedException("the log in " + state.storage.describe() + " is closed");
            }
            Scrubber scrub = new Scrubber(state, schedule, listener);
            scrubs.removeIf(Scrubber::hasEnded);
            scrubs.add(scrub);
            scrub.start();
            return scrub;
        } finally {
            state.mutex.unlock();
        }
    }

    public WalStats stats() {
        ScrubCoverage scrub = configuredScrub == null ? ScrubCoverage.NONE : configuredScrub.coverage();
        state.mutex.lock();
        try {
            return state.counters.stats(state, groups.stats(), scrub);
        } finally {
            state.mutex.unlock();
        }
    }

    public Optional<WalStats> tryStats(Duration timeout) {
        try {
            if (!state.mutex.tryLock(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
                return Optional.empty();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
        try {
            return Optional.of(stats());
        } finally {
            state.mutex.unlock();
        }
    }

    // ---- closing

    public void close() throws WalException {
        boolean calledByObserver = state.mutex.isHeldByCurrentThread();
        boolean poisoned;
        state.mutex.lock();
        try {
            if (calledByObserver || (compactor.runsInCurrentThread() && !notifier.isNotifyingThread())) {
                throw new IllegalStateException("the log in " + state.storage.describe()
                        + " cannot be closed by its own observer, or by a filter or listener of its compaction:"
                        + " close it when that has returned");
            }
            if (state.lifecycle.isClosing()) {
                while (!state.lifecycle.isReleased() && !notifier.isNotifyingThread()) {
                    state.changed.awaitUninterruptibly();
                }
                return;
            }
            state.lifecycle.beginClosing();
            poisoned = state.lifecycle.failure() != null;
        } finally {
            state.mutex.unlock();
        }
        try {
            if (!poisoned) {
                changes.close();
            }
        } finally {
            release();
        }
        WalException cause = state.lifecycle.failure();
        if (cause != null && state.tail.durableLsn() < state.endLsn()) {
            throw new WalPoisonedException(
                    "closed " + state.storage.describe() + ", but of what was appended only the LSNs below "
                            + state.tail.durableLsn() + " are known to be durable, those up to " + state.endLsn()
                            + " (exclusive) may be lost: " + cause.getMessage(),
                    cause);
        }
    }

    /** Releases the log after a failed open, and adds what fails to the failure. */
    public void releaseAfter(Throwable failure) {
        try {
            release();
        } catch (WalException e) {
            failure.addSuppressed(e);
        }
    }

    private void release() throws WalException {
        state.mutex.lock();
        try {
            state.lifecycle.close();
            state.changed.signalAll();
            state.work.signalAll();
        } finally {
            state.mutex.unlock();
        }
        if (syncTimer != null) {
            syncTimer.shutdown();
        }
        if (background != null) {
            background.shutdown();
            if (!files.runsInCurrentThread()) { // otherwise a listener that it called has closed the log
                background.close();
            }
        }
        writer.abandonOwnWrites();
        awaitWriters();
        scrubs.forEach(Scrubber::close);
        repair.close();
        compactor.close();
        appender.close();
        checkpoints.close();
        state.segments.all().forEach(Segment::retire);
        try (state.storage;
                directoryLock) {
            files.next().close();
        } catch (IOException e) {
            throw new WalIoException("closing " + state.storage.describe() + " failed: " + e, e);
        } finally {
            state.mutex.lock();
            try {
                state.lifecycle.release();
                state.changed.signalAll();
            } finally {
                state.mutex.unlock();
            }
        }
    }

    /** Writes of a poisoned log that are in flight must not reach the disk after the directory was opened again. */
    private void awaitWriters() {
        state.mutex.lock();
        try {
            while (writer.hasThreadsWriting() || syncThread.runsInAnotherThread()) {
                state.changed.awaitUninterruptibly();
            }
        } finally {
            state.mutex.unlock();
        }
    }
}
