package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.NewerCommandException;
import io.walnut.wal.logs.NewerImageException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Alter;
import io.walnut.wal.logs.command.Command.Append;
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
import io.walnut.wal.logs.command.Command.Transaction;
import io.walnut.wal.logs.command.Command.Trim;
import io.walnut.wal.logs.command.Command.Upgrade;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.image.Image;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.image.ImageReader;
import io.walnut.wal.logs.image.Images;
import io.walnut.wal.logs.image.LogIds;
import io.walnut.wal.logs.index.Chunk;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.DueLogs;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.LogsByName;
import io.walnut.wal.logs.state.NeededLsns;
import io.walnut.wal.logs.state.PendingMarks;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongFunction;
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

    final LogsByName byName = new LogsByName();
    final Images images = new Images();
    final LogsById byId = new LogsById(images);
    final NeededLsns needed = new NeededLsns();
    private final Logs logs = new Logs(this);
    private final TopicTable topics = new TopicTable(this);
    final TopicCommands topicCommands = new TopicCommands(this);
    final TopicCursors topicCursors = new TopicCursors(this, topicCommands);
    final CursorCommands cursors = new CursorCommands(byId, this);
    final QueueCommands queues = new QueueCommands(byId, cursors, topicCursors::queueConfigured);
    final AtomicLong batchesInHeap = new AtomicLong();
    private final AccessTable access = new AccessTable();
    final TransactionTable transactions = new TransactionTable(this);
    final KeyState keys = new KeyState(this);
    private final BatchCommands batches = new BatchCommands(this, needed, cursors, transactions, keys, batchesInHeap);
    final RecentCreations creations = new RecentCreations();
    private final SeriesCommands series = new SeriesCommands(this, topicCommands);
    final DueLogs retentionDue = new DueLogs(byId);
    final DueLogs compactionDue = new DueLogs(byId);
    final DueLogs deadLetters = new DueLogs(byId);
    private final ArchiveIndex archive = new ArchiveIndex(this);
    private final DeletedLogs deleted = new DeletedLogs(this);
    private final RestoreCommands restores = new RestoreCommands(this);
    final ReturnedLogs returned = new ReturnedLogs(this);
    private final BackupMarks backups = new BackupMarks();
    private final List<Listener> listeners = new CopyOnWriteArrayList<>();
    private final Violations violations = new Violations(LogStateMachine::report);

    /** The logs with pending removals, each once. Includes deleted ones. */
    final Queue<LogState> withRemovals = new LinkedBlockingQueue<>();

    /** Replaced under the monitor of this object, so that a capture has either the new files, or preserves what moves to them. */
    private volatile IndexFiles files = new IndexFiles(null, List.of(), 0);

    private volatile long heapLimit = Long.MAX_VALUE;
    private volatile Runnable wakeMaintenance = () -> {};
    private volatile long nextLsn; // all commands below it have been applied completely
    private volatile long begunLsn = -1; // of the last command that may have had an effect
    private long nextLogId = 1; // used only by the applying thread
    private volatile long lastTimestampMs; // as stored; see Rewinds
    private volatile Rewinds rewinds = Rewinds.NONE;
    private volatile int version = 1;
    private volatile long catalogVersion;
    private long otherCatalogChanges; // used only by the applying thread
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
        listeners.add(listener);
    }

    public void removeListener(Listener listener) {
        listeners.remove(listener);
    }

    void announce(NameChange.Kind kind, String name, int partitions) {
        var change = new NameChange(begunLsn, kind, name, partitions);
        listeners.forEach(listener -> listener.nameChanged(change));
    }

    /**
     * Applies the command at {@code lsn}. This is deterministic: if a command is wrong, its result says so.
     *
     * @throws UnsupportedCommandException if the command needs a later release
     */
    public Result apply(long lsn, ByteBuffer command) {
        begunLsn = lsn;
        Result result = execute(lsn, command);
        nextLsn = lsn + 1;
        updateCatalogVersion();
        for (LogState log : byId.changed) {
            violations.in(log, changed -> checkBounds(changed, violations));
            reschedule(log);
            for (Listener listener : listeners) {
                listener.changed(log.id);
            }
        }
        byId.changed.clear();
        violations.checkWithin(batchesInHeap.get(), 0, Long.MAX_VALUE, "the batches in the heap are counted");
        byId.heap.checkBounds(violations);
        if (version >= StateVersion.INDEX_FILES && batchesInHeap.get() >= heapLimit) {
            wakeMaintenance.run();
        }
        return result;
    }

    /** Checks what is cheap enough to check after each change of a log. */
    void checkBounds(LogState log, Violations found) {
        found.checkWithin(log.id, 1, nextLogId - 1, "the id of a log has been assigned");
        log.checkBounds(found, lastTimestampMs);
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

    private void updateCatalogVersion() {
        long created = nextLogId - 1;
        catalogVersion = created + (created - logs().size()) + otherCatalogChanges;
    }

    /**
     * Raises the catalog version after a change of names other than a creation or deletion. The change may have brought back up to {@code
     * logs} logs.
     */
    void namesChanged(int logs) {
        otherCatalogChanges += logs + 1;
    }

    private void reschedule(LogState log) {
        if (log.hasExtras()) { // otherwise it has no settings
            retentionDue.changed(log.id);
            compactionDue.changed(log.id);
            deadLetters.changed(log.id);
            archive.due.changed(log.id);
            archive.pagingDue.changed(log.id);
        }
    }

    private Result execute(long lsn, ByteBuffer command) {
        try {
            Command decoded = Command.decode(command);
            if (decoded.stateVersion() > version) { // the image could not hold its effects
                throw new MalformedException("the command needs version " + decoded.stateVersion() + " of the state");
            }
            Result result = switch (decoded) {
                case Create(long timestampMs, String name, LogSettings settings) ->
                    create(timestampMs, name, 0, LogPolicy.NONE.values(settings));
                case Seal(String name, long logId) ->
                    withLog(name, logId, log -> {
                        log.seal();
                        return done(log);
                    });
                case Trim(String name, long logId, long beforeOffset) ->
                    withLog(name, logId, log -> trim(log, beforeOffset));
                case Delete(String name, long logId) -> withLog(name, logId, this::deleteAlone);
                case Alter(String name, long logId, LogSettings settings) ->
                    withLog(name, logId, log -> {
                        log.alter(settings);
                        return done(log);
                    });
                case Fence(String name, long logId, long epoch) -> withLog(name, logId, log -> fence(log, epoch));
                case CommitCursor commit ->
                    withLog(commit.name(), commit.logId(), log -> commit(log, commit.cursor(), commit.offset()));
                case Append append -> batches.append(lsn, append, advanceTime(append.timestampMs()));
                case Upgrade(long to) -> upgrade(to);
                case Transaction transaction ->
                    batches.transaction(lsn, transaction, advanceTime(transaction.timestampMs()));
                case OpenProducer open -> batches.open(open);
                case ResolveProducer resolve -> batches.resolve(resolve);
                case Lease lease -> {
                    Result leased = cursors.lease(lsn, lease);
                    if (lease.wholeTopic() && leased instanceof Result.Leased) {
                        topicCursors.extendToTopic(Objects.requireNonNull(byId.get(lease.logId())), lease.cursor());
                    }
                    yield leased;
                }
                case Command.Redeliver redeliver -> new Redeliveries(byId, cursors).apply(redeliver);
                case Command.UseQueues use -> {
                    // Advance the time, so that a rewind follows if this timestamp came from a clock that was ahead.
                    long _ = advanceTime(use.timestampMs());
                    yield queues.apply(use, version);
                }
                case Configure configure -> configure(configure);
                case Command.CreateSeries create -> series.create(create);
                case Command.GrowSeries grow -> series.grow(grow);
                case Command.ConfigureSeries configure -> {
                    keys.configured(configure.changes());
                    yield series.configure(configure);
                }
                case Command.DeleteSeries delete -> series.delete(delete.series());
                case Command.TrimSeries trim -> series.trim(trim);
                case Command.Supersede supersede -> supersede(supersede);
                case Command.SoftDelete delete -> {
                    long nowMs = advanceTime(delete.timestampMs());
                    yield series.withLogs(delete.series(), logs -> deleted.softDelete(logs, delete, nowMs));
                }
                case Command.Undelete undelete -> undelete(undelete);
                case Command.Purge purge -> deleted.purge(purge);
                case Command.MarkBackup(BackupMark mark) -> backups.apply(lsn, mark);
                case Command.Import imported ->
                    restores.importBatches(lsn, imported, advanceTime(imported.timestampMs()));
                case Command.ImportState part -> restores.importState(part);
                case Command.ImportKeys imported -> keys.idempotency.importKeys(imported.keys());
                case Command.FinishRestore finish ->
                    series.withLogs(finish.series(), logs -> restores.finish(logs, finish));
                case Command.DeclareTopic declare ->
                    series.withLogs(declare.series(), logs -> topicCommands.declare(logs, declare.declared()));
                case Command.FenceTopic fence ->
                    series.withLogs(fence.series(), logs -> topicCommands.fence(logs, fence.epoch()));
                case Command.ConfigureTopicQueue configure ->
                    series.withLogs(configure.series(), logs -> topicCursors.configure(logs, configure));
                case Command.MoveTopicCursor move ->
                    series.withLogs(move.series(), logs -> topicCursors.move(logs, move));
                case Command.InitTransactions init -> transactions.init(init, advanceTime(init.timestampMs()));
                case Command.JoinTransaction join -> transactions.join(join, advanceTime(join.timestampMs()));
                case Command.PinTransaction pin -> transactions.pin(pin);
                case Command.EndTransaction end -> transactions.end(end, advanceTime(end.timestampMs()));
                case Command.ExpireTransactions expire ->
                    transactions.expire(expire, advanceTime(expire.timestampMs()));
                case Command.ChangeAccess change -> {
                    access.change(change.changes());
                    yield Result.applied();
                }
                case Command.Archive added -> archive.apply(added);
                case Command.SweepPacks sweep -> {
                    archive.table.sweep(sweep);
                    deleted.sweep(sweep.timestampMs(), sweep.delayMs());
                    yield Result.applied();
                }
                case Command.ChangePages pages -> {
                    archive.pages.apply(lsn, pages);
                    yield Result.applied();
                }
                case Command.ForgetDeletedLogs _ -> deleted.forgetAll();
                case Command.SkipOffsets skip -> skip(skip);
                case Command.AdoptPacks(String history) -> {
                    archive.table.adopt(history);
                    yield Result.applied();
                }
                case Expire expire -> expire(expire);
                case Retain retain -> retain(retain);
                case Compact compact -> compact(compact.logId(), compact);
                case Rewind(long timestampMs) -> rewind(timestampMs);
                case Command.ForgetProducers(long timestampMs, long idleMs, List<Long> logIds) -> {
                    long nowMs = advanceTime(timestampMs); // first, because it may undo a rewind
                    yield batches.forgetIdle(logIds, storedTime(timestampMs - idleMs), nowMs);
                }
            };
            return rewinds.visible(result);
        } catch (NewerCommandException e) {
            throw new UnsupportedCommandException(lsn, String.valueOf(e.getMessage()));
        } catch (MalformedException e) {
            return rejected(Reason.MALFORMED, String.valueOf(e.getMessage()));
        } finally {
            byId.heap.settle();
        }
    }

    /** No consumer could extend a lock while its log was deleted. */
    private Result undelete(Command.Undelete undelete) {
        if (undelete.timestampMs() == 0) {
            return deleted.undelete(undelete);
        }
        long _ = advanceTime(undelete.timestampMs());
        List<LogState> logs = deleted.logsOf(undelete.id());
        Result result = deleted.undelete(undelete);
        if (result instanceof Result.Done) {
            logs.forEach(log -> queues.renewLocks(log, undelete.timestampMs()));
        }
        return result;
    }

    private Result skip(Command.SkipOffsets skip) {
        LogState log = byId.forChange(skip.logId());
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + skip.logId());
        }
        if (skip.toOffset() < skip.fromOffset()
                || skip.toOffset() > Command.SkipOffsets.MAX_OFFSET
                || skip.newEpoch() < 0) {
            return rejected(Reason.MALFORMED, "cannot apply " + skip);
        }
        Result.NotAppended refused = log.skip(skip);
        topicCommands.epochReplaced(log);
        return refused == null ? done(log) : new Result.Rejected(refused.rejection());
    }

    private Result upgrade(long to) throws MalformedException {
        if (to < 1 || to > StateVersion.latest()) {
            String problem =
                    "upgrade to version " + to + " of the state, this program supports " + StateVersion.latest();
            throw to < 1 ? new MalformedException(problem) : new NewerCommandException(problem);
        }
        if (version == 1 && to > 1) {
            byId.changeAll(LogState::upgrade);
        }
        if (version < StateVersion.STORED_TOPICS && to >= StateVersion.STORED_TOPICS) {
            topicCommands.adopt();
        }
        if (version == StateVersion.WHOLE_RESTORES && to > version) {
            topicCommands.completeAll();
            returned.switched();
        }
        boolean hadRereads = version >= StateVersion.REDELIVERIES;
        version = Math.max(version, (int) to);
        if (!hadRereads && version >= StateVersion.REDELIVERIES) {
            cursors.rereadAll();
        }
        return Result.applied();
    }

    /** Returns the version of the state, which says which commands may be used. */
    public int version() {
        return version;
    }

    private Result create(long timestampMs, String name, long requestId, Map<Setting, Long> settings) {
        Optional<String> problem = LogName.problem(name);
        if (problem.isPresent()) {
            return rejected(Reason.INVALID_NAME, problem.get());
        }
        LogState existing = byName.get(name);
        if (existing != null) {
            return exists(existing);
        }
        return topicCommands.refuseCreation(name, settings).orElseGet(() -> {
            LogState log = newLog(name, timestampMs);
            log.configure(topicCommands.settingsOfNew(name, settings));
            creations.add(log.id, requestId);
            topicCommands.publish(log);
            return done(log);
        });
    }

    /** Returns a log with the next id. Readers do not find it before {@link #publish}. */
    LogState newLog(String name, long timestampMs) {
        long _ = advanceTime(timestampMs);
        return newLog(name);
    }

    /** Like {@link #newLog(String, long)}, at the present time of the logs. */
    LogState newLog(String name) {
        return new LogState(nextLogId++, LogsByName.bytes(name), lastTimestampMs);
    }

    /** Creates a log that is found only by the returned id. */
    long createInternalLog(String name) {
        LogState log = newLog(name);
        byId.create(log);
        return log.id;
    }

    /** Appends a batch without a producer to an internal log, and returns its offset. */
    long appendInternal(LogState log, long lsn, int slot, Command.AppendItem item) {
        long offset = log.endOffset();
        var _ = log.append(lsn, slot, item, lastTimestampMs, version);
        batchesInHeap.incrementAndGet();
        needed.update(log);
        return offset;
    }

    void publish(LogState log) {
        byId.create(log);
        byName.put(log);
    }

    static Result exists(LogState log) {
        return rejected(Reason.LOG_EXISTS, "log '" + log.name() + "' already exists", log, 0);
    }

    private Result configure(Configure configure) {
        if (configure.create()) {
            return conflict(null, configure.changes())
                    .orElseGet(() ->
                            create(configure.timestampMs(), configure.name(), configure.logId(), configure.changes()));
        }
        keys.configured(configure.changes());
        return withLog(
                configure.name(),
                configure.logId(),
                log -> conflict(log, configure.changes()).orElseGet(() -> {
                    keys.metadata.configure(log, configure.changes());
                    return done(log);
                }));
    }

    /** Refuses to compact a log that is archived, because each compaction would download all of it. A new log is null. */
    static Optional<Result> conflict(@Nullable LogState log, Map<LogPolicy.Setting, Long> changes) {
        LogPolicy policy = (log == null ? LogPolicy.NONE : log.policy()).with(changes);
        return policy.compactByKey()
                        && (policy.archives() || (log != null && !log.archived().isEmpty()))
                ? Optional.of(
                        rejected(
                                Reason.SETTINGS_CONFLICT,
                                "a log cannot be compacted by key while it has keep-local or archived records; choose one of the two"))
                : Optional.empty();
    }

    /** Once batches may be in files, only {@link Retain} can enforce the limits on age and bytes. */
    private Result expire(Expire expire) {
        long nowMs = expire.timestampMs();
        advanceProvisionalTime(nowMs);
        for (long logId : expire.logIds()) {
            LogState log = byId.forChange(logId);
            if (log != null) {
                long withinLimits = version < StateVersion.INDEX_FILES
                        ? log.batches(files).offsetWithinLimits(nowMs, rewinds, retentionSkipsGaps())
                        : 0;
                expire(log, nowMs, log.dueOffset(withinLimits, retentionSkipsGaps()));
            }
        }
        return Result.applied();
    }

    private Result retain(Retain retain) {
        long nowMs = retain.timestampMs();
        advanceProvisionalTime(nowMs);
        boolean exactOnesHold = retain.logs().stream().allMatch(due -> {
            LogState log = due.exactOffset() == Command.ANY_OFFSET ? null : byId.get(due.logId());
            return log == null || dueOffset(log, due, nowMs) >= due.exactOffset();
        });
        for (Retain.Due due : retain.logs()) {
            LogState log = byId.forChange(due.logId());
            if (log != null) {
                long exact = exactOnesHold ? due.exactOffset() : 0;
                expire(log, nowMs, due.exactOffset() == Command.ANY_OFFSET ? dueOffset(log, due, nowMs) : exact);
            }
        }
        return Result.applied();
    }

    private long dueOffset(LogState log, Retain.Due due, long nowMs) {
        boolean holds = due.cutoffMs() == cutoffMs(log.settings(), nowMs, rewinds)
                && due.maxBytes() == log.settings().maxBytes();
        return log.dueOffset(holds ? due.beforeOffset() : 0, retentionSkipsGaps());
    }

    private void advanceProvisionalTime(long nowMs) {
        if (rewinds.isProvisional(lastTimestampMs)) {
            long _ = advanceTime(nowMs);
        }
    }

    private void expire(LogState log, long nowMs, long beforeOffset) {
        trimBefore(log, beforeOffset);
        if (log.dueToBeSealed(nowMs, rewinds)) {
            log.seal();
        }
    }

    private Result compact(long logId, Compact compact) {
        LogState log = byId.forChange(logId);
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId);
        }
        if (!log.policy().compactByKey()
                || log.policy().keepDeletesMs() != compact.keepDeletesMs()
                || log.policy().minCompactionLagMs() > compact.lagMs()) {
            return rejected(Reason.MALFORMED, "log '" + log.name() + "' was altered meanwhile; compact it again");
        }
        if (compact.forgottenEnd() > 0) {
            keys.metadata.forgetting(log, compact.forgottenEnd());
        }
        afterRemoval(log, log.compact(compact.compaction(), this::dropped));
        return done(log);
    }

    private Result supersede(Command.Supersede supersede) {
        LogState log = byId.forChange(supersede.logId());
        if (log == null) {
            return rejected(
                    Reason.SERIES_CHANGED, "the partition with the id " + supersede.logId() + " has been deleted");
        }
        LogState trimmed = byId.forChange(supersede.trimmedId());
        if (trimmed == null) {
            return rejected(
                    Reason.SERIES_CHANGED, "the partition with the id " + supersede.trimmedId() + " has been deleted");
        }
        int partition = LogName.partitionNumber(log.name());
        // A value that another trim has removed does not wait for this one.
        OffsetRanges unmarked = supersede.offsets().minus(log.superseded());
        OffsetRanges ofOtherTrims =
                supersede.offsets().minus(unmarked).minus(topicCommands.pendingIn(trimmed, partition));
        trimmed.addPending(new PendingMarks.Mark(
                supersede.trimOffset(), partition, supersede.offsets().minus(ofOtherTrims)));
        log.supersede(supersede.offsets());
        return done(log);
    }

    Result trim(LogState log, long beforeOffset) {
        if (beforeOffset < 0 || beforeOffset > log.info().endOffset()) {
            return beyondEnd("cannot trim log '" + log.name() + "' before offset " + beforeOffset, log);
        }
        trimBefore(log, beforeOffset);
        return done(log);
    }

    private void trimBefore(LogState log, long offset) {
        if (offset > log.startOffset()) {
            keys.metadata.forgetting(log, 0);
        }
        removeBefore(log, offset);
    }

    Result deleteAlone(LogState log) {
        return topicCommands.refuseDeletion(log).orElseGet(() -> {
            keys.formerNames.add(log, topics().isReachedByCommonName(log));
            topicCommands.leave(log);
            announce(NameChange.Kind.DELETED_FOR_GOOD, log.name(), 0);
            return delete(log);
        });
    }

    Result delete(LogState log) {
        Result result = done(log);
        byName.remove(log);
        log.setTopic(TopicState.SINGLE);
        if (version >= StateVersion.DELETED_LOGS && !log.archived().isEmpty()) {
            deleted.keep(log);
        } else {
            discard(log);
        }
        return result;
    }

    /** Removes a log that has no name any more. */
    void discard(LogState log) {
        byId.remove(log);
        returned.forget(log);
        removeBefore(log, log.endOffset());
    }

    /** Registers a log under its name, replacing any other log that had this name. */
    void giveName(LogState log) {
        Optional.ofNullable(byName.get(log.name())).ifPresent(byName::remove);
        byName.put(log);
    }

    void abort(LogState log, long producerId) {
        afterRemoval(log, log.abort(producerId, this::dropped));
    }

    private void removeBefore(LogState log, long offset) {
        Extents before = log.archived();
        topicCommands.marksReached(log, log.pendingMarks().reachedAt(offset));
        afterRemoval(log, log.trim(offset, this::dropped));
        archive.trimmed(before, log.startOffset());
    }

    void dropped(Chunk batch) {
        batchesInHeap.decrementAndGet();
        removed(batch);
    }

    void afterRemoval(LogState log, boolean becamePending) {
        needed.update(log);
        if (becamePending) {
            withRemovals.add(log);
            wakeMaintenance.run();
        }
    }

    Result fence(LogState log, long epoch) {
        if (log.writerEpoch() == Command.NO_EPOCH) {
            transactions.fenceWriters(log, lastTimestampMs);
        }
        return log.fence(epoch)
                ? done(log)
                : rejected(
                        Reason.FENCED,
                        "log '" + log.name() + "' has a writer in epoch " + log.writerEpoch()
                                + "; it cannot go back to epoch " + epoch,
                        log,
                        log.writerEpoch());
    }

    private Result commit(LogState log, String cursor, long offset) {
        Optional<String> problem = LogName.problem(cursor);
        if (problem.isPresent()) {
            return rejected(Reason.INVALID_NAME, "cursor: " + problem.get());
        }
        if (offset < Command.NO_CURSOR || offset > log.info().endOffset()) {
            return beyondEnd("cannot set cursor '" + cursor + "' of log '" + log.name() + "' to " + offset, log);
        }
        if (log.cursors().getOrDefault(cursor, CursorState.NEW).isLeased(timeMs())) {
            return rejected(
                    Reason.CURSOR_LEASED, "cursor '" + cursor + "' of log '" + log.name() + "' is leased", log, 0);
        }
        Result refused = log.queues().isEmpty()
                ? null
                : CursorCommands.refusal(log, log.withCursors(all -> all.checkQueue(cursor, offset, timeMs())));
        if (refused != null) {
            return refused;
        }
        CursorState before = log.cursors().get(cursor);
        if (!log.commitCursor(cursor, offset)) {
            return CursorCommands.tooMany(log);
        }
        cursors.moved(log, cursor, before, offset);
        if (offset == Command.NO_CURSOR) {
            topicCursors.removed(log.id, cursor);
        }
        return done(log);
    }

    /** Returns the timestamp to store for a command with this time. */
    private long advanceTime(long timestampMs) {
        Rewinds left = rewinds.at(lastTimestampMs, timestampMs);
        rewinds = left;
        long storedMs = Math.max(lastTimestampMs, left.stored(timestampMs));
        lastTimestampMs = storedMs;
        return storedMs;
    }

    private Result rewind(long toMs) {
        if (toMs < timeMs()) {
            if (rewinds.steps().size() == Rewinds.MAX) {
                return rejected(
                        Reason.MALFORMED, "the time was set back " + Rewinds.MAX + " times, which is the maximum");
            }
            var step = new Rewinds.Step(timeMs(), toMs);
            rewinds = rewinds.then(step);
            byId.changeAll(log -> log.rewind(step));
            keys.idempotency.rewind(step);
            backups.rewind(step);
            retentionDue.allChanged();
            compactionDue.allChanged();
            deadLetters.allChanged();
            archive.due.allChanged();
            archive.pagingDue.allChanged();
        }
        return Result.applied();
    }

    /** Returns the time of the logs. No record has a later time, and no new record gets an earlier one. */
    public long timeMs() {
        return rewinds.visible(lastTimestampMs);
    }

    /** Returns whether the time of the logs is more than a minute ahead of a clock. */
    public boolean isAheadOf(long nowMs) {
        return timeMs() - AHEAD_MS > nowMs;
    }

    /** Returns whether a {@link Rewind} to this time is due, and would be accepted by a state of version 3. */
    public boolean needsRewind(long nowMs) {
        return isAheadOf(nowMs) && nowMs >= 0 && rewinds.steps().size() < Rewinds.MAX;
    }

    /**
     * Returns whether an {@link Expire} with this time is due even if no log is. That happens a few times after a rewind, which
     * a long gap between two timestamps would undo. The command must be applied before the age of a record is judged by this
     * time, because it may undo the rewind itself.
     */
    public boolean needsTick(long nowMs) {
        return rewinds.needsTick(lastTimestampMs, nowMs);
    }

    Result withLog(String name, long logId, Function<LogState, Result> change) {
        Optional<String> problem = LogName.problem(name); // a valid name is short enough for the messages below
        if (problem.isPresent()) {
            return rejected(Reason.INVALID_NAME, problem.get());
        }
        LogState log = byName.get(name);
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, "there is no log '" + name + "'");
        }
        if (logId != Command.ANY_LOG && logId != log.id) {
            return rejected(
                    Reason.LOG_NOT_FOUND,
                    "log '" + name + "' with the id " + logId + " was deleted; the log of that name now has the id "
                            + log.id);
        }
        return change.apply(Objects.requireNonNull(byId.forChange(log.id)));
    }

    static Result done(LogState log) {
        return new Result.Done(log.info());
    }

    static Result rejected(Reason reason, String message) {
        return new Result.Rejected(new Rejection(reason, message, 0, 0, 0));
    }

    static Result rejected(Reason reason, String message, LogState log, long expected) {
        LogInfo info = log.info();
        return new Result.Rejected(new Rejection(reason, message, info.startOffset(), info.endOffset(), expected));
    }

    static Result beyondEnd(String what, LogState log) {
        return rejected(
                Reason.OFFSET_BEYOND_END, what + ": it ends at " + log.info().endOffset(), log, 0);
    }

    /** Returns what the state holds in the heap. Takes constant time. */
    public HeapUsage heapUsage() {
        return byId.heap
                .usage(batches().inHeap(), transactions.heapUsage())
                .plusLogBytes(archive.table.heapBytes() + archive.pages.heapBytes() + access.heapBytes());
    }

    public Logs logs() {
        return logs;
    }

    public Batches batches() {
        return new Batches(this);
    }

    public KnownProducers producers() {
        return new KnownProducers(this);
    }

    public Transactions transactions() {
        return new Transactions(this);
    }

    public Keys keys() {
        return new Keys(this);
    }

    public Retention retention() {
        return new Retention(this);
    }

    public Compactions compactions() {
        return new Compactions(this);
    }

    public Queues queues() {
        return new Queues(this);
    }

    public Backlogs backlogs() {
        return new Backlogs(this);
    }

    public TopicTable topics() {
        return topics;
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
        return deleted;
    }

    long lastTimestampMs() {
        return lastTimestampMs;
    }

    long catalogVersion() {
        return catalogVersion;
    }

    Rewinds rewinds() {
        return rewinds;
    }

    @Nullable
    LogState log(String name) {
        return byName.get(name);
    }

    long storedTime(long visibleMs) {
        return rewinds.stored(visibleMs);
    }

    /** Looks at the batches of a log without a lock. Empty if the log does not exist. */
    <T> Optional<T> read(long logId, Function<LogBatches, T> query) {
        return read(logId, byId::get, query);
    }

    /** Runs a query on a log that may be one of the {@link DeletedLogs}. */
    <T> Optional<T> readStored(long logId, Function<LogBatches, T> query) {
        return read(logId, byId::stored, query);
    }

    <T> Optional<T> read(long logId, LongFunction<@Nullable LogState> logs, Function<LogBatches, T> query) {
        while (true) {
            try (IndexFiles pinned = pinFiles()) {
                LogState log = logs.apply(logId);
                LogBatches view = log == null ? null : log.batches(pinned);
                if (view == null || logs.apply(logId) == null) { // a deletion trims the log, which readers must not see
                    return Optional.empty();
                }
                if (pinned == files) { // otherwise the log may count on a file that came later
                    return Optional.of(query.apply(view));
                }
            }
        }
    }

    /**
     * Returns whether the limits on records and bytes look past removed offsets, which aborts make necessary. Before version 3, every
     * member must trim exactly as the earlier releases do.
     */
    boolean retentionSkipsGaps() {
        return version >= StateVersion.INDEX_FILES;
    }

    /** Returns the stored time below which batches are too old, or 0 if their age has no limit. */
    static long cutoffMs(LogSettings settings, long nowMs, Rewinds rewinds) {
        return settings.maxAgeMs() > 0 ? rewinds.stored(nowMs - settings.maxAgeMs()) : 0;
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
        IndexFiles pinned = pinFiles();
        var header = new Image.Header(
                version,
                nextLogId,
                lastTimestampMs,
                returned.switchMs(),
                rewinds,
                pinned.list,
                pinned.endLsn,
                List.of());
        var tables = new Image.Tables(
                transactions.all(),
                archive.save(),
                keys.encode(),
                access.startingWith(""),
                backups.all(),
                keys.formerNames.save());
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
                state.transactions::put,
                state.archive::restore,
                state.keys::restore,
                state.access::change,
                state.backups::add,
                state.keys.formerNames::restore,
                (id, log) -> {
                    inImage.add(id);
                    state.restore(log);
                });
        if (!header.layers().isEmpty()) {
            state.images.layers.restore(header.layers(), inImage);
            state.lacksLayers = true;
        }
        state.files = new IndexFiles(null, header.files(), header.filedLsn());
        state.version = header.version();
        state.nextLogId = header.nextLogId();
        state.lastTimestampMs = header.lastTimestampMs();
        state.rewinds = header.rewinds();
        state.returned.restore(header.switchMs());
        state.updateCatalogVersion();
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
        if (!log.deleted && byName.get(log.name()) != null) {
            throw new MalformedException("image: two logs have the name '" + log.name() + "'");
        }
        long _ = log.moveToFiles(files.endLsn); // a layer may be older than the newest files of batches
        byId.put(log);
        if (log.deleted) {
            deleted.add(log);
        } else if (log.name().equals(LogName.ARCHIVE_PAGES)) {
            archive.pages.logId = log.id;
        } else if (!LogName.isInternal(log.name())) {
            byName.put(log);
        }
        needed.update(log);
        batchesInHeap.addAndGet(log.batchesInHeap());
        nextLsn = Math.max(nextLsn, log.hasBatchesInHeap() ? log.lastLsn() + 1 : 0);
        byId.heap.settle();
    }

    // ---- for the maintenance

    void attach(IndexFiles withDirectory, long heapBatches, Runnable wake) throws IOException {
        if (lacksLayers) {
            images.layers.load(withDirectory.directory(), (_, log) -> restore(log), nextLogId);
            lacksLayers = false;
            updateCatalogVersion();
            checkLoaded();
        }
        images.layers.enable(heapBatches);
        replaceFiles(withDirectory);
        wakeMaintenance = wake;
        heapLimit = heapBatches;
    }

    /** Returns whether the next image, or one that is being written, may name this layer. */
    synchronized boolean usesLayer(String name) {
        return images.usesLayer(name);
    }

    IndexFiles files() {
        return files;
    }

    /** Returns the current files, which the caller must close. */
    IndexFiles pinFiles() {
        IndexFiles current = files;
        while (!current.pin()) {
            current = files;
        }
        return current;
    }

    synchronized void replaceFiles(IndexFiles next) {
        files = next;
    }

    public long nextLsn() {
        return nextLsn;
    }

    long begunLsn() {
        return begunLsn;
    }

    void moveToFiles(LogState log, long endLsn) {
        byId.preserve(log);
        synchronized (log) {
            batchesInHeap.addAndGet(-log.moveToFiles(endLsn));
        }
    }

    void removed(Chunk batch) {
        for (Listener listener : listeners) {
            listener.removed(batch.lsn, batch.bytes);
        }
    }

    /** Settles the pending removals of a log with {@link LogBatches#countLive}. Returns false if it has got another one meanwhile. */
    boolean recount(LogState log) {
        LogBatches view = log.batches(files);
        boolean replaced = log.replaceFiled(view.index().filed, view.countLive());
        reschedule(log);
        needed.update(log);
        return replaced;
    }

    void counted(LogState log, FiledBatches.Counted step) {
        if (log.counted(step)) {
            withRemovals.add(log);
        }
        reschedule(log);
        needed.update(log);
    }
}
