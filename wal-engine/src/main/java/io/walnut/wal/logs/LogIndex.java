package io.walnut.wal.logs;

import io.walnut.wal.logs.Command.Alter;
import io.walnut.wal.logs.Command.Append;
import io.walnut.wal.logs.Command.CommitCursor;
import io.walnut.wal.logs.Command.Compact;
import io.walnut.wal.logs.Command.Configure;
import io.walnut.wal.logs.Command.Create;
import io.walnut.wal.logs.Command.Delete;
import io.walnut.wal.logs.Command.Expire;
import io.walnut.wal.logs.Command.Fence;
import io.walnut.wal.logs.Command.Lease;
import io.walnut.wal.logs.Command.OpenProducer;
import io.walnut.wal.logs.Command.ResolveProducer;
import io.walnut.wal.logs.Command.Rewind;
import io.walnut.wal.logs.Command.Seal;
import io.walnut.wal.logs.Command.Transaction;
import io.walnut.wal.logs.Command.Trim;
import io.walnut.wal.logs.Command.Upgrade;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.gaps.Compaction;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The index of all named logs: their state, and the locations of their batches in the WAL. One thread applies commands and
 * saves images; any thread may read at the same time. The index does no I/O of its own.
 */
public final class LogIndex {
    /** The result of {@link #neededLsn} if no log has records. */
    public static final long NEEDS_NONE = LogState.NEEDS_NONE;

    private final LogsByName byName = new LogsByName();
    private final LogsById byId = new LogsById();
    private final NeededLsns needed = new NeededLsns();
    private final CursorCommands cursors = new CursorCommands(byId);
    private final BatchCommands batches = new BatchCommands(byId, needed, cursors);
    private long nextLogId = 1; // used only by the applying thread
    private volatile long lastTimestampMs; // as stored; see Rewinds
    private volatile Rewinds rewinds = Rewinds.NONE;
    private volatile int version = 1;

    /** The latest version of the state that this program supports. {@link Command#stateVersion} says what needs it. */
    public static final int VERSION = 3;

    /** The version of the state that settings of logs, leases, named producers and transactions need. */
    public static final int SETTINGS_VERSION = 2;

    /** If the time of the logs is ahead by less than this, it is not rewound, but stands still until the clock has caught up. */
    private static final long AHEAD_MS = 60_000;

    /**
     * Applies the command at {@code lsn}. This is deterministic and never fails: if a command is wrong, its result says so.
     */
    public Result apply(long lsn, ByteBuffer command) {
        try {
            Command decoded = Command.decode(command);
            if (decoded.stateVersion() > version) { // the image could not hold its effects
                throw new MalformedException("the command needs version " + decoded.stateVersion() + " of the state");
            }
            Result result = switch (decoded) {
                case Create(long timestampMs, String name, LogSettings settings) ->
                    create(timestampMs, name, log -> log.alter(settings));
                case Seal(String name, long logId) ->
                    withLog(name, logId, log -> {
                        log.seal();
                        return done(log);
                    });
                case Trim(String name, long logId, long beforeOffset) ->
                    withLog(name, logId, log -> trim(log, beforeOffset));
                case Delete(String name, long logId) -> withLog(name, logId, this::delete);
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
                case Lease lease -> cursors.lease(lsn, lease);
                case Configure configure -> configure(configure);
                case Expire expire -> expire(expire);
                case Compact compact -> compact(compact.logId(), compact);
                case Rewind(long timestampMs) -> rewind(timestampMs);
            };
            return rewinds.visible(result);
        } catch (MalformedException e) {
            return rejected(Reason.MALFORMED, String.valueOf(e.getMessage()));
        }
    }

    private Result upgrade(long to) {
        if (to < 1 || to > VERSION) {
            return rejected(Reason.MALFORMED, "upgrade to version " + to + ", this program supports " + VERSION);
        }
        if (version == 1 && to > 1) {
            byId.inOrder().forEachRemaining(LogState::upgrade);
        }
        version = Math.max(version, (int) to);
        return new Result.Appends(List.of());
    }

    /** Returns the version of the state, which says which commands may be used. */
    public int version() {
        return version;
    }

    private Result create(long timestampMs, String name, Consumer<LogState> setUp) {
        Optional<String> problem = LogName.problem(name);
        if (problem.isPresent()) {
            return rejected(Reason.INVALID_NAME, problem.get());
        }
        LogState existing = byName.get(name);
        if (existing != null) {
            return rejected(Reason.LOG_EXISTS, "log '" + name + "' already exists", existing, 0);
        }
        LogState log = new LogState(nextLogId++, LogsByName.bytes(name), advanceTime(timestampMs));
        setUp.accept(log);
        put(log);
        return done(log);
    }

    private Result configure(Configure configure) {
        if (configure.create()) {
            return create(configure.timestampMs(), configure.name(), log -> log.configure(configure.changes()));
        }
        return withLog(configure.name(), configure.logId(), log -> {
            log.configure(configure.changes());
            return done(log);
        });
    }

    private Result expire(Expire expire) {
        if (rewinds.isProvisional(lastTimestampMs)) {
            long _ = advanceTime(expire.timestampMs());
        }
        for (long logId : expire.logIds()) {
            LogState log = byId.get(logId);
            if (log != null) {
                log.trim(log.dueOffset(expire.timestampMs(), rewinds));
                needed.update(log);
                if (log.dueToBeSealed(expire.timestampMs(), rewinds)) {
                    log.seal();
                }
            }
        }
        return new Result.Appends(List.of());
    }

    private Result compact(long logId, Compact compact) {
        LogState log = byId.get(logId);
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, "there is no log with the id " + logId);
        }
        if (!log.policy().compactByKey() || log.policy().keepDeletesMs() != compact.keepDeletesMs()) {
            return rejected(Reason.MALFORMED, "log '" + log.name() + "' was altered meanwhile; compact it again");
        }
        log.compact(compact.compaction());
        needed.update(log);
        return done(log);
    }

    private void put(LogState log) {
        byId.put(log);
        byName.put(log);
    }

    private Result trim(LogState log, long beforeOffset) {
        if (beforeOffset < 0 || beforeOffset > log.info().endOffset()) {
            return beyondEnd("cannot trim log '" + log.name() + "' before offset " + beforeOffset, log);
        }
        log.trim(beforeOffset);
        needed.update(log);
        return done(log);
    }

    private Result delete(LogState log) {
        byName.remove(log);
        byId.remove(log);
        needed.remove(log);
        return done(log);
    }

    private static Result fence(LogState log, long epoch) {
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
        return log.commitCursor(cursor, offset) ? done(log) : CursorCommands.tooMany(log);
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
            byId.inOrder().forEachRemaining(log -> log.rewind(step));
        }
        return new Result.Appends(List.of());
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

    private Result withLog(String name, long logId, Function<LogState, Result> change) {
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
        return change.apply(log);
    }

    private static Result done(LogState log) {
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

    /** Returns the log of that name, if it exists. */
    public Optional<LogInfo> describe(String name) {
        return Optional.ofNullable(byName.get(name)).map(LogState::info).map(info -> rewinds.visible(info));
    }

    /** Returns the same as {@link #describe}, with details that take longer to compute. */
    public Optional<LogDetails> details(String name) {
        return Optional.ofNullable(byName.get(name)).map(LogState::details).map(details -> rewinds.visible(details));
    }

    /** Returns the cursors of a log, sorted by name. Empty if there is no such log. */
    public Map<String, CursorState> cursors(String name) {
        LogState log = byName.get(name);
        return log == null ? Map.of() : log.cursors();
    }

    /**
     * Returns up to {@code limit} logs, sorted by name, whose names start with {@code prefix} and sort strictly after
     * {@code after}.
     */
    public List<LogInfo> list(String prefix, String after, int limit) {
        return byName.list(prefix, after, limit).stream()
                .map(LogState::info)
                .map(info -> rewinds.visible(info))
                .toList();
    }

    /** Returns the number of logs. */
    public int size() {
        return byId.size();
    }

    /**
     * Returns the locations of up to {@code limit} batches, starting with the one that contains {@code offset}. Returns an
     * empty list if the log does not exist or ends there. If the offset was trimmed, the result begins at the start of the
     * log.
     */
    public List<BatchLocation> locate(long logId, long offset, int limit) {
        LogState log = byId.get(logId);
        List<BatchLocation> batches = log == null ? List.of() : log.locate(offset, limit);
        return rewinds.visible(batches);
    }

    /**
     * Returns the offset of the first record appended at or after a time, or the end of the log if there is none. Empty if
     * the log does not exist.
     */
    public Optional<Long> offsetAt(long logId, long timestampMs) {
        return Optional.ofNullable(byId.get(logId)).map(log -> log.offsetAtTime(rewinds.stored(timestampMs)));
    }

    /** A log, some of its batches and its compacted ranges, all at the same moment. */
    public record Span(LogInfo log, List<BatchLocation> batches, Compaction compaction) {}

    /** Returns the same batches as {@link #locate}, with what a reader needs to explain missing offsets. */
    public Optional<Span> span(long logId, long offset, int limit) {
        return Optional.ofNullable(byId.get(logId))
                .map(log -> log.span(offset, limit))
                .map(span -> rewinds.visible(span));
    }

    /** Returns the writer epoch of a log; none if the log does not exist. */
    public long writerEpoch(long logId) {
        LogState log = byId.get(logId);
        return log == null ? Command.NO_EPOCH : log.writerEpoch();
    }

    /** Returns the policy of a log; none if the log does not exist. */
    public LogPolicy policy(long logId) {
        LogState log = byId.get(logId);
        return log == null ? LogPolicy.NONE : log.policy();
    }

    /** Returns the ids of all logs, in no particular order. */
    public List<Long> ids() {
        return byId.ids(_ -> true);
    }

    /** Returns the ids of the logs that {@link Expire} would change at a time. Checks every log. */
    public List<Long> dueToExpire(long nowMs) {
        return byId.ids(log -> log.dueToExpire(nowMs, rewinds));
    }

    /** Returns the ids of the logs that are to be compacted at a time. Checks every log. */
    public List<Long> dueToBeCompacted(long nowMs) {
        return byId.ids(log -> log.dueToBeCompacted(nowMs));
    }

    /** Returns the lowest LSN that any log needs for its records, or {@link #NEEDS_NONE}. The WAL may be trimmed below it. */
    public long neededLsn() {
        return needed.lowest();
    }

    /** Returns the name of the log that needs {@link #neededLsn}, if any log has records. */
    public Optional<String> oldestLog() {
        return needed.oldest().map(LogState::name);
    }

    /**
     * Returns the commands that the settings of the logs require at a time: trims, and seals of idle logs. Checks every log
     * but changes nothing; the caller submits the commands like any others.
     */
    public List<Command> due(long nowMs) {
        var commands = new ArrayList<Command>();
        for (Iterator<LogState> logs = byId.inOrder(); logs.hasNext(); ) {
            LogState log = logs.next();
            LogInfo info = log.info();
            long before = log.dueOffset(nowMs, rewinds);
            if (before > info.startOffset()) {
                commands.add(new Trim(info.name(), info.id(), before));
            }
            if (log.dueToBeSealed(nowMs, rewinds)) {
                commands.add(new Seal(info.name(), info.id()));
            }
        }
        return commands;
    }

    /** Returns whether a log must be sealed at a time according to its current state. False if the log does not exist. */
    public boolean isDueToBeSealed(long logId, long nowMs) {
        LogState log = byId.get(logId);
        return log != null && log.dueToBeSealed(nowMs, rewinds.at(lastTimestampMs, nowMs));
    }

    /** Writes an image of the state. Must not run at the same time as {@link #apply}. Does not close the stream. */
    public void save(OutputStream target) throws IOException {
        Image.write(
                target, new Image.Header(version, nextLogId, lastTimestampMs, rewinds), byId.inOrder(), byId.size());
    }

    /**
     * Loads an image that {@link #save} has written.
     *
     * @throws NewerImageException if the image is intact but has a newer version
     * @throws MalformedException if any byte of the image is wrong or missing
     */
    public static LogIndex load(InputStream source) throws IOException, MalformedException {
        LogIndex index = new LogIndex();
        Image.Header header = ImageReader.read(source, log -> {
            if (index.byName.get(log.name()) != null) {
                throw new MalformedException("image: two logs have the name '" + log.name() + "'");
            }
            index.put(log);
            index.needed.update(log);
        });
        index.version = header.version();
        index.nextLogId = header.nextLogId();
        index.lastTimestampMs = header.lastTimestampMs();
        index.rewinds = header.rewinds();
        return index;
    }
}
