package io.walnut.wal.engine;

import io.walnut.wal.BackgroundWork;
import io.walnut.wal.Durability;
import io.walnut.wal.Scrubbing;
import io.walnut.wal.WalClosedException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalPoisonedException;
import io.walnut.wal.WalStats;
import io.walnut.wal.change.Checkpoints;
import io.walnut.wal.change.ExclusiveChanges;
import io.walnut.wal.change.SegmentChanges;
import io.walnut.wal.change.Transfers;
import io.walnut.wal.compact.Compactor;
import io.walnut.wal.compact.Rewriter;
import io.walnut.wal.files.Replacement;
import io.walnut.wal.files.SegmentFiles;
import io.walnut.wal.io.Storage;
import io.walnut.wal.read.RecordReader;
import io.walnut.wal.recover.Recovery;
import io.walnut.wal.recover.Repair;
import io.walnut.wal.recover.Scrubber;
import io.walnut.wal.recovery.RecoveryReport;
import io.walnut.wal.recovery.ScrubCoverage;
import io.walnut.wal.recovery.ScrubListener;
import io.walnut.wal.segment.Segment;
import io.walnut.wal.state.EngineState;
import io.walnut.wal.write.GroupWriter;
import io.walnut.wal.write.Groups;
import io.walnut.wal.write.Intake;
import io.walnut.wal.write.Listeners;
import io.walnut.wal.write.LogThreads;
import io.walnut.wal.write.Rolling;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The parts of an open log, and its end. {@link io.walnut.wal.Wal} calls the parts. */
public final class Engine {
    public final RecoveryReport report;
    public final EngineState state;
    public final Intake intake;
    public final Listeners listeners;
    public final GroupWriter writer;
    public final RecordReader reader;
    public final SegmentChanges changes;
    public final Transfers transfers;
    public final Repair repair;
    public final Compactor compactor;
    public final Rewriter rewriter;

    private final Closeable directoryLock;
    private final SegmentFiles files;
    private final Checkpoints checkpoints;
    private final Groups groups;
    private final LogThreads threads;
    private final @Nullable ExecutorService background; // null: work is done in the calling thread
    private final @Nullable ScheduledExecutorService syncTimer;
    private final List<Scrubber> scrubs = new CopyOnWriteArrayList<>();
    private @Nullable Scrubber ownScrub; // set before the log is used

    Engine(Storage storage, Closeable directoryLock, WalOptions options, Recovery.Recovered recovered) {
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
        this.groups = new Groups(options);
        this.listeners = new Listeners(state);
        Rolling rolling = new Rolling(state, files);
        this.writer = new GroupWriter(state, files, groups, rolling, listeners);
        state.attach(writer);
        Replacement replacement = new Replacement(state, files);
        ExclusiveChanges exclusive = new ExclusiveChanges(state, files, writer, listeners);
        this.checkpoints = new Checkpoints(state);
        this.changes = new SegmentChanges(state, files, listeners, replacement, exclusive, checkpoints);
        this.transfers = new Transfers(state, files, replacement, exclusive, changes, checkpoints);
        SegmentChanges rolls = changes;
        this.threads =
                new LogThreads(state, files, groups, rolling, listeners, writer, () -> rolls.rollByAge(rolling::isOld));
        this.intake = new Intake(state, files, groups, rolling, listeners, writer, threads);
        this.reader = new RecordReader(state, writer);
        this.repair = new Repair(state, files, exclusive, changes, replacement);
        this.compactor = new Compactor(state, files, changes, reader);
        this.rewriter = new Rewriter(state, compactor, changes, reader);
        this.syncTimer = threaded && options.durability() instanceof Durability.Interval
                ? Executors.newSingleThreadScheduledExecutor(daemon("wal-interval"))
                : null;
    }

    private static ThreadFactory daemon(String name) {
        return Thread.ofPlatform().daemon().name(name).factory();
    }

    /** If this fails, {@link #release} must follow. */
    void start(WalOptions options, Arena mappings) throws WalException {
        files.giveBack(mappings);
        if (background != null) {
            threads.start();
        }
        if (syncTimer != null && options.durability() instanceof Durability.Interval(Duration period, long _)) {
            long nanos = TimeUnit.NANOSECONDS.convert(period);
            Future<?> _ = syncTimer.scheduleWithFixedDelay(threads::syncByTimer, nanos, nanos, TimeUnit.NANOSECONDS);
        }
        if (background != null && options.scrubbing() instanceof Scrubbing.Every pace) {
            ownScrub = scrub(pace, finding -> {});
        }
        state.mutex.lock();
        try {
            files.prepareAhead();
        } finally {
            state.mutex.unlock();
        }
    }

    /** Starts to verify the sealed segments in the background. */
    public Scrubber scrub(Scrubbing.Every pace, ScrubListener listener) throws WalException {
        state.mutex.lock();
        try {
            if (state.life.isClosing() || state.life.isClosed()) {
                throw new WalClosedException("the log in " + state.storage.describe() + " is closed");
            }
            Scrubber scrub = new Scrubber(state, pace, listener);
            scrubs.removeIf(Scrubber::hasEnded);
            scrubs.add(scrub);
            scrub.start();
            return scrub;
        } finally {
            state.mutex.unlock();
        }
    }

    public WalStats stats() {
        ScrubCoverage scrub = ownScrub == null ? ScrubCoverage.NONE : ownScrub.coverage();
        state.mutex.lock();
        try {
            return state.counters.stats(state, groups.figures(), scrub);
        } finally {
            state.mutex.unlock();
        }
    }

    /** {@link io.walnut.wal.Wal#close}. */
    public void close() throws WalException {
        boolean observes = state.mutex.isHeldByCurrentThread();
        boolean poisoned;
        state.mutex.lock();
        try {
            if (observes || (compactor.isOfThisThread() && !listeners.iTell())) {
                throw new IllegalStateException("the log in " + state.storage.describe()
                        + " cannot be closed by its own observer, or by a filter or listener of its compaction:"
                        + " close it when that has returned");
            }
            if (state.life.isClosing()) {
                while (!state.life.isReleased() && !listeners.iTell()) {
                    state.changed.awaitUninterruptibly();
                }
                return;
            }
            state.life.beginClosing();
            poisoned = state.life.failure() != null;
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
        WalException cause = state.life.failure();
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
            state.life.close();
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
            if (!files.isOfThisThread()) { // otherwise a listener that it tells has closed the log
                background.close();
            }
        }
        writer.abandonOwnWrites();
        awaitWriters();
        scrubs.forEach(Scrubber::close);
        repair.close();
        compactor.close();
        intake.close();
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
                state.life.release();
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
            while (writer.hasThreadsWriting() || threads.othersRun()) {
                state.changed.awaitUninterruptibly();
            }
        } finally {
            state.mutex.unlock();
        }
    }
}
