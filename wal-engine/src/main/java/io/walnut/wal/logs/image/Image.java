package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.Varint.putVarint;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.TransactionInfo.Status;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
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
 * The encoding of the state of all logs. Equal states without index files have equal bytes. Big endian; {@code v} is a variable-length integer in
 * base 128:
 *
 * <pre>
 *  magic "WLOGS" | version u8 | next log id i64 | last timestamp i64 | from version 7: switch time i64
 *  | rewinds | files | layers | entries i32 | entry ...
 *  | from version 4: ids v | transactional id ... | packs | length v | {@code KeyState}
 *  | from version 5: access entries v | (key u16 + UTF-8 | value u16 + UTF-8) ...
 *  | from version 6: backup marks v | (location i64 | index i64 | fingerprint i64 | keep until i64) ...
 *  | from version 7: former names v | (hash i64 | end offset v) ... | crc32c u32 over all before
 *
 *  rewinds   count i32 | (from i64 | to i64) ...
 *  files     end LSN i64 | count i32 | (from LSN i64 | to LSN i64 | id i64 | blocks i32 | batches i64 | dead i64) ...
 *  layers    count i32 | (id i64 | blocks i32 | entries i32) ...
 *  entry     log, or for a log that was deleted since the top layer: id v | u16 = 0
 *  log       id v | name u16 + UTF-8 | created v | last append v | start offset v | end offset v | flags u8: 1 sealed, 2 extras,
 *            4 policy, 8 filed, 16 attributes, 32 transactions, 64 archive, 128 further flags
 *            | further flags v, if flagged: 1 holds, 2 end was hidden, 4 deleted, 8 paged, 16 queues, 32 topic, 64 superseded,
 *              128 soft-deleted, 256 key scopes, 512 imported state, 1024 indexes keys, 2048 pending marks, 4096 returned, 8192 unusual deletion,
 *              16384 key metadata, 32768 boundaries, 65536 redeliveries, 131072 rereads
 *            | if deleted: since + 1 v
 *            | batches v | batch ... | filed, if flagged | producers v | producer ... | extras, if flagged | policy, if flagged
 *            | if attributes are flagged: compaction lag ms v | idempotency window ms v | attributes u16 + UTF-8
 *            | if transactions are flagged: count v | (producer id i64 | epoch i32 | ranges as in the policy) ...
 *            | if the archive is flagged: keep local ms v | keep local bytes v | extents v | {@link Extent} ..., or if paged, {@link ArchivedRange} ...
 *            | if holds are flagged: count v | (from v | to v | until v) ...
 *            | if queues are flagged: see {@link ImageQueues}
 *            | if a topic is flagged: see {@link ImageTopic}
 *            | if superseded values are flagged: ranges as in the policy
 *            | if soft-deleted: timestamp v | first log id v | partitions v
 *            | if key scopes are flagged: count v | log id v ...
 *            | if an imported state is flagged: length v | a log without batches
 *            | if pending marks are flagged: count v | (trim offset v | partition v | ranges as in the policy) ...
 *            | if returned: offset v | original name u16 + UTF-8
 *            | if key metadata is flagged: generation v | forgotten LSN v | forgotten end v | home size + 1 v | stray end v | deleted end v
 *              | switches v | offset v ...
 *            | if boundaries are flagged: last number v | count v | (number v | end offset v | resizes v) ...
 *            | if redeliveries are flagged: count v | (cursor u16 + UTF-8 | ranges as in the policy) ...
 *            | if rereads are flagged: count v | (cursor u16 + UTF-8 | offset v | time v) ...
 *  packs     see {@link ImagePacks}
 *  batch     LSN v | slot v | base offset v | count v | timestamp v | bytes v
 *            LSN, base offset and timestamp are differences to the previous batch, or to 0 for the first one.
 *            In version 4, the slot has the flags of the record times, and the highest one may follow, as in a {@code Chunk}
 *  filed     first LSN v | last LSN v | first timestamp v | bytes v
 *  producer  id i64 | epoch i32 | next sequence v | opened v | ended v | (epoch i32 | records + 1 v) ...
 *            | window v | (sequence v | count v | offset v | timestamp v) ...
 *  extras    age ms v | records v | bytes v | idle ms v | writer epoch v | cursors v | cursor ...
 *  cursor    name u16 + UTF-8 | offset v | moved v | owner u16 + UTF-8 | lease epoch v | lease expires v
 *  policy    compact by key v | keep deletes ms v | codec v | record bytes v | bytes per second v | appends per second v
 *            | ranges v | (distance from the previous one v | length v) ... | clean offset v | compacted v | expires v
 *  transactional id
 *            id u16 + UTF-8 | producer id i64 | epoch i32 | has previous u8 | if so: producer id i64 | epoch i32
 *            | timeout ms v | status u8 | since v | logs v | log id v ...
 * </pre>
 *
 * The version of an image is that of its state plus one. Only version 4 has the rewinds, the files, the {@linkplain ImageLayers layers} and {@code filed}; its
 * {@code batches} are those that are not in files. From version 3 on, the producers of a log are followed by the offset below which
 * it has forgotten others. Version 2 lacks that, {@code opened}, {@code ended}, the policy, and all of a cursor after its offset.
 * Version 1 also lacks the {@code bytes} of batches, and the extras.
 *
 * <p>In version 4, the number of producers is doubled, plus 1 if idle ones were forgotten. In that case they are followed by
 * {@code forgotten below v | idle below v | idle epoch i32}, even if none is left. An empty window is followed by
 * {@code seen + 1 v}, and unless that is 0, by {@code seen end offset v}.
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
    static final int RETURNED = 4096;

    /** Reverses the usual {@link Deletion#inTopic}, which is whether the deletion has a number of partitions. */
    static final int UNUSUAL_DELETION = 8192;

    static final int KEY_METADATA = 16384;

    static final int BOUNDARIES = 32768;

    static final int REDELIVERIES = 65536;

    static final int REREADS = 131072;

    static final int KNOWN_FURTHER_FLAGS = 2 * REREADS - 1;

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
            SortedMap<Long, Long> formerNames) {}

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
        List<Map.Entry<String, CursorState>> redelivering = cursors.entrySet().stream()
                .filter(cursor -> cursor.getValue().redeliveries().size() > 0)
                .toList();
        List<Map.Entry<String, Reread>> rereads = log.rereads().entrySet().stream()
                .flatMap(cursor -> cursor.getValue().stream().map(reread -> Map.entry(cursor.getKey(), reread)))
                .toList();
        int further = (paged ? PAGED : 0)
                | (rereads.isEmpty() ? 0 : REREADS)
                | (redelivering.isEmpty() ? 0 : REDELIVERIES)
                | (log.queues().isEmpty() ? 0 : QUEUES)
                | (log.topic().equals(TopicState.SINGLE) ? 0 : TOPIC)
                | (holds.isEmpty() ? 0 : HOLDS)
                | (log.superseded().size() == 0 ? 0 : SUPERSEDED)
                | (log.pendingMarks().list().isEmpty() ? 0 : PENDING_MARKS)
                | (log.returnOffset() == 0 && log.originalName().isEmpty() ? 0 : RETURNED)
                | (log.keyMetadata().equals(KeyMetadata.NONE) ? 0 : KEY_METADATA)
                | (log.boundaries().equals(Boundaries.NONE) ? 0 : BOUNDARIES)
                | (log.endWasHidden() ? END_WAS_HIDDEN : 0)
                | (log.policy().indexKeys() ? INDEX_KEYS : 0)
                | (log.keyScopes().isEmpty() ? 0 : KEY_SCOPES)
                | (log.importedState().length == 0 ? 0 : IMPORTED_STATE)
                | (deletion != null && deletion.inTopic() != (deletion.partitions() > 0) ? UNUSUAL_DELETION : 0)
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
            putVarint(out, log.policy().minCompactionLagMs());
            putVarint(out, log.policy().idempotencyWindowMs());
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
            putVarint(out, log.policy().keepLocalMs());
            putVarint(out, log.policy().keepLocalBytes());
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
        if ((further & RETURNED) != 0) {
            putVarint(out, log.returnOffset());
            putText(out, log.originalName());
        }
        if ((further & KEY_METADATA) != 0) {
            writeKeyMetadata(out, log.keyMetadata());
        }
        if ((further & BOUNDARIES) != 0) {
            writeBoundaries(out, log.boundaries());
        }
        if (!redelivering.isEmpty()) {
            putVarint(out, redelivering.size());
            for (Map.Entry<String, CursorState> cursor : redelivering) {
                putText(out, cursor.getKey());
                putRanges(out, cursor.getValue().redeliveries());
            }
        }
        if (!rereads.isEmpty()) {
            putVarint(out, rereads.size());
            for (Map.Entry<String, Reread> reread : rereads) {
                putText(out, reread.getKey());
                putVarint(out, reread.getValue().offset());
                putVarint(out, reread.getValue().timeMs());
            }
        }
    }

    private static void writeBoundaries(DataOutputStream out, Boundaries boundaries) throws IOException {
        putVarint(out, boundaries.last());
        putVarint(out, boundaries.ends().size());
        for (Boundaries.Boundary boundary : boundaries.ends()) {
            putVarint(out, boundary.number());
            putVarint(out, boundary.endOffset());
            putVarint(out, boundary.resizes() ? 1 : 0);
        }
    }

    private static void writeKeyMetadata(DataOutputStream out, KeyMetadata keys) throws IOException {
        putVarint(out, keys.generation());
        putVarint(out, keys.forgottenLsn());
        putVarint(out, keys.forgottenEnd());
        putVarint(out, keys.homeSize() + 1L);
        putVarint(out, keys.strayEnd());
        putVarint(out, keys.deletedEnd());
        putVarint(out, keys.compactionSwitches().size());
        for (long offset : keys.compactionSwitches()) {
            putVarint(out, offset);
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

    private static void putRanges(DataOutputStream out, OffsetRanges ranges) throws IOException {
        putVarint(out, ranges.size());
        for (int i = 0; i < ranges.size(); i++) {
            putVarint(out, ranges.from(i) - (i == 0 ? 0 : ranges.to(i - 1)));
            putVarint(out, ranges.to(i) - ranges.from(i));
        }
    }

    private static void writePolicy(DataOutputStream out, LogPolicy policy, Compaction compaction) throws IOException {
        putVarint(out, policy.compactByKey() ? 1 : 0);
        putVarint(out, policy.keepDeletesMs());
        putVarint(out, policy.codec());
        putVarint(out, policy.maxRecordBytes());
        putVarint(out, policy.maxBytesPerSecond());
        putVarint(out, policy.maxAppendsPerSecond());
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
