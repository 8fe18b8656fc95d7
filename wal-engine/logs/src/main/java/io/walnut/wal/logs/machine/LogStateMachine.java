package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.NewerCommandException;
import io.walnut.wal.logs.NewerImageException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Alter;
import io.walnut.wal.logs.command.Command.Append;
import io.walnut.wal.logs.command.Command.AtomicAppend;
import io.walnut.wal.logs.command.Command.CommitCursor;
import io.walnut.wal.logs.command.Command.Compact;
import io.walnut.wal.logs.command.Command.Configure;
import io.walnut.wal.logs.command.Command.Create;
import io.walnut.wal.logs.command.Command.Delete;
import io.walnut.wal.logs.command.Command.Expire;
import io.walnut.wal.logs.command.Command.Fence;
import io.walnut.wal.logs.command.Command.Lease;
import io.walnut.wal.logs.command.Command.OpenProducer;
import io.walnut.wal.logs.command.Command.ResolveProducer;
import io.walnut.wal.logs.command.Command.Retain;
import io.walnut.wal.logs.command.Command.Rewind;
import io.walnut.wal.logs.command.Command.Seal;
import io.walnut.wal.logs.command.Command.Trim;
import io.walnut.wal.logs.command.Command.Upgrade;
import io.walnut.wal.logs.image.Image;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.image.ImageReader;
import io.walnut.wal.logs.image.Images;
import io.walnut.wal.logs.image.LogIds;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state machine of all named logs, with the index of the locations of their batches in the WAL. One thread applies commands, which
 * does no I/O; any thread may read at the same time, through the view of a subject, such as {@link #logs} or {@link #queues}. A view belongs
 * to one state, which a snapshot may replace.
 *
 * <p>By itself, the state keeps everything in the heap. With an {@link IndexMaintenance}, and from {@link StateVersion#INDEX_FILES} on, all
 * but the newest batches are in files. The methods that look at batches may then read files, and throw {@link
 * java.io.UncheckedIOException} if that fails.
 */
public final class LogStateMachine {
    /** The result of {@link Batches#neededLsn} if no log has records. */
    public static final long NEEDS_NONE = LogState.NEEDS_NONE;

    private static final Logger LOG = LoggerFactory.getLogger(LogStateMachine.class);

    // A part uses only parts above it, and gets only those that it needs.
    final AppliedPosition applied = new AppliedPosition();
    final StateClock clock = new StateClock();
    final Listeners listeners = new Listeners(applied);
    final Images images = new Images();
    final LogsById byId = new LogsById(images);
    final Catalog catalog = new Catalog(byId, clock);
    private final Schedules schedules = new Schedules(byId);
    final IndexState index = new IndexState(byId, schedules, listeners);
    private final AccessTable access = new AccessTable();
    private final BackupMarks backups = new BackupMarks();
    private final TopicTable topicTable = new TopicTable(applied, catalog);
    final TransactionTable transactionTable = new TransactionTable(applied, clock, catalog, index);
    final KeyState keyState = new KeyState(applied, clock, catalog, topicTable);
    final ReturnedLogs returned = new ReturnedLogs(applied, clock, transactionTable);
    private final RemovedCursorTable removedCursors = new RemovedCursorTable(applied, clock);
    private final CursorCommands cursorCommands = new CursorCommands(applied, clock, byId, removedCursors);
    private final QueueCommands queueCommands = new QueueCommands(byId, cursorCommands, this::queueConfigured);
    private final TopicCommands topicCommands = new TopicCommands(
            applied, clock, catalog, topicTable, transactionTable, keyState, cursorCommands, queueCommands);
    private final TopicCursors topicCursors =
            new TopicCursors(catalog, topicTable, cursorCommands, queueCommands, topicCommands);
    private final ArchiveIndex archive = new ArchiveIndex(applied, clock, catalog, schedules, index);
    private final DeletedLogs deletedLogs = new DeletedLogs(clock, catalog, index, returned, archive);
    private final TrimCommands trims = new TrimCommands(applied, clock, byId, index, keyState, topicCommands, archive);
    private final DeleteCommands deletes = new DeleteCommands(
            applied,
            clock,
            listeners,
            catalog,
            topicTable,
            keyState,
            returned,
            topicCommands,
            deletedLogs,
            removedCursors,
            trims);
    private final Publishing publishing =
            new Publishing(applied, catalog, topicTable, keyState, returned, topicCommands, deletes);
    private final Undeletes undeletes = new Undeletes(
            clock,
            listeners,
            cursorCommands,
            queueCommands,
            deletedLogs,
            deletes,
            publishing,
            catalog,
            keyState.metadata);
    private final RestoreCommands restores =
            new RestoreCommands(applied, clock, catalog, index, cursorCommands, publishing, keyState.metadata);
    private final LogCommands logCommands =
            new LogCommands(clock, catalog, keyState, cursorCommands, topicCommands, topicCursors);
    private final SeriesCommands series =
            new SeriesCommands(listeners, catalog, topicTable, keyState, topicCommands, trims, deletes);
    private final BatchCommands batchCommands = new BatchCommands(
            applied,
            byId,
            index,
            transactionTable,
            keyState,
            cursorCommands,
            queueCommands,
            topicCommands,
            topicCursors);

    // The views, for readers.
    private final Logs logs = new Logs(clock, catalog, index, keyState, archive, deletedLogs);
    private final Batches batches = new Batches(clock, images, byId, index);
    private final KnownProducers producers = new KnownProducers(clock, byId, returned, deletedLogs);
    private final Transactions transactions = new Transactions(clock, byId, transactionTable);
    private final Keys keys = new Keys(clock, byId, keyState, logs);
    private final Retention retention = new Retention(applied, clock, byId, schedules, index);
    private final Compactions compactions = new Compactions(clock, byId, schedules, index, logs, batches, transactions);
    private final Queues queues = new Queues(clock, byId, schedules, this::heapUsage);
    private final Backlogs backlogs =
            new Backlogs(clock, byId, this::heapUsage, archive, logs, batches, retention, queues, removedCursors);

    private final Violations violations = new Violations(LogStateMachine::report);

    private boolean lacksLayers; // from the loading of an image with layers until the maintenance is attached

    /** If the time of the logs is ahead by less than this, it is not rewound, but stands still until the clock has caught up. */
    private static final long AHEAD_MS = 60_000;

    /** Receives notifications of changes. Its methods must return quickly, and must not call the state. */
    public interface Listener {
        /** Called by the applying thread after a command that may have changed, created or deleted this log. */
        default void changed(long logId) {}

        /**
         * Called from any thread, soon after a batch has been removed by a trim, a compaction or the deletion of its log. This is
         * only a hint: around a restart or a read error, a call may be lost or repeated.
         */
        default void removed(long lsn, int bytes) {}

        /** Called by the applying thread, also for entries that it applies again after a restart. */
        default void nameChanged(NameChange change) {}

        /** Called by the owner of the state after it has replaced it with one that was loaded from an image. */
        default void replaced() {}
    }

    public void addListener(Listener listener) {
        listeners.all.add(listener);
    }

    public void removeListener(Listener listener) {
        listeners.all.remove(listener);
    }

    /**
     * Applies the command at {@code lsn}. This is deterministic: if a command is wrong, its result says so.
     *
     * @throws UnsupportedCommandException if the command needs a later release
     */
    public Result apply(long lsn, ByteBuffer command) {
        applied.begin(lsn);
        Result result = execute(lsn, command);
        applied.setNextLsn(lsn + 1);
        catalog.updateCatalogVersion(logs.size());
        for (LogState log : byId.changed) {
            violations.in(log, changed -> catalog.checkBounds(changed, violations));
            schedules.changed(log);
            listeners.changed(log.id);
        }
        byId.changed.clear();
        violations.checkWithin(index.batchesInHeap.get(), 0, Long.MAX_VALUE, "the batches in the heap are counted");
        byId.heap.checkBounds(violations);
        if (version() >= StateVersion.INDEX_FILES) {
            index.wakeIfFull();
        }
        return result;
    }

    /**
     * Checks all invariants, and returns the broken ones without logging them. Must not run at the same time as {@link #apply} or the
     * maintenance.
     */
    public List<Violations.Violation> check() {
        var found = new Violations(_ -> {});
        new StateCheck(this, found, true).run();
        return found.list();
    }

    /** Returns the invariants that were found broken when the image was loaded, or after a command since. Each has been logged once. */
    public List<Violations.Violation> violations() {
        return violations.list();
    }

    private static void report(Violations.Violation violation) {
        LOG.error(
                "the state of the logs breaks the invariant '{}' ({}); this is a bug in Walnut, and the node continues; see WalnutStateInvariantBroken in docs/operate/runbooks.md",
                violation.invariant(),
                violation.details());
    }

    private Result execute(long lsn, ByteBuffer command) {
        try {
            Command decoded = Command.decode(command);
            if (decoded.stateVersion() > version()) { // the image could not hold its effects
                throw new MalformedException("the command needs version " + decoded.stateVersion() + " of the state");
            }
            Result result = switch (decoded) {
                case Create(long timestampMs, String name, LogSettings settings) ->
                    logCommands.create(timestampMs, name, 0, LogPolicy.NONE.values(settings));
                case Seal(String name, long logId) ->
                    catalog.withLog(name, logId, log -> {
                        log.seal();
                        return Results.done(log);
                    });
                case Trim trim -> catalog.withLog(trim.name(), trim.logId(), log -> trims.trim(log, trim));
                case Delete(String name, long logId) -> catalog.withLog(name, logId, deletes::deleteAlone);
                case Alter(String name, long logId, LogSettings settings) ->
                    catalog.withLog(name, logId, log -> {
                        log.alter(settings);
                        return Results.done(log);
                    });
                case Fence(String name, long logId, long epoch) ->
                    catalog.withLog(name, logId, log -> topicCommands.fence(log, epoch));
                case CommitCursor commit ->
                    catalog.withLog(
                            commit.name(),
                            commit.logId(),
                            log -> logCommands.commit(log, commit.cursor(), commit.offset()));
                case Append append -> batchCommands.append(lsn, append, clock.advanceTime(append.timestampMs()));
                case Upgrade(long to) -> upgrade(to);
                case AtomicAppend atomic ->
                    batchCommands.appendAtomically(lsn, atomic, clock.advanceTime(atomic.timestampMs()));
                case OpenProducer open -> batchCommands.open(open);
                case ResolveProducer resolve -> batchCommands.resolve(resolve);
                case Lease lease -> {
                    Result leased = cursorCommands.lease(lsn, lease);
                    if (lease.wholeTopic() && leased instanceof Result.Leased) {
                        topicCursors.extendToTopic(Objects.requireNonNull(byId.get(lease.logId())), lease.cursor());
                    }
                    yield leased;
                }
                case Command.Redeliver redeliver -> new Redeliveries(byId, cursorCommands).apply(redeliver);
                case Command.UseQueues use -> {
                    // Advance the time, so that a rewind follows if this timestamp came from a clock that was ahead.
                    long _ = clock.advanceTime(use.timestampMs());
                    yield queueCommands.apply(use, version());
                }
                case Configure configure -> logCommands.configure(configure);
                case Command.CreateSeries create -> series.create(create);
                case Command.GrowSeries grow -> series.grow(grow);
                case Command.ConfigureSeries configure -> {
                    keyState.configured(configure.changes());
                    yield series.configure(configure);
                }
                case Command.DeleteSeries delete -> series.delete(delete.series());
                case Command.TrimSeries trim -> series.trim(trim);
                case Command.Supersede supersede -> trims.supersede(supersede);
                case Command.SoftDelete delete -> {
                    long nowMs = clock.advanceTime(delete.timestampMs());
                    yield series.withLogs(delete.series(), found -> deletes.softDelete(found, delete, nowMs));
                }
                case Command.Undelete undelete -> undeletes.apply(undelete);
                case Command.Purge purge -> deletes.purge(purge);
                case Command.MarkBackup(BackupMark mark) -> backups.apply(lsn, mark);
                case Command.Import imported ->
                    restores.importBatches(lsn, imported, clock.advanceTime(imported.timestampMs()));
                case Command.ImportState part -> restores.importState(part);
                case Command.ImportKeys imported -> keyState.idempotency.importKeys(imported.keys());
                case Command.FinishRestore finish ->
                    series.withLogs(finish.series(), found -> restores.finish(found, finish));
                case Command.DeclareTopic declare ->
                    series.withLogs(declare.series(), found -> topicCommands.declare(found, declare.declared()));
                case Command.FenceTopic fence ->
                    series.withLogs(fence.series(), found -> topicCommands.fence(found, fence.epoch()));
                case Command.ConfigureTopicQueue configure ->
                    series.withLogs(configure.series(), found -> topicCursors.configure(found, configure));
                case Command.MoveTopicCursor move ->
                    series.withLogs(move.series(), found -> topicCursors.move(found, move));
                case Command.InitTransactions init ->
                    transactionTable.init(init, clock.advanceTime(init.timestampMs()));
                case Command.JoinTransaction join -> transactionTable.join(join, clock.advanceTime(join.timestampMs()));
                case Command.PinTransaction pin -> transactionTable.pin(pin);
                case Command.EndTransaction end -> transactionTable.end(end, clock.advanceTime(end.timestampMs()));
                case Command.ExpireTransactions expire ->
                    transactionTable.expire(expire, clock.advanceTime(expire.timestampMs()));
                case Command.ChangeAccess change -> {
                    access.change(change.changes());
                    yield Result.applied();
                }
                case Command.Archive added -> archive.apply(added);
                case Command.SweepPacks sweep -> {
                    archive.table.sweep(sweep);
                    deletedLogs.sweep(sweep.timestampMs(), sweep.delayMs());
                    yield Result.applied();
                }
                case Command.ChangePages pages -> {
                    archive.pages.apply(lsn, pages);
                    yield Result.applied();
                }
                case Command.ForgetDeletedLogs _ -> deletedLogs.forgetAll();
                case Command.SkipOffsets skip -> logCommands.skip(skip);
                case Command.AdoptPacks(String history) -> {
                    archive.table.adopt(history);
                    yield Result.applied();
                }
                case Expire expire -> trims.expire(expire);
                case Retain retain -> trims.retain(retain);
                case Compact compact -> trims.compact(compact);
                case Rewind(long timestampMs) -> rewind(timestampMs);
                case Command.ForgetProducers(long timestampMs, long idleMs, List<Long> logIds) -> {
                    long nowMs = clock.advanceTime(timestampMs); // first, because it may undo a rewind
                    yield batchCommands.forgetIdle(logIds, clock.storedTime(timestampMs - idleMs), nowMs);
                }
            };
            return clock.rewinds().visible(result);
        } catch (NewerCommandException e) {
            throw new UnsupportedCommandException(lsn, String.valueOf(e.getMessage()));
        } catch (MalformedException e) {
            return Results.rejected(Reason.MALFORMED, String.valueOf(e.getMessage()));
        } finally {
            byId.heap.settle();
        }
    }

    private void queueConfigured(LogState log, String queue) {
        topicCursors.queueConfigured(log, queue);
    }

    private Result upgrade(long to) throws MalformedException {
        if (to < 1 || to > StateVersion.latest()) {
            String problem =
                    "upgrade to version " + to + " of the state, this program supports " + StateVersion.latest();
            throw to < 1 ? new MalformedException(problem) : new NewerCommandException(problem);
        }
        if (version() == 1 && to > 1) {
            byId.changeAll(LogState::upgrade);
        }
        if (version() < StateVersion.STORED_TOPICS && to >= StateVersion.STORED_TOPICS) {
            topicCommands.adopt();
        }
        if (version() == StateVersion.WHOLE_RESTORES && to > version()) {
            topicCommands.completeAll();
            returned.switched();
        }
        boolean hadRereads = version() >= StateVersion.REDELIVERIES;
        applied.setVersion(Math.max(version(), (int) to));
        if (!hadRereads && version() >= StateVersion.REDELIVERIES) {
            cursorCommands.assumeRereads();
            removedCursors.switched();
            restores.storeOrigins();
            keyState.metadata.switched();
            keyState.historyGaps.switched();
        }
        return Result.applied();
    }

    /** Returns whether commands may use a feature, which is a constant of {@link StateVersion}. */
    public boolean supports(int feature) {
        return version() >= feature;
    }

    /** Returns the version of the state. To find out what it can do, use {@link #supports}. */
    public int version() {
        return applied.version();
    }

    private Result rewind(long toMs) {
        if (toMs < timeMs()) {
            if (clock.rewinds().steps().size() == Rewinds.MAX) {
                return Results.rejected(
                        Reason.MALFORMED, "the time was set back " + Rewinds.MAX + " times, which is the maximum");
            }
            var step = new Rewinds.Step(timeMs(), toMs);
            clock.rewind(step);
            byId.changeAll(log -> log.rewind(step));
            keyState.idempotency.rewind(step);
            backups.rewind(step);
            schedules.allChanged();
        }
        return Result.applied();
    }

    /** Returns the time of the logs. No record has a later time, and no new record gets an earlier one. */
    public long timeMs() {
        return clock.timeMs();
    }

    /** Returns whether the time of the logs is more than a minute ahead of a clock. */
    public boolean isAheadOf(long nowMs) {
        return timeMs() - AHEAD_MS > nowMs;
    }

    /** Returns whether a {@link Rewind} to this time is due, and would be accepted by a state of version 3. */
    public boolean needsRewind(long nowMs) {
        return isAheadOf(nowMs) && nowMs >= 0 && clock.rewinds().steps().size() < Rewinds.MAX;
    }

    /**
     * Returns whether an {@link Expire} with this time is due even if no log is. That happens a few times after a rewind, which
     * a long gap between two timestamps would undo. The command must be applied before the age of a record is judged by this
     * time, because it may undo the rewind itself.
     */
    public boolean needsTick(long nowMs) {
        return clock.rewinds().needsTick(clock.lastTimestampMs(), nowMs);
    }

    /** Returns what the state holds in the heap. Takes constant time. */
    public HeapUsage heapUsage() {
        return byId.heap
                .usage(batches().inHeap(), transactionTable.heapUsage())
                .plusLogBytes(archive.table.heapBytes() + archive.pages.heapBytes() + access.heapBytes());
    }

    public Logs logs() {
        return logs;
    }

    public Batches batches() {
        return batches;
    }

    public KnownProducers producers() {
        return producers;
    }

    public Transactions transactions() {
        return transactions;
    }

    public Keys keys() {
        return keys;
    }

    public Retention retention() {
        return retention;
    }

    public Compactions compactions() {
        return compactions;
    }

    public Queues queues() {
        return queues;
    }

    public Backlogs backlogs() {
        return backlogs;
    }

    public TopicTable topics() {
        return topicTable;
    }

    /** Returns the users and ACLs. Only commands may change them. */
    public AccessTable access() {
        return access;
    }

    /** Returns what the state knows about archived records. */
    public ArchiveIndex archive() {
        return archive;
    }

    public BackupMarks backups() {
        return backups;
    }

    /**
     * Makes the next image independent of the current layers, which may still contain the names and errors of deleted logs. May be called
     * from any thread.
     */
    public synchronized void renewLayers() {
        images.allChanged();
    }

    /** Returns the deleted logs that the state still has. */
    public DeletedLogs deletedLogs() {
        return deletedLogs;
    }

    /** Writes an image of the state. Must not run at the same time as {@link #apply}. Does not close the stream. */
    public void save(OutputStream target) throws IOException {
        try (ImageCapture capture = capture()) {
            capture.writeTo(target);
        }
    }

    /** Captures the state for an image, without copying any log. Must not run at the same time as {@link #apply}. */
    public synchronized ImageCapture capture() {
        if (lacksLayers) {
            throw new IllegalStateException("this state has no directory for its files");
        }
        IndexFiles pinned = index.pinFiles();
        var header = new Image.Header(
                version(),
                catalog.nextLogId(),
                clock.lastTimestampMs(),
                returned.switchMs(),
                clock.rewinds(),
                pinned.list,
                pinned.endLsn,
                List.of());
        var tables = new Image.Tables(
                transactionTable.all(),
                archive.save(),
                keyState.encode(),
                access.startingWith(""),
                backups.all(),
                keyState.formerNames.save(),
                removedCursors.save());
        return images.capture(byId, header, pinned, batches().neededLsn(), tables);
    }

    /** Returns the names of the index files that an image needs. Reads only its beginning, and does not verify its checksum. */
    public static List<String> filesOf(InputStream image) throws IOException, MalformedException {
        Image.Header header = ImageReader.readHeader(image);
        return Stream.concat(header.files().stream(), header.layers().stream())
                .map(file -> file.name)
                .toList();
    }

    /**
     * Loads an image that {@link #save} has written. If it names index files, the result is incomplete until it has an {@link IndexMaintenance}.
     *
     * @throws NewerImageException if the image is intact but has a newer version
     * @throws MalformedException if any byte of the image is wrong or missing
     */
    public static LogStateMachine load(InputStream source) throws IOException, MalformedException {
        LogStateMachine state = new LogStateMachine();
        var inImage = new LogIds();
        Image.Header header = ImageReader.read(
                source,
                state.transactionTable::put,
                state.archive::restore,
                state.keyState::restore,
                state.access::change,
                state.backups::add,
                state.keyState.formerNames::restore,
                state.removedCursors::restore,
                (id, log) -> {
                    inImage.add(id);
                    state.restore(log);
                });
        if (!header.layers().isEmpty()) {
            state.images.layers.restore(header.layers(), inImage);
            state.lacksLayers = true;
        }
        state.index.setFiles(new IndexFiles(null, header.files(), header.filedLsn()));
        state.applied.setVersion(header.version());
        state.catalog.restore(header);
        state.clock.restore(header);
        state.returned.restore(header.switchMs());
        state.catalog.updateCatalogVersion(state.logs.size());
        if (!state.lacksLayers) {
            state.checkLoaded();
        }
        return state;
    }

    private void checkLoaded() {
        new StateCheck(this, violations, false).run();
    }

    private void restore(@Nullable LogState log) throws MalformedException {
        if (log == null) {
            return;
        }
        if (!log.deleted && catalog.byName.get(log.name()) != null) {
            throw new MalformedException("image: two logs have the name '" + log.name() + "'");
        }
        long _ = log.moveToFiles(index.files().endLsn); // a layer may be older than the newest files of batches
        byId.put(log);
        if (log.deleted) {
            deletedLogs.add(log);
        } else if (log.name().equals(LogName.ARCHIVE_PAGES)) {
            archive.pages.logId = log.id;
        } else if (!LogName.isInternal(log.name())) {
            catalog.byName.put(log);
        }
        index.needed.update(log);
        index.batchesInHeap.addAndGet(log.batchesInHeap());
        applied.setNextLsn(Math.max(nextLsn(), log.hasBatchesInHeap() ? log.lastLsn() + 1 : 0));
        byId.heap.settle();
    }

    // ---- for the maintenance

    void attach(IndexFiles withDirectory, long heapBatches, Runnable wake) throws IOException {
        if (lacksLayers) {
            images.layers.load(withDirectory.directory(), (_, log) -> restore(log), catalog.nextLogId());
            lacksLayers = false;
            catalog.updateCatalogVersion(logs.size());
            checkLoaded();
        }
        images.layers.enable(heapBatches);
        replaceFiles(withDirectory);
        index.attach(heapBatches, wake);
    }

    /** Returns whether the next image, or one that is being written, may name this layer. */
    synchronized boolean usesLayer(String name) {
        return images.usesLayer(name);
    }

    /** Holds the monitor, so that a capture has either the new files, or preserves what moves to them. */
    synchronized void replaceFiles(IndexFiles next) {
        index.setFiles(next);
    }

    public long nextLsn() {
        return applied.nextLsn();
    }
}
