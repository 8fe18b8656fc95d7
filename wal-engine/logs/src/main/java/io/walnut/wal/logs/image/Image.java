package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.Varint.putVarint;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.TransactionInfo.Status;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexFile;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.PackTable;
import io.walnut.wal.logs.state.PendingMarks;
import io.walnut.wal.logs.state.ProducerCodec;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.SortedMap;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Writes the state of all logs, in the format that {@code docs/internals/format-logs.md} describes. Equal states without index files have equal
 * bytes. The version of an image is that of its state plus one.
 */
public final class Image {
    static final byte[] MAGIC = "WLOGS".getBytes(StandardCharsets.US_ASCII);
    static final int VERSION = 7;
    static final int OLDEST_VERSION = 1;

    /** The version of the entries in a layer. If they change, the header must say which version each layer has. */
    static final int LAYER_VERSION = 4;

    static final int SEALED = 1;
    static final int EXTRAS = 2;
    static final int POLICY = 4;
    static final int FILED = 8;
    static final int ATTRIBUTES = 16;
    static final int TRANSACTIONS = 32;
    static final int ARCHIVE = 64;
    static final int FURTHER_FLAGS = 128;

    // The further flags.
    static final int HOLDS = 1;
    static final int END_WAS_HIDDEN = 2;
    static final int DELETED = 4;
    static final int PAGED = 8;
    static final int QUEUES = 16;
    static final int TOPIC = 32;
    static final int SUPERSEDED = 64;
    static final int SOFT_DELETED = 128;
    static final int KEY_SCOPES = 256;
    static final int IMPORTED_STATE = 512;
    static final int INDEX_KEYS = 1024;
    static final int PENDING_MARKS = 2048;

    /** The last flag. Any new field of a log is one of the {@link TaggedFields}. */
    static final int TAGGED = 4096;

    static final int KNOWN_FURTHER_FLAGS = 2 * TAGGED - 1;

    // The settings that have a fixed place, besides those of the extras and INDEX_KEYS.
    static final List<Setting> POLICY_SETTINGS = List.of(
            Setting.COMPACT_BY_KEY,
            Setting.KEEP_DELETES_MS,
            Setting.COMPRESSION,
            Setting.MAX_RECORD_BYTES,
            Setting.MAX_BYTES_PER_SECOND,
            Setting.MAX_APPENDS_PER_SECOND);
    static final List<Setting> ATTRIBUTE_SETTINGS =
            List.of(Setting.MIN_COMPACTION_LAG_MS, Setting.IDEMPOTENCY_WINDOW_MS);
    static final List<Setting> ARCHIVE_SETTINGS = List.of(Setting.KEEP_LOCAL_MS, Setting.KEEP_LOCAL_BYTES);

    /** A status is stored as its position in this list. */
    static final List<Status> STATUSES = List.of(Status.EMPTY, Status.OPEN, Status.COMMITTED, Status.ABORTED);

    /** Takes the place of the status of an open transaction that is pinned. */
    static final int PINNED = 4;

    private static final int BUFFER_BYTES = 1 << 16;
    static final BatchLocation NO_BATCH = new BatchLocation(0, 0, 0, 0, 0, 0);

    private Image() {}

    /**
     * The fields of an image in front of the logs.
     *
     * @param switchMs the stored time at which the state left version 5, or -1
     */
    public record Header(
            int version,
            long nextLogId,
            long lastTimestampMs,
            long switchMs,
            Rewinds rewinds,
            List<IndexFile> files,
            long filedLsn,
            List<IndexFile> layers) {
        Header withLayers(List<IndexFile> named) {
            return new Header(version, nextLogId, lastTimestampMs, switchMs, rewinds, files, filedLsn, named);
        }
    }

    /** The parts of an image that follow the logs. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Tables(
            List<TransactionInfo> transactions,
            PackTable.Saved packs,
            byte[] keys,
            SortedMap<String, String> access,
            List<BackupMark> backups,
            SortedMap<Long, Long> formerNames,
            RemovedCursors removedCursors) {}

    /** @param log a copy without pending removals, or null if the log has been deleted */
    record Entry(long id, @Nullable LogState log) {}

    /** Supplies entries, sorted by id. */
    interface Source {
        Entry next();
    }

    record Entries(int count, Source source) {
        static final Entries NONE = new Entries(0, () -> {
            throw new NoSuchElementException();
        });
    }

    /** Writes the entries one by one, without collecting their batches in memory. Returns about their length. */
    static long write(OutputStream target, Header header, Entries entries, Tables tables) throws IOException {
        int version = header.version() + 1;
        CRC32C crc = new CRC32C();
        DataOutputStream out =
                new DataOutputStream(new UnsynchronizedBuffer(new CheckedOutputStream(target, crc), BUFFER_BYTES));
        out.write(MAGIC);
        out.writeByte(version);
        out.writeLong(header.nextLogId());
        out.writeLong(header.lastTimestampMs());
        if (version > StateVersion.RETURNED_LOGS) {
            out.writeLong(header.switchMs());
        }
        if (version > 3) {
            out.writeInt(header.rewinds().steps().size());
            for (Rewinds.Step step : header.rewinds().steps()) {
                out.writeLong(step.fromMs());
                out.writeLong(step.toMs());
            }
            out.writeLong(header.filedLsn());
            out.writeInt(header.files().size());
            for (IndexFile file : header.files()) {
                out.writeLong(file.fromLsn);
                out.writeLong(file.toLsn);
                out.writeLong(file.id);
                out.writeInt(file.blocks);
                out.writeLong(file.entries);
                out.writeLong(file.deadBatches);
            }
            out.writeInt(header.layers().size());
            for (IndexFile layer : header.layers()) {
                out.writeLong(layer.id);
                out.writeInt(layer.blocks);
                out.writeInt(Math.toIntExact(layer.entries));
            }
        }
        out.writeInt(entries.count());
        write(out, entries, version);
        long entryBytes = out.size();
        if (version > 3) {
            writeTransactions(out, tables.transactions);
            ImagePacks.write(out, tables.packs, version);
            putVarint(out, tables.keys.length);
            out.write(tables.keys);
        }
        if (version > StateVersion.ACCESS_TABLE) {
            putVarint(out, tables.access.size());
            for (Map.Entry<String, String> entry : tables.access.entrySet()) {
                putText(out, entry.getKey());
                putText(out, entry.getValue());
            }
        }
        if (version > StateVersion.BACKUP_MARKS) {
            putVarint(out, tables.backups.size());
            for (BackupMark mark : tables.backups) {
                out.writeLong(mark.location());
                out.writeLong(mark.index());
                out.writeLong(mark.fingerprint());
                out.writeLong(mark.keepUntilMs());
            }
        }
        if (version > StateVersion.KEY_VERSIONS) {
            putVarint(out, tables.formerNames.size());
            for (Map.Entry<Long, Long> name : tables.formerNames.entrySet()) {
                out.writeLong(name.getKey());
                putVarint(out, name.getValue());
            }
        }
        if (version > StateVersion.REDELIVERIES) {
            ImageRemovedCursors.write(out, tables.removedCursors);
        }
        out.flush(); // the checksum only includes bytes that have left the buffer
        out.writeInt((int) crc.getValue());
        out.flush();
        return entryBytes;
    }

    /** Encodes one log, for {@link Command.ImportState}. */
    public static byte[] encode(LogState log) {
        var bytes = new ByteArrayOutputStream();
        try {
            write(new DataOutputStream(bytes), log, LAYER_VERSION);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** Writes the content of a layer, which is only the entries. Its file has the checksums. */
    static void writeLayer(OutputStream target, Entries entries) throws IOException {
        var out = new DataOutputStream(new UnsynchronizedBuffer(target, BUFFER_BYTES));
        write(out, entries, LAYER_VERSION);
        out.flush();
    }

    private static void write(DataOutputStream out, Entries entries, int version) throws IOException {
        for (int i = 0; i < entries.count(); i++) {
            Entry entry = entries.source().next();
            LogState log = entry.log();
            if (log == null) {
                putVarint(out, entry.id());
                putText(out, "");
            } else {
                write(out, log, version);
            }
        }
    }

    private static void write(DataOutputStream out, LogState log, int version) throws IOException {
        LogDetails details = log.details(0);
        FiledBatches filed = log.filed;
        LogInfo info = details.info();
        boolean extras = !details.settings().equals(LogSettings.KEEP_ALL)
                || details.writerEpoch() != Command.NO_EPOCH
                || !details.cursors().isEmpty();
        boolean policy =
                !log.policy().equals(LogPolicy.NONE) || !log.compaction().equals(Compaction.NONE);
        boolean attributes = log.policy().minCompactionLagMs() != 0
                || log.policy().idempotencyWindowMs() != 0
                || !log.attributes().isEmpty();
        List<OpenTransaction> transactions = log.openTransactions();
        boolean archive = log.policy().archives() || !log.archived().isEmpty();
        List<DeleteHolds.Hold> holds = log.compaction().holds().list();
        boolean paged = log.archived().list().stream().anyMatch(PagedExtents.class::isInstance);
        Deletion deletion = log.deletion();
        Map<String, CursorState> cursors = log.cursors();
        int further = (paged ? PAGED : 0)
                | (TaggedFields.anyIn(log) ? TAGGED : 0)
                | (log.queues().isEmpty() ? 0 : QUEUES)
                | (log.topic().equals(TopicState.SINGLE) ? 0 : TOPIC)
                | (holds.isEmpty() ? 0 : HOLDS)
                | (log.superseded().size() == 0 ? 0 : SUPERSEDED)
                | (log.pendingMarks().list().isEmpty() ? 0 : PENDING_MARKS)
                | (log.endWasHidden() ? END_WAS_HIDDEN : 0)
                | (log.policy().indexKeys() ? INDEX_KEYS : 0)
                | (log.keyScopes().isEmpty() ? 0 : KEY_SCOPES)
                | (log.importedState().length == 0 ? 0 : IMPORTED_STATE)
                | (deletion != null ? SOFT_DELETED : log.deleted ? DELETED : 0);
        putVarint(out, info.id());
        putText(out, info.name());
        putVarint(out, info.createdMs());
        putVarint(out, info.lastAppendMs());
        putVarint(out, info.startOffset());
        putVarint(out, info.endOffset());
        out.writeByte((info.sealed() ? SEALED : 0)
                | (extras ? EXTRAS : 0)
                | (policy ? POLICY : 0)
                | (filed != null ? FILED : 0)
                | (attributes ? ATTRIBUTES : 0)
                | (archive ? ARCHIVE : 0)
                | (transactions.isEmpty() ? 0 : TRANSACTIONS)
                | (further == 0 ? 0 : FURTHER_FLAGS));
        if (further != 0) {
            putVarint(out, further);
        }
        if ((further & DELETED) != 0) {
            putVarint(out, log.deletedMs() + 1);
        }
        putVarint(out, log.batchesInHeap());
        BatchLocation[] before = {NO_BATCH};
        try {
            log.eachInHeap(chunk -> {
                BatchLocation batch = chunk.batch();
                try {
                    write(out, batch, before[0], version);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
                before[0] = batch;
            });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        if (filed != null) {
            putVarint(out, filed.firstLsn());
            putVarint(out, log.lastLsn());
            putVarint(out, filed.firstTimestampMs());
            putVarint(out, filed.bytes());
        }
        ProducerCodec.write(out, log.producers(), version);
        if (extras) {
            writeExtras(out, details, cursors, version);
        }
        if (policy) {
            writePolicy(out, log.policy(), log.compaction());
        }
        if (attributes) {
            putSettings(out, log.policy(), ATTRIBUTE_SETTINGS);
            putText(out, log.attributes());
        }
        if (!transactions.isEmpty()) {
            putVarint(out, transactions.size());
            for (OpenTransaction open : transactions) {
                putProducer(out, open.producer());
                putRanges(out, open.offsets());
            }
        }
        if (archive) {
            putSettings(out, log.policy(), ARCHIVE_SETTINGS);
            putVarint(out, log.archived().list().size());
            for (ArchivedRange range : log.archived().list()) {
                out.write(paged ? range.encodeWithKind() : range.encode());
            }
        }
        if (!holds.isEmpty()) {
            putVarint(out, holds.size());
            for (DeleteHolds.Hold hold : holds) {
                putVarint(out, hold.fromOffset());
                putVarint(out, hold.toOffset());
                putVarint(out, hold.untilMs());
            }
        }
        if (!log.queues().isEmpty()) {
            ImageQueues.write(out, log.queues());
        }
        if ((further & TOPIC) != 0) {
            ImageTopic.write(out, log.topic());
        }
        if ((further & SUPERSEDED) != 0) {
            putRanges(out, log.superseded());
        }
        if (deletion != null) {
            putVarint(out, deletion.timestampMs());
            putVarint(out, deletion.id());
            putVarint(out, deletion.partitions());
        }
        if ((further & KEY_SCOPES) != 0) {
            putVarint(out, log.keyScopes().size());
            for (long scope : log.keyScopes()) {
                putVarint(out, scope);
            }
        }
        if ((further & IMPORTED_STATE) != 0) {
            putVarint(out, log.importedState().length);
            out.write(log.importedState());
        }
        if ((further & PENDING_MARKS) != 0) {
            putVarint(out, log.pendingMarks().list().size());
            for (PendingMarks.Mark mark : log.pendingMarks().list()) {
                putVarint(out, mark.trimOffset());
                putVarint(out, mark.partition());
                putRanges(out, mark.offsets());
            }
        }
        if ((further & TAGGED) != 0) {
            TaggedFields.write(out, log);
        }
    }

    private static void putSettings(DataOutputStream out, LogPolicy policy, List<Setting> settings) throws IOException {
        for (Setting setting : settings) {
            putVarint(out, policy.get(setting));
        }
    }

    private static void writeTransactions(DataOutputStream out, List<TransactionInfo> transactions) throws IOException {
        putVarint(out, transactions.size());
        for (TransactionInfo known : transactions) {
            putText(out, known.id());
            putProducer(out, known.producer());
            ProducerEpoch previous = known.previous();
            out.writeBoolean(previous != null);
            if (previous != null) {
                putProducer(out, previous);
            }
            putVarint(out, known.timeoutMs());
            out.writeByte(known.pinned() ? PINNED : STATUSES.indexOf(known.status()));
            putVarint(out, known.sinceMs());
            putVarint(out, known.logIds().size());
            for (long logId : known.logIds()) {
                putVarint(out, logId);
            }
        }
    }

    private static void putProducer(DataOutputStream out, ProducerEpoch producer) throws IOException {
        out.writeLong(producer.producerId());
        out.writeInt(producer.epoch());
    }

    static void putRanges(DataOutputStream out, OffsetRanges ranges) throws IOException {
        putVarint(out, ranges.size());
        for (int i = 0; i < ranges.size(); i++) {
            putVarint(out, ranges.from(i) - (i == 0 ? 0 : ranges.to(i - 1)));
            putVarint(out, ranges.to(i) - ranges.from(i));
        }
    }

    private static void writePolicy(DataOutputStream out, LogPolicy policy, Compaction compaction) throws IOException {
        putSettings(out, policy, POLICY_SETTINGS);
        putRanges(out, compaction.removed());
        putVarint(out, compaction.cleanOffset());
        putVarint(out, compaction.timestampMs());
        putVarint(out, compaction.expiresMs());
    }

    private static void writeExtras(
            DataOutputStream out, LogDetails details, Map<String, CursorState> cursors, int version)
            throws IOException {
        LogSettings settings = details.settings();
        putVarint(out, settings.maxAgeMs());
        putVarint(out, settings.maxRecords());
        putVarint(out, settings.maxBytes());
        putVarint(out, settings.idleSealMs());
        putVarint(out, details.writerEpoch());
        putVarint(out, cursors.size());
        for (Map.Entry<String, CursorState> named : cursors.entrySet()) {
            CursorState cursor = named.getValue();
            putText(out, named.getKey());
            putVarint(out, cursor.offset());
            if (version > 2) {
                putVarint(out, cursor.movedMs());
                putText(out, cursor.owner());
                putVarint(out, cursor.leaseEpoch());
                putVarint(out, cursor.leaseExpiresMs());
            }
        }
    }

    private static void write(DataOutputStream out, BatchLocation batch, BatchLocation before, int version)
            throws IOException {
        putVarint(out, batch.lsn() - before.lsn());
        putVarint(out, version > 3 ? batch.slotAndFlags() : batch.slot());
        putVarint(out, batch.baseOffset() - before.baseOffset());
        putVarint(out, batch.count());
        putVarint(out, batch.timestampMs() - before.timestampMs());
        putVarint(out, batch.bytes());
        if (batch.recordTimes().storesHighest()) {
            putVarint(out, batch.storedRecordTime());
        }
    }

    static void putText(DataOutputStream out, String text) throws IOException {
        byte[] bytes = Bytes.text(text);
        out.writeShort(bytes.length);
        out.write(bytes);
    }
}
