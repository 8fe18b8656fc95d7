package io.walnut.wal.store;

import io.walnut.wal.Batch;
import io.walnut.wal.Durability;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.WalStats;
import io.walnut.wal.internal.uring.BackendSelector;
import io.walnut.wal.io.Storage;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Many named logs in one directory, for one process, without a cluster.
 *
 * <p>Every change is written as a command to one {@link Wal}. As soon as it is as durable as the policy of the WAL demands
 * ({@link Durability}), it is applied and becomes visible, and the call returns. A store is safe for use by many threads.
 * Calls may block, and may be made from virtual threads.
 *
 * <p>If a call fails with a {@link WalException}, the change may have been made nevertheless: open the store again and check.
 * {@link #details} and {@link #offsetAt} may read index files, and throw {@link java.io.UncheckedIOException} if that fails.
 * After {@link #close}, changes and waiting reads throw {@link IllegalStateException}.
 *
 * <p>An idle log takes less than 200 bytes of memory besides its name. The store keeps two images of its index in case one is damaged,
 * so freeing a segment takes two rounds of upkeep. Upkeep also moves the index of batches into files, and sets the time of the logs
 * back if they are more than a minute ahead of the clock.
 *
 * @deprecated Use {@code EmbeddedWalnut} for new data: it has all features of logs, and can become a cluster. This class keeps
 *     working, but gets no new features.
 */
@Deprecated(since = "0.4.0")
public final class LogStore implements AutoCloseable {
    /** The tag of all WAL records of a store; each holds a command. */
    static final long COMMAND = 1;

    private final Wal wal;
    private final LogStoreOptions options;
    private final LogStateMachine state;
    private final StoreApplier applier;
    private final boolean syncsEach;
    private final StoreRetention upkeep;

    private final ReentrantLock order = new ReentrantLock(); // held while a command gets its LSN and becomes pending
    private volatile boolean closed;

    LogStore(
            Wal wal,
            ImageFiles images,
            LogStoreOptions options,
            LogStateMachine state,
            StoreIndexMaintenance indexFiles,
            long nextLsn,
            long imageLsn) {
        this.wal = wal;
        this.options = options;
        this.state = state;
        this.applier = new StoreApplier(state, nextLsn);
        this.syncsEach = options.wal().durability() instanceof Durability.Sync;
        this.upkeep = new StoreRetention(this, wal, images, state, indexFiles, applier, options, imageLsn);
    }

    /** Opens or creates the store in a directory of the file system. */
    public static LogStore open(Path directory, LogStoreOptions options) throws IOException {
        WalOptions wal = options.wal();
        Storage storage;
        try {
            storage = BackendSelector.open(directory, wal.pastPageCache(), wal.backend());
        } catch (IOException e) {
            throw WalIoException.cannotUse(directory, e);
        }
        return open(storage, options);
    }

    /**
     * Opens or creates the store in {@code storage} and takes ownership: closing the store closes the storage. Reads the
     * newest good image of the index and replays the commands after it, or all commands if there is no image.
     *
     * @throws IndexLostException if the WAL and the images do not fit together, so that commands are missing
     * @throws io.walnut.wal.UnsupportedVersionException if a newer version of Walnut wrote the image; nothing was changed
     * @throws IOException also if the directory contains a log that does not belong to a store; nothing was changed
     */
    public static LogStore open(Storage storage, LogStoreOptions options) throws IOException {
        return StoreOpening.open(storage, options);
    }

    /** Called once, before the store is used. */
    void start() {
        wal.addDurableListener(applier);
        upkeep.start();
    }

    boolean isClosed() {
        return closed;
    }

    long nowMs() {
        return options.clock().millis();
    }

    // ---- managing logs

    /** Creates a log that keeps its records until they are trimmed. */
    public LogInfo create(String log) throws WalException, RefusedException {
        return create(log, LogSettings.KEEP_ALL);
    }

    public LogInfo create(String log, LogSettings settings) throws WalException, RefusedException {
        return AppendCommands.changed(submit(timestampMs -> new Command.Create(timestampMs, log, settings)));
    }

    /** Returns the log of that name, if it exists. */
    public Optional<LogInfo> describe(String log) {
        return state.logs().describe(log);
    }

    /** Returns the same as {@link #describe}, with the settings, size, cursors and writer epoch of the log. */
    public Optional<LogDetails> details(String log) {
        return state.logs().details(log);
    }

    /**
     * Returns up to {@code limit} logs, sorted by name, whose names start with {@code prefix} and sort strictly after
     * {@code after}.
     */
    public List<LogInfo> list(String prefix, String after, int limit) {
        return state.logs().list(prefix, after, limit);
    }

    /** Replaces the settings of a log. They take effect at the next {@link #upkeep}. */
    public LogInfo alter(String log, LogSettings settings) throws WalException, RefusedException {
        return AppendCommands.changed(submit(_ -> new Command.Alter(log, Command.ANY_LOG, settings)));
    }

    /** Seals a log: it accepts no more appends. Sealing it again has no effect. */
    public LogInfo seal(String log) throws WalException, RefusedException {
        return AppendCommands.changed(submit(_ -> new Command.Seal(log, Command.ANY_LOG)));
    }

    /** Deletes a log with its records. */
    public void delete(String log) throws WalException, RefusedException {
        LogInfo _ = AppendCommands.changed(submit(_ -> new Command.Delete(log, Command.ANY_LOG)));
    }

    /** Removes the records below an offset. A later {@link #upkeep} frees their space. */
    public LogInfo trim(String log, long beforeOffset) throws WalException, RefusedException {
        return AppendCommands.changed(submit(_ -> new Command.Trim(log, Command.ANY_LOG, beforeOffset)));
    }

    /** From now on, refuses appends that have a lower writer epoch or none. */
    public LogInfo fence(String log, long writerEpoch) throws WalException, RefusedException {
        if (writerEpoch < 1) {
            throw new IllegalArgumentException("the writer epoch must be 1 or more, not " + writerEpoch);
        }
        return AppendCommands.changed(submit(_ -> new Command.Fence(log, Command.ANY_LOG, writerEpoch)));
    }

    /** Stores a named position in a log. Cursors do not prevent records from being trimmed. */
    public void commitCursor(String log, String cursor, long offset) throws WalException, RefusedException {
        if (offset < 0) {
            throw new IllegalArgumentException("the offset of a cursor must be 0 or more, not " + offset);
        }
        LogInfo _ = AppendCommands.changed(submit(_ -> new Command.CommitCursor(log, Command.ANY_LOG, cursor, offset)));
    }

    public void removeCursor(String log, String cursor) throws WalException, RefusedException {
        LogInfo _ = AppendCommands.changed(
                submit(_ -> new Command.CommitCursor(log, Command.ANY_LOG, cursor, Command.NO_CURSOR)));
    }

    /** Returns the offset of a cursor, if it exists. */
    public Optional<Long> cursor(String log, String cursor) {
        return details(log).map(found -> found.cursors().get(cursor));
    }

    // ---- appending

    /** Appends a batch. */
    public Appended append(LogAppend batch) throws WalException, RefusedException {
        return append(List.of(batch)).getFirst();
    }

    /**
     * Appends a batch to each of several logs, either all of them or none. Each log may occur only once.
     *
     * @throws IllegalArgumentException if some batches have a producer and others have none: a retry would append the latter
     *     again
     */
    public List<Appended> append(List<LogAppend> batches) throws WalException, RefusedException {
        return AppendCommands.appended(batches, submit(AppendCommands.command(state, batches)), syncsEach);
    }

    /**
     * Appends a batch without waiting until it is durable. The appends of one thread keep their order. Blocks only while more
     * bytes wait for the disk than the options of the WAL allow.
     *
     * <p>The future fails with the exceptions of {@link #append(LogAppend)}. Dependent actions run in the thread that synced
     * and must not block; run those that do with an executor.
     */
    public CompletableFuture<Appended> appendAsync(LogAppend batch) {
        return appendAsync(List.of(batch)).thenApply(List::getFirst);
    }

    /** Appends to several logs like {@link #append(List)}, but asynchronously like {@link #appendAsync(LogAppend)}. */
    public CompletableFuture<List<Appended>> appendAsync(List<LogAppend> batches) {
        Submitted submitted;
        try {
            submitted = enqueue(AppendCommands.command(state, batches));
            if (!syncsEach) {
                // This is short, because it does not wait for a sync. Without a sync, no listener would apply the
                // command.
                await(submitted);
            } else if (wal.durableLsn() > submitted.lsn) {
                applier.applyBelow(wal.durableLsn()); // the command was durable before it was pending
            }
        } catch (WalException | RefusedException e) {
            return CompletableFuture.failedFuture(e);
        }
        return submitted.result.thenApply(result -> {
            try {
                return AppendCommands.appended(batches, result, syncsEach);
            } catch (RefusedException e) {
                throw new CompletionException(e);
            }
        });
    }

    // ---- reading

    /**
     * Returns a reader that starts with the batch that contains {@code fromOffset}. At the end of the log it can wait for
     * more.
     */
    public LogReader read(String log, long fromOffset) throws IOException, RefusedException {
        LogInfo info = describe(log).orElseThrow(() -> RefusedException.noLog(log));
        if (fromOffset < info.startOffset()) {
            throw new OffsetTrimmedException(log, fromOffset, info.startOffset());
        }
        if (fromOffset > info.endOffset()) {
            throw new RefusedException(new Result.Rejection(
                    Reason.OFFSET_BEYOND_END,
                    "log '" + log + "' ends at " + info.endOffset() + "; there is no offset " + fromOffset,
                    info.startOffset(),
                    info.endOffset(),
                    0));
        }
        return new LogReader(this, state, lsn -> wal.read(lsn).payload(), info, fromOffset);
    }

    /**
     * Returns the offset of the first record that was appended at or after a time, or the end of the log if there is none.
     */
    public long offsetAt(String log, long timestampMs) throws RefusedException {
        return describe(log)
                .flatMap(info -> state.batches().offsetAt(info.id(), timestampMs))
                .orElseThrow(() -> RefusedException.noLog(log));
    }

    /**
     * Waits until the log has records at or above the offset, or does not exist any more. Returns false if neither happens in
     * time, or as soon as the log is sealed.
     */
    boolean awaitMore(String log, long logId, long offset, Duration timeout) throws WalException, InterruptedException {
        boolean[] more = new boolean[1];
        boolean _ = applier.await(
                logId,
                () -> {
                    Optional<LogInfo> info = state.logs().describe(log).filter(found -> found.id() == logId);
                    more[0] = info.isEmpty() || info.get().endOffset() > offset;
                    return more[0] || closed || info.orElseThrow().sealed();
                },
                timeout);
        checkOpen();
        return more[0];
    }

    // ---- submitting commands

    /** Creates a command with the time at which it is submitted. */
    interface Stamped {
        Command at(long timestampMs);
    }

    private record Submitted(long lsn, CompletableFuture<Result> result) {}

    /**
     * Appends a command to the WAL without waiting for it. Unless another thread applies it, {@link #await} must be called.
     */
    private Submitted enqueue(Stamped command) throws WalException {
        order.lock();
        try {
            checkOpen();
            ByteBuffer bytes = command.at(nowMs()).encode();
            long lsn = wal.enqueue(Batch.of(COMMAND, bytes));
            return new Submitted(lsn, applier.add(lsn, bytes));
        } finally {
            order.unlock();
        }
    }

    /** Waits until a command is as durable as the policy demands, and applies it unless another thread does. */
    private void await(Submitted submitted) throws WalException {
        wal.awaitAppended(submitted.lsn);
        applier.applyBelow(syncsEach ? wal.durableLsn() : submitted.lsn + 1);
    }

    Result submit(Stamped command) throws WalException {
        Submitted submitted = enqueue(command);
        await(submitted);
        try {
            return submitted.result.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof WalException failure) {
                throw failure;
            }
            throw e;
        }
    }

    void checkOpen() {
        if (closed) {
            throw new IllegalStateException("the store is closed");
        }
    }

    // ---- upkeep

    /**
     * Trims and seals logs according to their settings, saves an image of the index if enough has changed, and frees disk
     * space. The thread of the store does this periodically ({@link LogStoreOptions#upkeepEvery}). It takes a while if there
     * are many logs.
     */
    public void upkeep() throws IOException {
        upkeep.round();
    }

    /**
     * Seals a log unless it is in use again: appends made since the start of a long upkeep round, or still pending, keep it
     * open.
     */
    void sealIfIdle(Command.Seal seal) throws WalException {
        Submitted submitted;
        order.lock(); // so that nothing is appended between the check and the seal
        try {
            if (applier.isAppendingTo(seal.logId()) || !state.retention().isDueToBeSealed(seal.logId(), nowMs())) {
                return;
            }
            submitted = enqueue(_ -> seal);
        } finally {
            order.unlock();
        }
        await(submitted);
    }

    /**
     * Copies the current state of the store to a new directory, including producers, cursors and fences. The copy is a store
     * of its own that can be opened by {@link #open(Path, LogStoreOptions)} or moved elsewhere.
     *
     * <p>If the file system supports hard links, the segments are linked, not copied: the copy shares its bytes with this
     * store on the same disk, but neither store changes those of the other. On another file system the segments are copied,
     * and appends wait for that. All segments are read and verified, which takes a while; appends continue meanwhile, and
     * upkeep waits.
     *
     * @param target must not exist, but its parent must. It appears only when the whole copy is durable, except that the
     *     final sync of the parent directory may still fail. A crash may leave {@code TARGET.making} next to it, which can be
     *     deleted
     * @throws io.walnut.wal.WalCorruptException if a segment is damaged; no copy is made then
     */
    public void checkpoint(Path target) throws IOException {
        upkeep.checkpoint(target);
    }

    /**
     * Returns statistics of the underlying WAL since the store was opened. {@link WalStats#scrub} contains the progress of
     * {@link WalOptions#scrubbing} and how often it found damage.
     */
    public WalStats walStats() {
        return wal.stats();
    }

    /** Makes everything durable, saves an image so that the next open replays nothing, and releases the directory. */
    @Override
    public void close() throws IOException {
        order.lock();
        try {
            if (closed) {
                return;
            }
            closed = true;
        } finally {
            order.unlock();
        }
        try {
            upkeep.end();
        } finally {
            try (wal) {
                applier.fail(new IllegalStateException("the store is closed"));
            }
        }
    }
}
