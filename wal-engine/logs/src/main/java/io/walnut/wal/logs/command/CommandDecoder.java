package io.walnut.wal.logs.command;

import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NewerCommandException;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.command.Command.Alter;
import io.walnut.wal.logs.command.Command.Append;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.Command.AtomicAppend;
import io.walnut.wal.logs.command.Command.CommitCursor;
import io.walnut.wal.logs.command.Command.Compact;
import io.walnut.wal.logs.command.Command.Configure;
import io.walnut.wal.logs.command.Command.Create;
import io.walnut.wal.logs.command.Command.CursorMove;
import io.walnut.wal.logs.command.Command.Delete;
import io.walnut.wal.logs.command.Command.Expire;
import io.walnut.wal.logs.command.Command.Fence;
import io.walnut.wal.logs.command.Command.Lease;
import io.walnut.wal.logs.command.Command.OpenProducer;
import io.walnut.wal.logs.command.Command.ResolveProducer;
import io.walnut.wal.logs.command.Command.Rewind;
import io.walnut.wal.logs.command.Command.Seal;
import io.walnut.wal.logs.command.Command.Trim;
import io.walnut.wal.logs.command.Command.Upgrade;
import io.walnut.wal.logs.command.CommandCodec.ItemPrefix;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** Decodes and checks what {@link CommandCodec} has encoded. */
final class CommandDecoder {
    private CommandDecoder() {}

    static Command decode(ByteBuffer source) throws MalformedException {
        try {
            return Bytes.decode("command", source, CommandDecoder::decode);
        } catch (IllegalArgumentException e) { // a value has refused its fields
            throw new MalformedException("command: " + e.getMessage());
        }
    }

    private static Command decode(Bytes bytes) throws MalformedException {
        int version = bytes.u8();
        int kind = bytes.u8();
        if (version != Command.VERSION) {
            throw new NewerCommandException(
                    "command: version " + version + ", this program supports " + Command.VERSION);
        }
        long first = bytes.i64(); // a timestamp or the id of a log
        return switch (kind) {
            case 1 -> new Create(first, bytes.string());
            case 2 -> new Seal(bytes.string(), first);
            case 3 -> {
                long beforeOffset = bytes.i64();
                yield new Trim(bytes.string(), first, beforeOffset);
            }
            case 4 -> new Delete(bytes.string(), first);
            case 5 -> new Append(first, items(bytes, ItemPrefix.NONE, 1), false);
            case 6 -> {
                LogSettings settings = settings(bytes);
                yield new Create(first, bytes.string(), settings);
            }
            case 7 -> {
                boolean allOrNone = flag(bytes);
                yield new Append(first, items(bytes, ItemPrefix.CONDITION, 1), allOrNone);
            }
            case 8 -> {
                LogSettings settings = settings(bytes);
                yield new Alter(bytes.string(), first, settings);
            }
            case 9 -> {
                long epoch = bytes.i64();
                if (epoch < 1) {
                    throw new MalformedException("fence command: writer epoch " + epoch + ", expected 1 or more");
                }
                yield new Fence(bytes.string(), first, epoch);
            }
            case 10 -> {
                long offset = bytes.i64();
                String name = bytes.string();
                yield new CommitCursor(name, first, bytes.string(), offset);
            }
            case 11 -> new Upgrade(first);
            case 12 -> new AtomicAppend(first, items(bytes, ItemPrefix.CONDITION, 0), moves(bytes));
            case 13, 72 -> {
                long logId = bytes.i64();
                long durationMs = bytes.i64();
                long epoch = bytes.i64();
                if (durationMs < 0 || epoch < Command.NO_EPOCH) {
                    throw new MalformedException("lease command: duration " + durationMs + " ms, epoch " + epoch);
                }
                yield new Lease(first, logId, bytes.string(), bytes.string(), durationMs, epoch, kind == 72);
            }
            case 14 -> new OpenProducer(first, producerId(bytes), bytes.i32(), flag(bytes));
            case 15 -> {
                long logId = bytes.i64();
                boolean create = flag(bytes);
                Map<Setting, Long> changes = changes(bytes);
                yield new Configure(first, bytes.string(), logId, create, changes);
            }
            case 16 -> new Expire(first, ids(bytes));
            case 17 ->
                new Compact(first, bytes.i64(), new Compaction(ranges(bytes), bytes.i64(), bytes.i64(), bytes.i64()));
            case 47 -> {
                long keepDeletesMs = bytes.i64();
                var compaction = new Compaction(ranges(bytes), bytes.i64(), bytes.i64(), bytes.i64(), holds(bytes));
                long lagMs = bytes.i64();
                if (lagMs == Compact.ANY_LAG && compaction.holds().isEmpty()) {
                    throw new MalformedException(
                            "compact command: kind 47 with neither holds nor a lag, expected kind 17");
                }
                yield new Compact(first, keepDeletesMs, lagMs, compaction);
            }
            case 18 -> new ResolveProducer(first, producerId(bytes), bytes.i32(), bytes.i64());
            case 19 -> {
                if (first < 0) {
                    throw new MalformedException("rewind command: timestamp " + first + ", expected 0 or more");
                }
                yield new Rewind(first);
            }
            case 20, 58 -> retain(first, bytes, kind == 58);
            case 21 -> {
                long idleMs = bytes.i64();
                if (first < 0 || idleMs < 0) {
                    throw new MalformedException(
                            "forget command: timestamp " + first + ", idle time " + idleMs + " ms, expected 0 or more");
                }
                yield new Command.ForgetProducers(first, idleMs, ids(bytes));
            }
            case 22 ->
                new Command.CreateSeries(
                        first, bytes.string(), seriesCount(bytes, 1), changes(bytes), attributes(bytes));
            case 23 -> {
                LogSeries series = series(bytes.i64(), bytes, 1);
                yield new Command.GrowSeries(first, series, seriesCount(bytes, series.count() + 1L));
            }
            case 24, 73 ->
                new Command.ConfigureSeries(
                        series(first, bytes, 0),
                        changes(bytes),
                        flag(bytes) ? attributes(bytes) : null,
                        kind == 24 ? 0 : positive("the time", bytes.i64()));
            case 25 -> new Command.DeleteSeries(series(first, bytes, 0));
            case 26 -> {
                boolean allOrNone = flag(bytes);
                yield new Append(first, items(bytes, ItemPrefix.FLAGS, 1), allOrNone);
            }
            case 27 -> new AtomicAppend(first, items(bytes, ItemPrefix.FLAGS, 0), moves(bytes));
            case 28 ->
                new Command.InitTransactions(
                        first,
                        transactionalId(bytes),
                        within("the timeout", bytes.i32(), 1, Integer.MAX_VALUE),
                        positive("the new producer id", bytes.i64()),
                        flag(bytes) ? producer(bytes) : null);
            case 29 -> new Command.JoinTransaction(first, transactionalId(bytes), producer(bytes), ids(bytes));
            case 30 -> new Command.EndTransaction(first, transactionalId(bytes), producer(bytes), flag(bytes));
            case 31 -> {
                long idleMs = bytes.i64();
                if (idleMs < 0) {
                    throw new MalformedException("command: the idle time is " + idleMs + ", expected 0 or more");
                }
                yield new Command.ExpireTransactions(first, idleMs, ids(bytes));
            }
            case 32 -> {
                var pack = new Pack(new PackId(first, bytes.i64()), bytes.string(), bytes.i32(), bytes.i32());
                var extents = new ArrayList<Extent>();
                for (long left = Integer.toUnsignedLong(bytes.i32()); left > 0; left--) {
                    extents.add(Extent.decode(bytes.array(Extent.BYTES)));
                }
                yield new Command.Archive(pack, extents);
            }
            case 33 ->
                new Command.SweepPacks(
                        positive("the timestamp", first),
                        positive("the delay", bytes.i64()),
                        new PackId(bytes.i64(), bytes.i64()));
            case 34 -> new Command.AdoptPacks(bytes.string());
            case 39 -> new Command.ForgetDeletedLogs();
            case 40 -> new Command.SkipOffsets(first, bytes.i64(), bytes.i64(), bytes.i64(), bytes.i64());
            case 48 -> pages(first, bytes);
            case 49 ->
                new Command.EndTransaction(
                        first,
                        transactionalId(bytes),
                        producer(bytes),
                        flag(bytes),
                        positive("the new producer id", bytes.i64()));
            case 50 -> access(first, bytes);
            case 51 -> new Command.UseQueues(first, QueueCodec.requests(bytes));
            case 52 ->
                new AtomicAppend(first, items(bytes, ItemPrefix.FLAGS, 0), List.of(), QueueCodec.settlements(bytes));
            case 53 -> new Command.PinTransaction(transactionalId(bytes), producer(bytes));
            case 54 -> new Command.DeclareTopic(series(first, bytes, 1), flag(bytes));
            case 55 -> new Command.FenceTopic(series(first, bytes, 1), positive("the writer epoch", bytes.i64()));
            case 56 ->
                new Command.ConfigureTopicQueue(
                        first,
                        series(bytes.i64(), bytes, 1),
                        bytes.string(),
                        QueueSettings.decode(bytes.i64(), bytes.i32(), bytes.i64(), bytes.i64(), bytes.string()),
                        ids(bytes));
            case 57 ->
                new Command.MoveTopicCursor(
                        first, series(bytes.i64(), bytes, 1), bytes.string(), ids(bytes), flag(bytes));
            case 59 -> new Command.TrimSeries(series(first, bytes, 1), ids(bytes));
            case 60 -> new Command.Supersede(first, ranges(bytes), bytes.i64(), bytes.i64());
            case 61 -> new Command.SoftDelete(first, series(bytes.i64(), bytes, 0), bytes.i64());
            case 62 -> new Command.Undelete(first, bytes.string(), flag(bytes), flag(bytes));
            case 63 -> new Command.Purge(first, ids(bytes));
            case 64 -> new Command.MarkBackup(new BackupMark(first, bytes.i64(), bytes.i64(), bytes.i64()));
            case 65 -> new Command.Import(first, items(bytes, ItemPrefix.FLAGS, 1), ids(bytes));
            case 66 ->
                new Command.ImportState(first, within("the position", bytes.i32(), 0, Integer.MAX_VALUE), bytes.view());
            case 67 -> importedKeys(first, bytes);
            case 68 -> new Command.FinishRestore(series(first, bytes, 1), bytes.string(), flag(bytes));
            case 69 -> {
                long keepDeletesMs = bytes.i64();
                var compaction = new Compaction(ranges(bytes), bytes.i64(), bytes.i64(), bytes.i64(), holds(bytes));
                yield new Compact(
                        first, keepDeletesMs, bytes.i64(), compaction, positive("the forgotten end", bytes.i64()));
            }
            case 70 ->
                new Command.Undelete(
                        first,
                        bytes.string(),
                        flag(bytes),
                        flag(bytes),
                        positive("the time", bytes.i64()),
                        flag(bytes));
            case 71 -> new Command.Redeliver(first, bytes.string(), offsetsByLog(bytes), move(bytes));
            case 74 -> {
                long beforeOffset = bytes.i64();
                var trim = new Trim(bytes.string(), first, beforeOffset, bytes.i64(), bytes.i64());
                if (trim.isPlain()) {
                    throw new MalformedException("trim command: kind 74 without an LSN or a time, expected kind 3");
                }
                yield trim;
            }
            case 75 -> new Command.TrimSeries(series(first, bytes, 1), ids(bytes), searchedLsn(bytes));
            case 76 -> new Command.Retain(first, dueLogs(bytes, true), searchedLsn(bytes));
            case 77 -> new Command.SoftDelete(first, series(bytes.i64(), bytes, 0), bytes.i64(), searchedLsn(bytes));
            default -> throw new NewerCommandException("command: kind " + kind + " is unknown");
        };
    }

    private static long searchedLsn(Bytes bytes) throws MalformedException {
        return positive("the LSN of the search", bytes.i64());
    }

    private static List<Command.Retain.Due> dueLogs(Bytes bytes, boolean exact) throws MalformedException {
        var logs = new ArrayList<Command.Retain.Due>();
        for (long left = Integer.toUnsignedLong(bytes.i32()); left > 0; left--) {
            logs.add(new Command.Retain.Due(
                    bytes.i64(), bytes.i64(), bytes.i64(), bytes.i64(), exact ? bytes.i64() : Command.ANY_OFFSET));
        }
        return logs;
    }

    private static Command retain(long timestampMs, Bytes bytes, boolean exact) throws MalformedException {
        var retain = new Command.Retain(timestampMs, dueLogs(bytes, exact));
        if (exact && !retain.hasExactOffsets()) {
            throw new MalformedException("retain command: kind 58 without an exact offset, expected kind 20");
        }
        return retain;
    }

    private static Command importedKeys(long count, Bytes bytes) throws MalformedException {
        List<FirstAppend> keys = new ArrayList<>();
        for (long left = count; left != 0; left--) {
            FirstAppend first = FirstAppend.readFields(new KeyHash(bytes.i64(), bytes.i64()), bytes);
            if (first.timestampMs() < 0 || first.expiresMs() <= first.timestampMs()) {
                throw new MalformedException(
                        "command: an idempotency key of " + first.timestampMs() + " expires at " + first.expiresMs());
            }
            keys.add(first);
        }
        return new Command.ImportKeys(keys);
    }

    private static Command access(long count, Bytes bytes) throws MalformedException {
        SortedMap<String, String> changes = new TreeMap<>();
        for (long left = count; left != 0; left--) {
            String key = text("a key", bytes, 1, AccessTable.MAX_TEXT_BYTES);
            if (!changes.isEmpty() && key.compareTo(changes.lastKey()) <= 0) {
                throw new MalformedException("access command: the keys are not in ascending order");
            }
            changes.put(key, text("a value", bytes, 0, AccessTable.MAX_TEXT_BYTES));
        }
        return new Command.ChangeAccess(changes);
    }

    private static String transactionalId(Bytes bytes) throws MalformedException {
        return text("the transactional id", bytes, 1, TransactionInfo.MAX_ID_BYTES);
    }

    private static ProducerEpoch producer(Bytes bytes) {
        return new ProducerEpoch(bytes.i64(), bytes.i32());
    }

    private static long positive(String what, long value) throws MalformedException {
        if (value < 1) {
            throw new MalformedException("command: " + what + " is " + value + ", expected 1 or more");
        }
        return value;
    }

    private static LogSeries series(long firstLogId, Bytes bytes, int least) throws MalformedException {
        int count = within("the size of a series", bytes.i32(), least, Integer.MAX_VALUE);
        return new LogSeries(bytes.string(), firstLogId, count);
    }

    private static int seriesCount(Bytes bytes, long least) throws MalformedException {
        return within("the new size of a series", bytes.i32(), least, LogSeries.MAX_LOGS);
    }

    private static String attributes(Bytes bytes) throws MalformedException {
        return text("the attributes", bytes, 0, LogSeries.MAX_ATTRIBUTE_BYTES);
    }

    private static String text(String what, Bytes bytes, int leastBytes, int mostBytes) throws MalformedException {
        String text = bytes.string();
        int _ = within("the length of " + what, text.getBytes(StandardCharsets.UTF_8).length, leastBytes, mostBytes);
        return text;
    }

    static int within(String what, int value, long least, long most) throws MalformedException {
        if (value < least || value > most) {
            throw new MalformedException("command: " + what + " is " + value + ", expected " + least + " to " + most);
        }
        return value;
    }

    private static List<Long> ids(Bytes bytes) throws MalformedException {
        var ids = new ArrayList<Long>();
        for (long left = Integer.toUnsignedLong(bytes.i32()); left > 0; left--) {
            ids.add(bytes.i64());
        }
        return ids;
    }

    private static long producerId(Bytes bytes) throws MalformedException {
        long id = bytes.i64();
        if (id == 0) {
            throw new MalformedException("producer command: producer id 0");
        }
        return id;
    }

    private static Map<Setting, Long> changes(Bytes bytes) throws MalformedException {
        Map<Setting, Long> changes = new EnumMap<>(Setting.class);
        for (int left = bytes.u8(); left > 0; left--) {
            Setting setting = Setting.of(bytes.u8());
            long value = bytes.i64();
            if (value < 0 || changes.put(setting, value) != null) {
                throw new MalformedException("command: " + setting + " is negative or occurs twice");
            }
        }
        return changes;
    }

    private static DeleteHolds holds(Bytes bytes) throws MalformedException {
        int count = bytes.u8();
        if (count > DeleteHolds.MAX) {
            throw new MalformedException("compact command: " + count + " holds, expected at most " + DeleteHolds.MAX);
        }
        DeleteHolds holds = DeleteHolds.NONE;
        for (int i = 0; i < count; i++) {
            holds = holds.with(new DeleteHolds.Hold(bytes.i64(), bytes.i64(), bytes.i64()));
        }
        return holds;
    }

    static OffsetRanges ranges(Bytes bytes) throws MalformedException {
        var ranges = new OffsetRanges.Builder();
        try {
            for (long left = Integer.toUnsignedLong(bytes.i32()); left > 0; left--) {
                ranges.add(bytes.i64(), bytes.i64());
            }
        } catch (IllegalArgumentException e) {
            throw new MalformedException("command: " + e.getMessage());
        }
        return ranges.build();
    }

    static boolean flag(Bytes bytes) throws MalformedException {
        int flag = bytes.u8();
        if (flag > 1) {
            throw new MalformedException("command: a flag is " + flag + ", expected 0 or 1");
        }
        return flag == 1;
    }

    private static LogSettings settings(Bytes bytes) {
        return new LogSettings(bytes.i64(), bytes.i64(), bytes.i64(), bytes.i64());
    }

    private static List<CursorMove> moves(Bytes bytes) throws MalformedException {
        int count = bytes.i32();
        if (count < 0 || count > bytes.remaining() / CommandCodec.MOVE_BYTES) {
            throw new MalformedException("atomic append: " + count + " moves in " + bytes.remaining() + " bytes");
        }
        var moves = new ArrayList<CursorMove>(count);
        for (int i = 0; i < count; i++) {
            moves.add(move(bytes));
        }
        return moves;
    }

    private static CursorMove move(Bytes bytes) throws MalformedException {
        long logId = bytes.i64();
        long expected = bytes.i64();
        long offset = bytes.i64();
        long epoch = bytes.i64();
        var move = new CursorMove(logId, bytes.string(), expected, offset, epoch);
        if (expected < Command.ANY_OFFSET || offset < Command.NO_CURSOR || epoch < Command.NO_EPOCH) {
            throw new MalformedException("atomic append: " + move);
        }
        return move;
    }

    private static SortedMap<Long, OffsetRanges> offsetsByLog(Bytes bytes) throws MalformedException {
        var offsets = new TreeMap<Long, OffsetRanges>();
        for (long left = Integer.toUnsignedLong(bytes.i32()); left > 0; left--) {
            long logId = bytes.i64();
            if (!offsets.isEmpty() && logId <= offsets.lastKey()) {
                throw new MalformedException(
                        "command: log " + logId + " follows log " + offsets.lastKey() + ", expected ascending ids");
            }
            offsets.put(logId, ranges(bytes));
        }
        return offsets;
    }

    private static List<AppendItem> items(Bytes bytes, ItemPrefix prefix, int least) throws MalformedException {
        int count = bytes.i32();
        int overhead = Command.ITEM_OVERHEAD_BYTES + (prefix == ItemPrefix.CONDITION ? Command.CONDITION_BYTES : 0);
        if (count < least || count > bytes.remaining() / overhead) {
            throw new MalformedException("append command: " + count + " items in " + bytes.remaining() + " bytes");
        }
        var items = new ArrayList<AppendItem>(count);
        for (int i = 0; i < count; i++) {
            int flags = switch (prefix) {
                case NONE -> 0;
                case CONDITION -> CommandCodec.CONDITIONAL;
                case FLAGS -> within("the flags byte of an item", bytes.u8(), 0, 2L * CommandCodec.KEYS - 1);
            };
            RecordTimes times = RecordTimes.of(flags, (flags & RecordTimes.OWN) != 0 ? bytes.i64() : 0);
            KeyChecks keys = (flags & CommandCodec.KEYS) != 0 ? KeyChecks.read(bytes) : KeyChecks.NONE;
            boolean conditions = (flags & CommandCodec.CONDITIONAL) != 0;
            long expectedOffset = conditions ? bytes.i64() : Command.ANY_OFFSET;
            long writerEpoch = conditions ? bytes.i64() : Command.NO_EPOCH;
            var item = new AppendItem(
                    bytes.i64(),
                    bytes.i64(),
                    bytes.i32(),
                    bytes.i64(),
                    bytes.i32(),
                    bytes.i32(),
                    bytes.view(),
                    expectedOffset,
                    writerEpoch,
                    (flags & CommandCodec.TRANSACTIONAL) != 0,
                    times,
                    keys);
            if (item.count() < 1
                    || item.sequence() < 0
                    || (expectedOffset < Command.ANY_OFFSET && item.producerId() == 0)
                    || writerEpoch < Command.NO_EPOCH) {
                throw new MalformedException("append item: count " + item.count() + ", sequence " + item.sequence()
                        + ", expected offset " + expectedOffset + ", writer epoch " + writerEpoch);
            }
            items.add(item);
        }
        return items;
    }

    private static Command pages(long count, Bytes bytes) throws MalformedException {
        List<PageChange> changes = new ArrayList<>();
        for (long left = count; left != 0; left--) {
            boolean splits = flag(bytes);
            PagedExtents extents = PagedExtents.decode(bytes.array(Extent.BYTES));
            if (splits) {
                List<ArchivedRange> parts = new ArrayList<>();
                for (int more = bytes.i32(); more != 0; more--) {
                    parts.add(ArchivedRange.decodeWithKind(bytes.array(ArchivedRange.BYTES_WITH_KIND)));
                }
                changes.add(new PageChange.Split(extents, parts));
            } else {
                changes.add(new PageChange.Write(bytes.i64(), extents, bytes.view()));
            }
        }
        return new Command.ChangePages(changes);
    }
}
