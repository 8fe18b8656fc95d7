package io.walnut.wal.logs.command;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.RecordTimes;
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
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Encodes commands, in the format that {@code docs/internals/format-logs.md} describes. */
final class CommandCodec {
    private static final int SETTINGS_BYTES = 4 * 8;
    static final int MOVE_BYTES = 4 * 8 + 2;

    // The flags of an item, above those of its record times.
    static final int TRANSACTIONAL = 4;
    static final int CONDITIONAL = 8;
    static final int KEYS = 16;

    /** What precedes each item of a command. */
    enum ItemPrefix {
        NONE,
        CONDITION,
        FLAGS
    }

    private CommandCodec() {}

    static ByteBuffer encode(Command command) {
        return switch (command) {
            case Create create
            when create.settings().equals(LogSettings.KEEP_ALL) ->
                named(1, 8, create.name(), target -> target.putLong(create.timestampMs()));
            case Create create ->
                named(6, 8 + SETTINGS_BYTES, create.name(), target -> {
                    target.putLong(create.timestampMs());
                    put(target, create.settings());
                });
            case Seal seal -> named(2, 8, seal.name(), target -> target.putLong(seal.logId()));
            case Trim trim
            when !trim.isPlain() ->
                new FieldWriter(74)
                        .i64(trim.logId())
                        .i64(trim.beforeOffset())
                        .text(trim.name())
                        .i64(trim.searchedLsn())
                        .i64(trim.newestMs())
                        .finish();
            case Trim trim ->
                named(
                        3,
                        8 + 8,
                        trim.name(),
                        target -> target.putLong(trim.logId()).putLong(trim.beforeOffset()));
            case Delete delete -> named(4, 8, delete.name(), target -> target.putLong(delete.logId()));
            case Alter alter ->
                named(8, 8 + SETTINGS_BYTES, alter.name(), target -> {
                    target.putLong(alter.logId());
                    put(target, alter.settings());
                });
            case Fence fence ->
                named(
                        9,
                        8 + 8,
                        fence.name(),
                        target -> target.putLong(fence.logId()).putLong(fence.epoch()));
            case CommitCursor commit -> {
                byte[] name = Bytes.text(commit.name());
                byte[] cursor = Bytes.text(commit.cursor());
                ByteBuffer target = allocate(10, 8 + 8 + 2 + name.length + 2 + cursor.length)
                        .putLong(commit.logId())
                        .putLong(commit.offset());
                Bytes.putString(target, name);
                Bytes.putString(target, cursor);
                yield target.flip();
            }
            case Command.CreateSeries create ->
                new FieldWriter(22)
                        .i64(create.timestampMs())
                        .text(create.name())
                        .i32(create.count())
                        .changes(create.settings())
                        .text(create.attributes())
                        .finish();
            case Command.GrowSeries(long timestampMs, LogSeries series, int newCount) ->
                new FieldWriter(23)
                        .i64(timestampMs)
                        .series(series)
                        .i32(newCount)
                        .finish();
            case Command.ConfigureSeries configure -> {
                String attributes = configure.attributes();
                FieldWriter fields = new FieldWriter(configure.timestampMs() == 0 ? 24 : 73)
                        .series(configure.series())
                        .changes(configure.changes())
                        .flag(attributes != null);
                fields = attributes == null ? fields : fields.text(attributes);
                yield (configure.timestampMs() == 0 ? fields : fields.i64(configure.timestampMs())).finish();
            }
            case Command.DeleteSeries(LogSeries series) ->
                new FieldWriter(25).series(series).finish();
            case Command.DeclareTopic(LogSeries series, boolean declared) ->
                new FieldWriter(54).series(series).flag(declared).finish();
            case Command.FenceTopic(LogSeries series, long epoch) ->
                new FieldWriter(55).series(series).i64(epoch).finish();
            case Command.ConfigureTopicQueue configure ->
                new FieldWriter(56)
                        .i64(configure.timestampMs())
                        .series(configure.series())
                        .text(configure.queue())
                        .i64(configure.settings().lockMs())
                        .i32(configure.settings().attemptsAndFlags())
                        .i64(configure.settings().backoffMs())
                        .i64(configure.settings().delayMs())
                        .text(configure.settings().deadLetterLog())
                        .ids(configure.startOffsets())
                        .finish();
            case Command.MoveTopicCursor move ->
                new FieldWriter(57)
                        .i64(move.timestampMs())
                        .series(move.series())
                        .text(move.cursor())
                        .ids(move.offsets())
                        .flag(move.resetsQueue())
                        .finish();
            case Command.Redeliver(long timestampMs, String group, var offsets, CursorMove move) -> {
                FieldWriter fields =
                        new FieldWriter(71).i64(timestampMs).text(group).i32(offsets.size());
                offsets.forEach((logId, ranges) -> fields.i64(logId).ranges(ranges));
                yield fields.i64(move.logId())
                        .i64(move.expectedOffset())
                        .i64(move.offset())
                        .i64(move.leaseEpoch())
                        .text(move.cursor())
                        .finish();
            }
            case Command.TrimSeries(LogSeries series, List<Long> offsets, long searchedLsn) ->
                searched(
                        new FieldWriter(searchedLsn == 0 ? 59 : 75)
                                .series(series)
                                .ids(offsets),
                        searchedLsn);
            case Command.Supersede(long logId, OffsetRanges offsets, long trimmedId, long trimOffset) ->
                new FieldWriter(60)
                        .i64(logId)
                        .ranges(offsets)
                        .i64(trimmedId)
                        .i64(trimOffset)
                        .finish();
            case Command.SoftDelete(long timestampMs, LogSeries series, long expectedEnd, long searchedLsn) ->
                searched(
                        new FieldWriter(searchedLsn == 0 ? 61 : 77)
                                .i64(timestampMs)
                                .series(series)
                                .i64(expectedEnd),
                        searchedLsn);
            case Command.Undelete(
                    long id,
                    String name,
                    boolean keepsExpired,
                    boolean staysOpen,
                    long timestampMs,
                    boolean checksKeys) -> {
                FieldWriter fields = new FieldWriter(timestampMs == 0 ? 62 : 70)
                        .i64(id)
                        .text(name)
                        .flag(keepsExpired)
                        .flag(staysOpen);
                yield (timestampMs == 0 ? fields : fields.i64(timestampMs).flag(checksKeys)).finish();
            }
            case Command.Purge(long deletedUpToMs, List<Long> ids) ->
                new FieldWriter(63).i64(deletedUpToMs).ids(ids).finish();
            case Command.MarkBackup(BackupMark mark) ->
                new FieldWriter(64)
                        .i64(mark.location())
                        .i64(mark.index())
                        .i64(mark.fingerprint())
                        .i64(mark.keepUntilMs())
                        .finish();
            case Command.Import batches -> importOf(batches);
            case Command.ImportState(long logId, int position, ByteBuffer bytes) ->
                allocate(66, 8 + 4 + 4 + bytes.remaining())
                        .putLong(logId)
                        .putInt(position)
                        .putInt(bytes.remaining())
                        .put(bytes.duplicate())
                        .flip();
            case Command.ImportKeys(List<FirstAppend> keys) -> {
                ByteBuffer target =
                        allocate(67, 8 + FirstAppend.BYTES * keys.size()).putLong(keys.size());
                keys.forEach(first -> first.writeFields(first.id().writeTo(target)));
                yield target.flip();
            }
            case Command.FinishRestore(LogSeries series, String name, boolean single) ->
                new FieldWriter(68).series(series).text(name).flag(single).finish();
            case Command.InitTransactions init -> {
                ProducerEpoch expected = init.expected();
                FieldWriter fields = new FieldWriter(28)
                        .i64(init.timestampMs())
                        .text(init.id())
                        .i32(init.timeoutMs())
                        .i64(init.newProducerId())
                        .flag(expected != null);
                yield (expected == null ? fields : fields.producer(expected)).finish();
            }
            case Command.JoinTransaction join ->
                new FieldWriter(29)
                        .i64(join.timestampMs())
                        .text(join.id())
                        .producer(join.producer())
                        .ids(join.logIds())
                        .finish();
            case Command.PinTransaction pin ->
                new FieldWriter(53)
                        .i64(0)
                        .text(pin.id())
                        .producer(pin.producer())
                        .finish();
            case Command.EndTransaction end -> {
                FieldWriter fields = new FieldWriter(end.endsEpoch() ? 49 : 30)
                        .i64(end.timestampMs())
                        .text(end.id())
                        .producer(end.producer())
                        .flag(end.commit());
                yield (end.endsEpoch() ? fields.i64(end.newProducerId()) : fields).finish();
            }
            case Command.ChangeAccess access -> {
                FieldWriter fields = new FieldWriter(50).i64(access.changes().size());
                access.changes().forEach((key, value) -> fields.text(key).text(value));
                yield fields.finish();
            }
            case Command.ExpireTransactions(long timestampMs, long idleMs, List<Long> producerIds) ->
                new FieldWriter(31)
                        .i64(timestampMs)
                        .i64(idleMs)
                        .ids(producerIds)
                        .finish();
            case Command.Archive(Pack pack, List<Extent> extents) ->
                new FieldWriter(32)
                        .pack(pack.id())
                        .text(pack.history())
                        .i32(pack.bytes())
                        .i32(pack.crc32c())
                        .extents(extents)
                        .finish();
            case Command.SweepPacks(long timestampMs, long delayMs, PackId barred) ->
                new FieldWriter(33).i64(timestampMs).i64(delayMs).pack(barred).finish();
            case Command.SkipOffsets skip ->
                new FieldWriter(40)
                        .i64(skip.logId())
                        .i64(skip.fromOffset())
                        .i64(skip.toOffset())
                        .i64(skip.expectedEpoch())
                        .i64(skip.newEpoch())
                        .finish();
            case Command.ChangePages(List<PageChange> changes) -> pages(changes);
            case Command.ForgetDeletedLogs _ -> new FieldWriter(39).i64(0).finish();
            case Command.AdoptPacks(String history) ->
                new FieldWriter(34).i64(0).text(history).finish();
            case Append append -> append(append, Integer.MAX_VALUE).getFirst();
            case Configure configure -> configure(configure);
            case Expire(long timestampMs, List<Long> logIds) -> {
                ByteBuffer target = allocate(16, 8 + 4 + 8 * logIds.size())
                        .putLong(timestampMs)
                        .putInt(logIds.size());
                logIds.forEach(target::putLong);
                yield target.flip();
            }
            case Command.Retain retain -> retain(retain);
            case Command.ForgetProducers(long timestampMs, long idleMs, List<Long> logIds) -> {
                ByteBuffer target = allocate(21, 8 + 8 + 4 + 8 * logIds.size())
                        .putLong(timestampMs)
                        .putLong(idleMs)
                        .putInt(logIds.size());
                logIds.forEach(target::putLong);
                yield target.flip();
            }
            case Compact compact -> compact(compact);
            case Command.UseQueues use -> QueueCodec.encode(use);
            case Upgrade(long version) -> allocate(11, 8).putLong(version).flip();
            case Rewind(long timestampMs) ->
                allocate(19, 8).putLong(timestampMs).flip();
            case AtomicAppend atomic -> atomicAppend(atomic);
            case ResolveProducer(long logId, long producerId, int epoch, long beganAt) ->
                allocate(18, 8 + 8 + 4 + 8)
                        .putLong(logId)
                        .putLong(producerId)
                        .putInt(epoch)
                        .putLong(beganAt)
                        .flip();
            case OpenProducer(long logId, long producerId, int epoch, boolean remove) ->
                allocate(14, 8 + 8 + 4 + 1)
                        .putLong(logId)
                        .putLong(producerId)
                        .putInt(epoch)
                        .put((byte) (remove ? 1 : 0))
                        .flip();
            case Lease lease -> {
                byte[] cursor = Bytes.text(lease.cursor());
                byte[] owner = Bytes.text(lease.owner());
                ByteBuffer target = allocate(lease.wholeTopic() ? 72 : 13, 4 * 8 + 2 + cursor.length + 2 + owner.length)
                        .putLong(lease.timestampMs())
                        .putLong(lease.logId())
                        .putLong(lease.durationMs())
                        .putLong(lease.epoch());
                Bytes.putString(target, cursor);
                Bytes.putString(target, owner);
                yield target.flip();
            }
        };
    }

    private interface Fields {
        void putTo(ByteBuffer target);
    }

    private static ByteBuffer named(int kind, int bytes, String name, Fields fields) {
        byte[] text = Bytes.text(name);
        ByteBuffer target = allocate(kind, bytes + 2 + text.length);
        fields.putTo(target);
        Bytes.putString(target, text);
        return target.flip();
    }

    private static ByteBuffer configure(Configure configure) {
        return new FieldWriter(15)
                .i64(configure.timestampMs())
                .i64(configure.logId())
                .flag(configure.create())
                .changes(configure.changes())
                .text(configure.name())
                .finish();
    }

    private static ByteBuffer retain(Command.Retain retain) {
        boolean exact = retain.hasExactOffsets() || retain.searchedLsn() != 0;
        FieldWriter fields = new FieldWriter(retain.searchedLsn() != 0 ? 76 : exact ? 58 : 20)
                .i64(retain.timestampMs())
                .i32(retain.logs().size());
        for (Command.Retain.Due due : retain.logs()) {
            fields.i64(due.logId()).i64(due.beforeOffset()).i64(due.cutoffMs()).i64(due.maxBytes());
            if (exact) {
                fields.i64(due.exactOffset());
            }
        }
        return searched(fields, retain.searchedLsn());
    }

    private static ByteBuffer searched(FieldWriter fields, long searchedLsn) {
        return (searchedLsn == 0 ? fields : fields.i64(searchedLsn)).finish();
    }

    private static ByteBuffer importOf(Command.Import batches) {
        List<AppendItem> items = batches.items();
        ByteBuffer target = allocate(65, Math.addExact(8 + 4 + 4 + 8 * items.size(), size(items, ItemPrefix.FLAGS)))
                .putLong(batches.timestampMs())
                .putInt(items.size());
        for (AppendItem item : items) {
            putFields(target, item, ItemPrefix.FLAGS);
            target.put(item.bytes().duplicate());
        }
        target.putInt(items.size());
        batches.appendedMs().forEach(target::putLong);
        return target.flip();
    }

    private static ByteBuffer pages(List<PageChange> changes) {
        ByteBuffer target = allocate(
                        48, 8 + changes.stream().mapToInt(PageChange::sizeBytes).sum())
                .putLong(changes.size());
        for (PageChange change : changes) {
            switch (change) {
                case PageChange.Write(long fingerprint, PagedExtents extents, ByteBuffer page) ->
                    target.put((byte) 0)
                            .put(extents.encode())
                            .putLong(fingerprint)
                            .putInt(page.remaining())
                            .put(page.duplicate());
                case PageChange.Split(PagedExtents whole, List<ArchivedRange> parts) -> {
                    target.put((byte) 1).put(whole.encode()).putInt(parts.size());
                    parts.forEach(part -> target.put(part.encodeWithKind()));
                }
            }
        }
        return target.flip();
    }

    private static ByteBuffer compact(Compact compact) {
        Compaction compaction = compact.compaction();
        OffsetRanges removed = compaction.removed();
        List<DeleteHolds.Hold> holds = compaction.holds().list();
        int bytes = 8 + 8 + 4 + 16 * removed.size() + 3 * 8;
        boolean forgets = compact.forgottenEnd() > 0;
        boolean extended = forgets || !holds.isEmpty() || compact.lagMs() != Compact.ANY_LAG;
        int extendedBytes = bytes + 1 + 3 * 8 * holds.size() + 8;
        ByteBuffer target = (forgets
                        ? allocate(69, extendedBytes + 8)
                        : extended ? allocate(47, extendedBytes) : allocate(17, bytes))
                .putLong(compact.logId())
                .putLong(compact.keepDeletesMs())
                .putInt(removed.size());
        for (int i = 0; i < removed.size(); i++) {
            target.putLong(removed.from(i)).putLong(removed.to(i));
        }
        target.putLong(compaction.cleanOffset())
                .putLong(compaction.timestampMs())
                .putLong(compaction.expiresMs());
        if (extended) {
            target.put((byte) holds.size());
            holds.forEach(hold ->
                    target.putLong(hold.fromOffset()).putLong(hold.toOffset()).putLong(hold.untilMs()));
            target.putLong(compact.lagMs());
        }
        if (forgets) {
            target.putLong(compact.forgottenEnd());
        }
        return target.flip();
    }

    /** Returns the command in parts. A batch that is longer than {@code copiedBytes} is not copied, but is a part of its own. */
    static List<ByteBuffer> append(Append append, int copiedBytes) {
        boolean conditions = append.allOrNone();
        for (AppendItem item : append.items()) {
            conditions |= item.hasConditions();
        }
        ItemPrefix prefix = AppendItem.needFlags(append.items())
                ? ItemPrefix.FLAGS
                : conditions ? ItemPrefix.CONDITION : ItemPrefix.NONE;
        int kind = switch (prefix) {
            case NONE -> 5;
            case CONDITION -> 7;
            case FLAGS -> 26;
        };
        int bytes = Math.addExact(8 + (prefix == ItemPrefix.NONE ? 0 : 1) + 4, size(append.items(), prefix));
        for (AppendItem item : append.items()) {
            bytes -= item.bytes().remaining() > copiedBytes ? item.bytes().remaining() : 0;
        }
        ByteBuffer target = allocate(kind, bytes).putLong(append.timestampMs());
        if (prefix != ItemPrefix.NONE) {
            target.put((byte) (append.allOrNone() ? 1 : 0));
        }
        target.putInt(append.items().size());
        List<ByteBuffer> parts = new ArrayList<>();
        int from = 0;
        for (AppendItem item : append.items()) {
            putFields(target, item, prefix);
            if (item.bytes().remaining() > copiedBytes) {
                parts.add(target.slice(from, target.position() - from));
                parts.add(item.bytes().slice());
                from = target.position();
            } else {
                target.put(item.bytes().duplicate());
            }
        }
        parts.add(target.slice(from, target.position() - from).order(ByteOrder.LITTLE_ENDIAN));
        return parts;
    }

    private static ByteBuffer atomicAppend(AtomicAppend atomic) {
        boolean settles = !atomic.settlements().isEmpty();
        ItemPrefix prefix = settles || AppendItem.needFlags(atomic.items()) ? ItemPrefix.FLAGS : ItemPrefix.CONDITION;
        int bytes = Math.addExact(8 + 4 + 4, size(atomic.items(), prefix));
        for (Settlement settlement : atomic.settlements()) {
            bytes += settlement.sizeBytes();
        }
        for (CursorMove move : atomic.moves()) {
            bytes += MOVE_BYTES + Bytes.text(move.cursor()).length;
        }
        ByteBuffer target = allocate(settles ? 52 : prefix == ItemPrefix.FLAGS ? 27 : 12, bytes)
                .putLong(atomic.timestampMs())
                .putInt(atomic.items().size());
        for (AppendItem item : atomic.items()) {
            putFields(target, item, prefix);
            target.put(item.bytes().duplicate());
        }
        if (settles) {
            QueueCodec.put(target, atomic.settlements());
            return target.flip();
        }
        target.putInt(atomic.moves().size());
        for (CursorMove move : atomic.moves()) {
            target.putLong(move.logId())
                    .putLong(move.expectedOffset())
                    .putLong(move.offset())
                    .putLong(move.leaseEpoch());
            Bytes.putString(target, Bytes.text(move.cursor()));
        }
        return target.flip();
    }

    private static int size(List<AppendItem> items, ItemPrefix prefix) {
        long bytes = 0;
        for (AppendItem item : items) {
            bytes += (long) Command.ITEM_OVERHEAD_BYTES + item.bytes().remaining();
            if (prefix == ItemPrefix.FLAGS) {
                bytes += item.recordTimes().storesHighest() ? Command.FLAGS_BYTES : 1;
                bytes += item.keys().sizeBytes();
            }
            if (prefix == ItemPrefix.CONDITION || item.hasConditions()) {
                bytes += Command.CONDITION_BYTES;
            }
        }
        return Math.toIntExact(bytes);
    }

    /** Writes what precedes the bytes of a batch. */
    private static void putFields(ByteBuffer target, AppendItem item, ItemPrefix prefix) {
        if (prefix == ItemPrefix.FLAGS) {
            RecordTimes times = item.recordTimes();
            target.put((byte) (times.flags()
                    | (item.transactional() ? TRANSACTIONAL : 0)
                    | (item.hasConditions() ? CONDITIONAL : 0)
                    | (item.keys().isEmpty() ? 0 : KEYS)));
            if (times.storesHighest()) {
                target.putLong(times.highestMs());
            }
            if (!item.keys().isEmpty()) {
                item.keys().writeTo(target);
            }
        }
        if (prefix == ItemPrefix.CONDITION || item.hasConditions()) {
            target.putLong(item.expectedOffset()).putLong(item.writerEpoch());
        }
        target.putLong(item.logId())
                .putLong(item.producerId())
                .putInt(item.producerEpoch())
                .putLong(item.sequence())
                .putInt(item.count())
                .putInt(item.crc32c())
                .putInt(item.bytes().remaining());
    }

    static ByteBuffer allocate(int kind, int bytes) {
        return ByteBuffer.allocate(Math.addExact(2, bytes))
                .order(ByteOrder.LITTLE_ENDIAN)
                .put((byte) Command.VERSION)
                .put((byte) kind);
    }

    private static void put(ByteBuffer target, LogSettings settings) {
        target.putLong(settings.maxAgeMs())
                .putLong(settings.maxRecords())
                .putLong(settings.maxBytes())
                .putLong(settings.idleSealMs());
    }

    /** Writes a small command into a buffer that grows. */
    private static final class FieldWriter {
        private ByteBuffer target;

        FieldWriter(int kind) {
            target = allocate(kind, 64);
        }

        private ByteBuffer room(int bytes) {
            if (target.remaining() < bytes) {
                target = ByteBuffer.allocate(2 * target.capacity() + bytes)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .put(target.flip());
            }
            return target;
        }

        FieldWriter flag(boolean value) {
            room(1).put((byte) (value ? 1 : 0));
            return this;
        }

        FieldWriter i32(int value) {
            room(4).putInt(value);
            return this;
        }

        FieldWriter i64(long value) {
            room(8).putLong(value);
            return this;
        }

        FieldWriter text(String value) {
            byte[] text = Bytes.text(value);
            Bytes.putString(room(2 + text.length), text);
            return this;
        }

        FieldWriter producer(ProducerEpoch producer) {
            return i64(producer.producerId()).i32(producer.epoch());
        }

        FieldWriter pack(PackId id) {
            return i64(id.term()).i64(id.number());
        }

        FieldWriter extents(List<Extent> extents) {
            room(4 + Extent.BYTES * extents.size()).putInt(extents.size());
            extents.forEach(extent -> target.put(extent.encode()));
            return this;
        }

        FieldWriter ids(List<Long> ids) {
            room(4 + 8 * ids.size()).putInt(ids.size());
            ids.forEach(target::putLong);
            return this;
        }

        FieldWriter ranges(OffsetRanges ranges) {
            room(4 + 16 * ranges.size()).putInt(ranges.size());
            for (int i = 0; i < ranges.size(); i++) {
                target.putLong(ranges.from(i)).putLong(ranges.to(i));
            }
            return this;
        }

        FieldWriter series(LogSeries series) {
            return i64(series.firstLogId()).i32(series.count()).text(series.name());
        }

        FieldWriter changes(Map<Setting, Long> changes) {
            room(1).put((byte) changes.size());
            new TreeMap<>(changes)
                    .forEach((setting, value) ->
                            room(1 + 8).put((byte) setting.number).putLong(value));
            return this;
        }

        ByteBuffer finish() {
            return ByteBuffer.wrap(Arrays.copyOf(target.array(), target.position()))
                    .order(ByteOrder.LITTLE_ENDIAN);
        }
    }
}
