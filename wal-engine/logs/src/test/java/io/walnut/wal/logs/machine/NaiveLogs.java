package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import io.walnut.wal.logs.Result.NotAppended;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.ProducerState;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** What the logs should do, written the plain way: lists that only grow, looked through from the front. Refusals have no words. */
final class NaiveLogs {
    private static final int WINDOW = 32;

    private static final class Log {
        final long id;
        final String name;
        final long createdMs;
        final List<BatchLocation> batches = new ArrayList<>();
        final Map<Long, Writer> writers = new HashMap<>();
        long start;
        long end;
        long lastAppendMs;
        boolean sealed;
        LogSettings settings = LogSettings.KEEP_ALL;
        long writerEpoch;
        LogPolicy policy = LogPolicy.NONE;
        final BitSet removed = new BitSet();
        final Map<String, CursorState> cursors = new TreeMap<>();

        /** The producers as they were when they were forgotten. */
        final List<Writer> forgotten = new ArrayList<>();

        Log(long id, String name, long createdMs) {
            this.id = id;
            this.name = name;
            this.createdMs = createdMs;
        }

        LogInfo info() {
            return new LogInfo(id, name, start, end, sealed, createdMs, lastAppendMs);
        }

        Log copy() {
            Log copy = new Log(id, name, createdMs);
            copy.batches.addAll(batches);
            writers.forEach((producer, writer) -> copy.writers.put(producer, writer.copy()));
            copy.forgotten.addAll(forgotten);
            copy.start = start;
            copy.end = end;
            copy.lastAppendMs = lastAppendMs;
            copy.sealed = sealed;
            copy.settings = settings;
            copy.policy = policy;
            copy.removed.or(removed);
            copy.writerEpoch = writerEpoch;
            copy.cursors.putAll(cursors);
            return copy;
        }

        boolean mayHaveForgotten(int epoch, long beganAt) {
            return forgotten.stream().anyMatch(writer -> writer.lastOffset() >= beganAt)
                    && forgotten.stream().anyMatch(writer -> writer.epoch >= epoch);
        }

        /** Returns the known producer, or a new one that cannot tell about the earlier epochs that a forgotten one may have used. */
        Writer writer(long id, int epoch) {
            Writer writer = writers.get(id);
            if (writer == null) {
                writer = new Writer();
                writer.epoch = epoch;
                int highest =
                        forgotten.stream().mapToInt(each -> each.epoch).max().orElse(-1);
                writer.unknownUpTo = Math.min(epoch - 1, highest);
            }
            return writer;
        }

        LogDetails details() {
            Map<String, Long> offsets = new HashMap<>();
            cursors.forEach((cursor, state) -> offsets.put(cursor, state.offset()));
            return new LogDetails(
                    info(),
                    settings,
                    from(start).stream().mapToLong(BatchLocation::bytes).sum(),
                    writerEpoch,
                    offsets);
        }

        List<BatchLocation> from(long offset) {
            return batches.stream()
                    .filter(batch -> batch.endOffset() > Math.max(offset, start))
                    .filter(batch ->
                            removed.nextClearBit((int) Math.max(start, batch.baseOffset())) < batch.endOffset())
                    .toList();
        }
    }

    private static final class Writer {
        int epoch;
        boolean opened;
        long appended;
        int unknownUpTo = -1;
        long seenMs = -1;
        long seenEnd;
        final List<Long> sequences = new ArrayList<>();
        final List<BatchLocation> batches = new ArrayList<>();

        final TreeMap<Integer, Long> recordsByEpoch = new TreeMap<>();

        static Writer after(@Nullable Writer before, int epoch) {
            Writer next = before == null ? new Writer() : before.copy();
            next.epoch = epoch;
            next.sequences.clear();
            next.batches.clear();
            next.seenMs = -1;
            return next;
        }

        Writer copy() {
            Writer copy = new Writer();
            copy.epoch = epoch;
            copy.opened = opened;
            copy.unknownUpTo = unknownUpTo;
            copy.seenMs = seenMs;
            copy.seenEnd = seenEnd;
            copy.recordsByEpoch.putAll(recordsByEpoch);
            copy.appended = appended;
            copy.sequences.addAll(sequences);
            copy.batches.addAll(batches);
            return copy;
        }

        long lastOffset() {
            return batches.isEmpty() ? seenEnd : batches.getLast().baseOffset();
        }

        long next() {
            return sequences.isEmpty()
                    ? 0
                    : sequences.getLast() + batches.getLast().count();
        }
    }

    private final List<Log> logs = new ArrayList<>();
    private long lastId;
    private long timeMs;
    private long version = 1;

    Result apply(long lsn, Command command) {
        return switch (command) {
            case Command.Create(long timestampMs, String name, LogSettings settings) ->
                create(timestampMs, name, settings);
            case Command.Seal(String name, long id) -> change(name, id, log -> log.sealed = true);
            case Command.Delete(String name, long id) -> change(name, id, logs::remove);
            case Command.Trim(String name, long id, long before, long _, long _) -> trim(name, id, before);
            case Command.Alter(String name, long id, LogSettings settings) ->
                change(name, id, log -> log.settings = settings);
            case Command.Fence(String name, long id, long epoch) -> fence(name, id, epoch);
            case Command.CommitCursor(String name, long id, String cursor, long offset) ->
                commit(name, id, cursor, offset);
            case Command.Append(long timestampMs, List<AppendItem> items, boolean allOrNone) -> {
                timeMs = Math.max(timeMs, timestampMs);
                if (allOrNone && refuses(lsn, items)) {
                    yield refused(lsn, items);
                }
                List<AppendOutcome> outcomes = new ArrayList<>();
                for (int slot = 0; slot < items.size(); slot++) {
                    outcomes.add(append(lsn, slot, items.get(slot)));
                }
                yield new Result.Appends(outcomes);
            }
            case Command.Upgrade(long to) -> {
                version = to;
                yield Result.applied();
            }
            case Command.Rewind _ -> throw new UnsupportedOperationException("RewindTest has the model of times");
            case Command.AtomicAppend(
                    long timestampMs,
                    List<AppendItem> items,
                    List<Command.CursorMove> moves,
                    var _) -> appendAtomically(lsn, timestampMs, items, moves);
            case Command.Lease lease -> lease(lsn, lease);
            case Command.Configure configure
            when version < 3 && configure.changes().keySet().stream().anyMatch(setting -> setting.number > 10) ->
                rejected(Reason.MALFORMED, null, 0);
            case Command.Configure configure -> configure(configure);
            case Command.DeclareTopic _,
                    Command.FenceTopic _,
                    Command.ConfigureTopicQueue _,
                    Command.MoveTopicCursor _,
                    Command.Redeliver _,
                    Command.TrimSeries _,
                    Command.Supersede _,
                    Command.SoftDelete _,
                    Command.Undelete _,
                    Command.Purge _,
                    Command.MarkBackup _,
                    Command.Import _,
                    Command.ImportState _,
                    Command.ImportKeys _,
                    Command.FinishRestore _,
                    Command.CreateSeries _,
                    Command.GrowSeries _,
                    Command.ConfigureSeries _,
                    Command.DeleteSeries _,
                    Command.InitTransactions _,
                    Command.JoinTransaction _,
                    Command.PinTransaction _,
                    Command.EndTransaction _,
                    Command.Archive _,
                    Command.SweepPacks _,
                    Command.AdoptPacks _,
                    Command.ForgetDeletedLogs _,
                    Command.ChangePages _,
                    Command.ChangeAccess _,
                    Command.UseQueues _,
                    Command.SkipOffsets _,
                    Command.ExpireTransactions _ -> throw new IllegalArgumentException("not in this model: " + command);
            case Command.Expire(long timestampMs, List<Long> ids) -> expire(lsn, due(timestampMs, version < 3), ids);
            case Command.Retain(
                    long timestampMs,
                    List<Command.Retain.Due> due,
                    long _) -> // the offsets are not taken on trust
                expire(
                        lsn,
                        due(timestampMs),
                        due.stream().map(Command.Retain.Due::logId).toList());
            case Command.Compact compact when version < compact.stateVersion() -> rejected(Reason.MALFORMED, null, 0);
            case Command.Compact(long id, long keepDeletesMs, long lagMs, Compaction compaction, long _) ->
                compact(byId(id), keepDeletesMs, lagMs, compaction.removed());
            case Command.OpenProducer(long id, long producer, int epoch, boolean remove) ->
                open(id, producer, epoch, remove);
            case Command.ResolveProducer(long id, long producer, int epoch, long beganAt) ->
                resolve(byId(id), producer, epoch, beganAt);
            case Command.ForgetProducers _ when version < 3 -> rejected(Reason.MALFORMED, null, 0);
            case Command.ForgetProducers(long timestampMs, long idleMs, List<Long> ids) -> {
                timeMs = Math.max(timeMs, timestampMs);
                ids.stream().map(this::byId).filter(Objects::nonNull).forEach(log -> forget(log, timestampMs - idleMs));
                yield Result.applied();
            }
        };
    }

    private Result expire(long lsn, List<Command> commands, List<Long> ids) {
        for (Command due : commands) {
            if ((due instanceof Command.Trim trim && ids.contains(trim.logId()))
                    || (due instanceof Command.Seal seal && ids.contains(seal.logId()))) {
                Result _ = apply(lsn, due);
            }
        }
        return Result.applied();
    }

    private void forget(Log log, long beforeMs) {
        Map.copyOf(log.writers).forEach((id, writer) -> {
            if (writer.opened) {
                return;
            }
            if (writer.batches.isEmpty() && writer.seenMs < 0) {
                writer.seenMs = timeMs;
                writer.seenEnd = log.end;
                return;
            }
            long usedMs = writer.batches.isEmpty()
                    ? writer.seenMs
                    : writer.batches.getLast().timestampMs();
            if (usedMs < beforeMs && writer.lastOffset() < log.end) {
                log.forgotten.add(log.writers.remove(id));
            }
        });
    }

    /** Returns the numbers of logs, cursors, producers and compacted ranges. */
    List<Long> counts() {
        return List.of(
                (long) logs.size(),
                logs.stream().mapToLong(log -> log.cursors.size()).sum(),
                logs.stream().mapToLong(log -> log.writers.size()).sum(),
                logs.stream().mapToLong(log -> removed(log.id).size()).sum());
    }

    private Result configure(Command.Configure command) {
        if (command.create() && conflicts(LogPolicy.NONE.with(command.changes()))) {
            return rejected(Reason.SETTINGS_CONFLICT, null, 0);
        }
        if (!command.create()
                && change(command.name(), command.logId(), _ -> {}) instanceof Result.Done(LogInfo log)
                && conflicts(Objects.requireNonNull(byId(log.id())).policy.with(command.changes()))) {
            return rejected(Reason.SETTINGS_CONFLICT, null, 0);
        }
        if (command.create()
                && create(command.timestampMs(), command.name(), LogSettings.KEEP_ALL)
                        instanceof Result.Rejected refusal) {
            return refusal;
        }
        return change(command.name(), command.create() ? 0 : command.logId(), log -> {
            log.settings = LogPolicy.changed(log.settings, command.changes());
            log.policy = log.policy.with(command.changes());
        });
    }

    private static boolean conflicts(LogPolicy policy) {
        return policy.compactByKey() && policy.keepLocalMs() + policy.keepLocalBytes() > 0;
    }

    private static Result compact(@Nullable Log log, long keepDeletesMs, long lagMs, OffsetRanges ranges) {
        if (log == null
                || !log.policy.compactByKey()
                || log.policy.keepDeletesMs() != keepDeletesMs
                || lagMs < log.policy.minCompactionLagMs()) {
            return rejected(log == null ? Reason.LOG_NOT_FOUND : Reason.MALFORMED, null, 0);
        }
        for (int i = 0; i < ranges.size(); i++) {
            log.removed.set((int) Math.min(log.end, ranges.from(i)), (int) Math.min(log.end, ranges.to(i)));
        }
        return new Result.Done(log.info());
    }

    OffsetRanges removed(long id) {
        Log log = Objects.requireNonNull(byId(id));
        var ranges = new OffsetRanges.Builder();
        log.removed.stream().filter(offset -> offset >= log.start).forEach(offset -> ranges.add(offset, offset + 1L));
        return ranges.build();
    }

    LogPolicy policy(long id) {
        return Objects.requireNonNull(byId(id)).policy;
    }

    private Result appendAtomically(
            long lsn, long timestampMs, List<AppendItem> items, List<Command.CursorMove> moves) {
        timeMs = Math.max(timeMs, timestampMs);
        if (!items.isEmpty() && refuses(lsn, items)) {
            return refused(lsn, items);
        }
        long repeated = items.stream()
                .filter(item -> attempt(lsn, item) instanceof Appended known && known.duplicate())
                .count();
        if (repeated != 0 && repeated != items.size()) {
            return rejected(Reason.MALFORMED, null, 0);
        }
        if (repeated == 0) {
            for (int i = 0; i < moves.size(); i++) {
                Command.CursorMove move = moves.get(i);
                boolean twice = moves.subList(0, i).stream()
                        .anyMatch(other ->
                                other.logId() == move.logId() && other.cursor().equals(move.cursor()));
                Result refusal = twice ? rejected(Reason.MALFORMED, null, 0) : refuses(move, timestampMs);
                if (refusal != null) {
                    return refusal;
                }
            }
            for (Command.CursorMove move : moves) {
                Map<String, CursorState> cursors = Objects.requireNonNull(byId(move.logId())).cursors;
                CursorState before = cursors.getOrDefault(move.cursor(), CursorState.at(0));
                cursors.put(
                        move.cursor(),
                        new CursorState(
                                move.offset(),
                                timestampMs,
                                before.owner(),
                                before.leaseEpoch(),
                                before.leaseExpiresMs()));
                if (move.offset() == -1) {
                    cursors.remove(move.cursor());
                }
            }
        }
        List<AppendOutcome> outcomes = new ArrayList<>();
        for (int slot = 0; slot < items.size(); slot++) {
            outcomes.add(append(lsn, slot, items.get(slot)));
        }
        return new Result.Appends(outcomes);
    }

    private Result open(long id, long producer, int epoch, boolean remove) {
        Log log = byId(id);
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, null, 0);
        }
        Writer before = log.writers.get(producer);
        if (remove) {
            if (before != null && before.opened) {
                Writer fenced = Writer.after(before, before.epoch + 1);
                fenced.opened = false;
                fenced.appended = 0;
                log.writers.put(producer, fenced);
            }
            return before == null ? new Result.Opened(0, 0) : new Result.Opened(before.epoch, before.appended);
        }
        if (before != null && epoch != 0 && (epoch < before.epoch || before.recordsByEpoch.containsKey(epoch))) {
            return rejected(Reason.FENCED, log, before.epoch);
        }
        Writer next = Writer.after(before, epoch != 0 ? epoch : before == null ? 1 : before.epoch + 1);
        next.opened = true;
        next.appended = before == null ? 0 : before.opened ? before.appended : before.next();
        log.writers.put(producer, next);
        return new Result.Opened(next.epoch, next.appended);
    }

    private static Result resolve(@Nullable Log log, long producer, int epoch, long beganAt) {
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, null, 0);
        }
        if (!log.writers.containsKey(producer) && log.mayHaveForgotten(epoch, beganAt)) {
            return rejected(Reason.OUT_OF_SEQUENCE, log, 0);
        }
        Writer writer = log.writer(producer, epoch);
        if (writer.epoch <= epoch) {
            writer = Writer.after(writer, epoch + 1);
            log.writers.put(producer, writer);
        }
        return epoch <= writer.unknownUpTo
                        || writer.recordsByEpoch.subMap(epoch, writer.epoch).size() > ProducerState.EPOCHS
                ? rejected(Reason.OUT_OF_SEQUENCE, log, 0)
                : new Result.Opened(epoch, writer.recordsByEpoch.getOrDefault(epoch, 0L));
    }

    private static Result rejected(Reason reason, @Nullable Log log, long expected) {
        return new Result.Rejected(
                log == null
                        ? new Rejection(reason, "", 0, 0, expected)
                        : new Rejection(reason, "", log.start, log.end, expected));
    }

    private @Nullable Result refuses(Command.CursorMove move, long nowMs) {
        Log log = byId(move.logId());
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, null, 0);
        }
        CursorState cursor = log.cursors.getOrDefault(move.cursor(), CursorState.at(0));
        if (move.offset() > log.end) {
            return rejected(Reason.OFFSET_BEYOND_END, log, 0);
        }
        if (move.leaseEpoch() == 0 && !cursor.owner().isEmpty() && cursor.leaseExpiresMs() > nowMs) {
            return rejected(Reason.CURSOR_LEASED, log, cursor.offset());
        }
        if (move.leaseEpoch() != 0
                && (move.leaseEpoch() != cursor.leaseEpoch() || cursor.owner().isEmpty())) {
            return rejected(Reason.FENCED, log, cursor.leaseEpoch());
        }
        return move.expectedOffset() == -1 || move.expectedOffset() == cursor.offset()
                ? null
                : rejected(Reason.CURSOR_MOVED, log, cursor.offset());
    }

    private Result lease(long lsn, Command.Lease lease) {
        long nowMs = lease.timestampMs();
        Log log = byId(lease.logId());
        if (log == null) {
            return rejected(Reason.LOG_NOT_FOUND, null, 0);
        }
        CursorState cursor = log.cursors.getOrDefault(lease.cursor(), CursorState.at(0));
        boolean taken = !cursor.owner().isEmpty() && cursor.leaseExpiresMs() > nowMs;
        if (lease.epoch() != 0
                && (lease.epoch() != cursor.leaseEpoch() || (cursor.owner().isEmpty() && lease.durationMs() != 0))) {
            return rejected(Reason.FENCED, log, cursor.leaseEpoch());
        }
        if (lease.epoch() == 0 && taken && !cursor.owner().equals(lease.owner())) {
            return rejected(Reason.CURSOR_LEASED, log, cursor.offset());
        }
        long epoch = lease.epoch() == 0 ? lsn : lease.epoch();
        long expires = nowMs + lease.durationMs();
        log.cursors.put(
                lease.cursor(),
                new CursorState(
                        cursor.offset(),
                        cursor.movedMs(),
                        lease.durationMs() == 0 ? "" : lease.owner(),
                        epoch,
                        expires));
        return new Result.Leased(epoch, expires, cursor.offset());
    }

    Map<String, CursorState> cursors(String name) {
        return logs.stream()
                .filter(log -> log.name.equals(name))
                .map(log -> log.cursors)
                .findFirst()
                .orElse(Map.of());
    }

    /** Tries each item on logs that are then put back as they were. */
    private boolean refuses(long lsn, List<AppendItem> items) {
        return items.stream().map(AppendItem::logId).distinct().count() < items.size()
                || items.stream().anyMatch(item -> attempt(lsn, item) instanceof NotAppended);
    }

    private Result refused(long lsn, List<AppendItem> items) {
        if (items.stream().map(AppendItem::logId).distinct().count() < items.size()) {
            return new Result.Rejected(new Rejection(Reason.MALFORMED, "", 0, 0, 0));
        }
        return new Result.Appends(items.stream()
                .<AppendOutcome>map(item -> switch (attempt(lsn, item)) {
                    case NotAppended refusal -> refusal;
                    case Appended known when known.duplicate() -> known;
                    case Appended _ -> {
                        Log log = Objects.requireNonNull(byId(item.logId()));
                        yield new NotAppended(new Rejection(Reason.ABORTED, "", log.start, log.end, 0));
                    }
                })
                .toList());
    }

    private AppendOutcome attempt(long lsn, AppendItem item) {
        Log log = byId(item.logId());
        Log copy = log == null ? null : log.copy();
        AppendOutcome outcome = append(lsn, 0, item);
        if (log != null) {
            logs.set(logs.indexOf(log), copy);
        }
        return outcome;
    }

    private Result fence(String name, long id, long epoch) {
        for (Log log : logs) {
            if (log.name.equals(name) && (id == 0 || id == log.id) && epoch < log.writerEpoch) {
                return new Result.Rejected(new Rejection(Reason.FENCED, "", log.start, log.end, log.writerEpoch));
            }
        }
        return change(name, id, log -> log.writerEpoch = epoch);
    }

    private Result commit(String name, long id, String cursor, long offset) {
        for (Log log : logs) {
            if (log.name.equals(name) && (id == 0 || id == log.id)) {
                if (offset < -1 || offset > log.end) {
                    return new Result.Rejected(new Rejection(Reason.OFFSET_BEYOND_END, "", log.start, log.end, 0));
                }
                CursorState now = log.cursors.getOrDefault(cursor, CursorState.at(0));
                if (!now.owner().isEmpty() && now.leaseExpiresMs() > timeMs) {
                    return rejected(Reason.CURSOR_LEASED, log, 0);
                }
            }
        }
        return change(name, id, log -> {
            if (offset == -1) {
                log.cursors.remove(cursor);
            } else {
                log.cursors.put(cursor, CursorState.at(offset));
            }
        });
    }

    private Result create(long timestampMs, String name, LogSettings settings) {
        for (Log log : logs) {
            if (log.name.equals(name)) {
                return new Result.Rejected(new Rejection(Reason.LOG_EXISTS, "", log.start, log.end, 0));
            }
        }
        timeMs = Math.max(timeMs, timestampMs);
        Log log = new Log(++lastId, name, timeMs);
        log.settings = settings;
        logs.add(log);
        return new Result.Done(log.info());
    }

    private interface Change {
        void to(Log log);
    }

    private Result change(String name, long id, Change change) {
        if (name.contains("..")) {
            return new Result.Rejected(new Rejection(Reason.INVALID_NAME, "", 0, 0, 0));
        }
        for (Log log : logs) {
            if (log.name.equals(name) && (id == 0 || id == log.id)) {
                change.to(log);
                return new Result.Done(log.info());
            }
        }
        return new Result.Rejected(new Rejection(Reason.LOG_NOT_FOUND, "", 0, 0, 0));
    }

    private Result trim(String name, long id, long before) {
        for (Log log : logs) {
            boolean meant = log.name.equals(name) && (id == 0 || id == log.id);
            if (meant && (before < 0 || before > log.end)) {
                return new Result.Rejected(new Rejection(Reason.OFFSET_BEYOND_END, "", log.start, log.end, 0));
            }
        }
        return change(name, id, log -> log.start = Math.max(log.start, before));
    }

    private AppendOutcome append(long lsn, int slot, AppendItem item) {
        Log log = byId(item.logId());
        if (log == null) {
            return new NotAppended(new Rejection(Reason.LOG_NOT_FOUND, "", 0, 0, 0));
        }
        Writer writer = log.writers.get(item.producerId());
        if (item.producerId() != 0) {
            if (writer != null && Integer.compareUnsigned(item.producerEpoch(), writer.epoch) < 0) {
                return new NotAppended(
                        new Rejection(Reason.FENCED, "", log.start, log.end, Integer.toUnsignedLong(writer.epoch)));
            }
            if (writer == null && !log.sealed && log.mayHaveForgotten(item.producerEpoch(), item.beganAt())) {
                return new NotAppended(new Rejection(Reason.OUT_OF_SEQUENCE, "", log.start, log.end, 0));
            }
            long expected = 0;
            if (writer != null && item.producerEpoch() == writer.epoch) {
                expected = writer.next();
                for (int i = Math.max(0, writer.sequences.size() - WINDOW); i < writer.sequences.size(); i++) {
                    BatchLocation batch = writer.batches.get(i);
                    if (writer.sequences.get(i) == item.sequence() && batch.count() == item.count()) {
                        return new Appended(batch.baseOffset(), batch.endOffset(), batch.timestampMs(), true);
                    }
                }
            }
            if (item.sequence() != expected && !log.sealed) {
                return new NotAppended(new Rejection(Reason.OUT_OF_SEQUENCE, "", log.start, log.end, expected));
            }
        }
        if (log.sealed) {
            return new NotAppended(new Rejection(Reason.LOG_SEALED, "", log.start, log.end, 0));
        }
        if (item.writerEpoch() < log.writerEpoch) {
            return new NotAppended(new Rejection(Reason.FENCED, "", log.start, log.end, log.writerEpoch));
        }
        if (item.expectedOffset() >= 0 && item.expectedOffset() != log.end) {
            return new NotAppended(new Rejection(Reason.OFFSET_MISMATCH, "", log.start, log.end, log.end));
        }
        log.writerEpoch = item.writerEpoch();
        BatchLocation batch = new BatchLocation(
                lsn, slot, log.end, item.count(), timeMs, item.bytes().remaining());
        log.batches.add(batch);
        log.end = batch.endOffset();
        log.lastAppendMs = timeMs;
        if (item.producerId() != 0) {
            if (writer == null || Integer.compareUnsigned(item.producerEpoch(), writer.epoch) > 0) {
                writer = Writer.after(log.writer(item.producerId(), item.producerEpoch()), item.producerEpoch());
                log.writers.put(item.producerId(), writer);
            }
            writer.appended += writer.opened ? item.count() : 0;
            writer.sequences.add(item.sequence());
            writer.batches.add(batch);
            writer.recordsByEpoch.merge(writer.epoch, (long) item.count(), Long::sum);
        }
        return new Appended(batch.baseOffset(), batch.endOffset(), timeMs, false);
    }

    private @Nullable Log byId(long id) {
        return logs.stream().filter(log -> log.id == id).findFirst().orElse(null);
    }

    List<BatchLocation> locate(long id, long offset, int limit) {
        Log log = byId(id);
        return log == null ? List.of() : log.from(offset).stream().limit(limit).toList();
    }

    List<LogInfo> list(String prefix, String after, int limit) {
        return logs.stream()
                .filter(log -> log.name.startsWith(prefix) && log.name.compareTo(after) > 0)
                .sorted(Comparator.comparing((Log log) -> log.name))
                .limit(limit)
                .map(Log::info)
                .toList();
    }

    @Nullable
    LogDetails details(String name) {
        return logs.stream()
                .filter(log -> log.name.equals(name))
                .map(Log::details)
                .findFirst()
                .orElse(null);
    }

    long offsetAt(long id, long timestampMs) {
        Log log = Objects.requireNonNull(byId(id));
        return log.from(log.start).stream()
                .filter(batch -> batch.timestampMs() >= timestampMs)
                .mapToLong(batch -> Math.max(log.start, batch.baseOffset()))
                .findFirst()
                .orElse(log.end);
    }

    /** By looking at each batch: from the oldest on they go while the log is too long, too large or too old. */
    List<Command> due(long nowMs) {
        return due(nowMs, true);
    }

    private List<Command> due(long nowMs, boolean byAgeAndBytes) {
        List<Command> due = new ArrayList<>();
        for (Log log : logs) {
            long start = log.start;
            if (log.settings.maxRecords() > 0) {
                long kept = log.end;
                for (long left = log.settings.maxRecords(); left > 0 && kept > 0; ) {
                    kept--;
                    left -= version >= 3 && !log.policy.compactByKey() && log.removed.get((int) kept) ? 0 : 1;
                }
                start = Math.max(start, kept);
            }
            List<BatchLocation> batches = log.from(log.start);
            for (int i = 0; i < batches.size(); i++) {
                long bytes = batches.subList(i, batches.size()).stream()
                        .mapToLong(BatchLocation::bytes)
                        .sum();
                boolean tooLarge = log.settings.maxBytes() > 0
                        && bytes > log.settings.maxBytes()
                        && (version >= 3
                                ? i < batches.size() - 1
                                : batches.get(i).endOffset() < log.end);
                boolean tooOld =
                        log.settings.maxAgeMs() > 0 && batches.get(i).timestampMs() < nowMs - log.settings.maxAgeMs();
                if (byAgeAndBytes && (tooLarge || tooOld)) {
                    start = Math.max(start, batches.get(i).endOffset());
                }
            }
            while (start > log.start && log.removed.get((int) start - 1)) {
                start--;
            }
            if (start > log.start) {
                due.add(new Command.Trim(log.name, log.id, start));
            }
            long idle = log.settings.idleSealMs();
            if (!log.sealed && idle > 0 && nowMs >= Math.max(log.createdMs, log.lastAppendMs) + idle) {
                due.add(new Command.Seal(log.name, log.id));
            }
        }
        return due;
    }

    long timeMs() {
        return timeMs;
    }

    long neededLsn() {
        return logs.stream()
                .flatMap(log -> log.from(log.start).stream())
                .mapToLong(BatchLocation::lsn)
                .min()
                .orElse(LogStateMachine.NEEDS_NONE);
    }

    long lastId() {
        return lastId;
    }

    long longest() {
        return logs.stream().mapToLong(log -> log.end).max().orElse(0);
    }

    long endOffset(String name) {
        return logs.stream()
                .filter(log -> log.name.equals(name))
                .mapToLong(log -> log.end)
                .findFirst()
                .orElse(0);
    }

    /** 0 when there is no log of that name. */
    long id(String name) {
        return logs.stream()
                .filter(log -> log.name.equals(name))
                .mapToLong(log -> log.id)
                .findFirst()
                .orElse(0);
    }

    int epoch(long logId, long producerId) {
        Log log = byId(logId);
        Writer writer = log == null ? null : log.writers.get(producerId);
        return writer == null ? 0 : writer.epoch;
    }

    long nextSequence(long logId, long producerId) {
        Log log = byId(logId);
        Writer writer = log == null ? null : log.writers.get(producerId);
        return writer == null ? 0 : writer.next();
    }
}
