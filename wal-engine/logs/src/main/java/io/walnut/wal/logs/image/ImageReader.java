package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.image.Image.EXTRAS;
import static io.walnut.wal.logs.image.Image.MAGIC;
import static io.walnut.wal.logs.image.Image.NO_BATCH;
import static io.walnut.wal.logs.image.Image.OLDEST_VERSION;
import static io.walnut.wal.logs.image.Image.POLICY;
import static io.walnut.wal.logs.image.Image.SEALED;
import static io.walnut.wal.logs.image.Image.VERSION;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.ImageInput;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NewerCommandException;
import io.walnut.wal.logs.NewerImageException;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.Varint;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.image.Image.Header;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexFile;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.PackTable;
import io.walnut.wal.logs.state.PendingMarks;
import io.walnut.wal.logs.state.ProducerCodec;
import io.walnut.wal.logs.state.Producers;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Decodes and checks an {@link Image}. */
public final class ImageReader {
    /** Four times the maximum size of the encoded key state. */
    private static final int MAX_KEYS_BYTES = 8 << 20;

    private static final int PART_BYTES = 1 << 16;

    private ImageReader() {}

    /** Receives the entries of an image or a layer. */
    public interface Taker {
        /** Takes a log, or null if the log with this id has been deleted. */
        void take(long id, @Nullable LogState log) throws MalformedException;
    }

    /** Receives the state of keys, still encoded. */
    public interface KeysTaker {
        void take(byte[] keys) throws MalformedException;
    }

    /** Reads an image and passes on its logs and transactional ids one by one. They are valid only if this method returns normally. */
    public static Header read(
            InputStream source,
            Consumer<TransactionInfo> transactions,
            Consumer<PackTable.Saved> packs,
            KeysTaker keys,
            Consumer<Map<String, String>> access,
            Consumer<BackupMark> backups,
            BiConsumer<Long, Long> formerNames,
            Consumer<RemovedCursors> removedCursors,
            Taker logs)
            throws IOException, MalformedException {
        ImageInput in = new ImageInput(source);
        try {
            int version = readVersion(in);
            Header header = readHeader(in, version);
            int count = in.i32();
            if (count < 0) {
                throw new MalformedException("image: " + count + " logs");
            }
            boolean layered = !header.layers().isEmpty();
            readEntries(in, version, count, header.nextLogId(), (id, log) -> {
                if (log == null && !layered) {
                    throw new MalformedException("image: log " + id + " has no name");
                }
                logs.take(id, log);
            });
            for (long left = version > 3 ? in.varint() : 0; left != 0; left--) {
                transactions.accept(readTransaction(in));
            }
            if (version > 3) {
                packs.accept(ImagePacks.readTable(in, version));
                keys.take(readKeys(in));
            }
            for (long left = version > StateVersion.ACCESS_TABLE ? in.varint() : 0; left != 0; left--) {
                access.accept(Map.of(
                        new String(in.text(), StandardCharsets.UTF_8), new String(in.text(), StandardCharsets.UTF_8)));
            }
            for (long left = version > StateVersion.BACKUP_MARKS ? in.varint() : 0; left != 0; left--) {
                backups.accept(new BackupMark(in.i64(), in.i64(), in.i64(), in.i64()));
            }
            for (long left = version > StateVersion.KEY_VERSIONS ? in.varint() : 0; left != 0; left--) {
                formerNames.accept(in.i64(), in.varint());
            }
            if (version > StateVersion.REDELIVERIES) {
                removedCursors.accept(ImageRemovedCursors.read(in));
            }
            int computed = in.checksum();
            int stored = in.i32();
            if (computed != stored) {
                throw new MalformedException("image: checksum computed %08x, stored %08x".formatted(computed, stored));
            }
            if (!in.atEnd()) {
                throw new MalformedException("image: extra bytes after the checksum");
            }
            return header;
        } catch (EOFException e) {
            throw new MalformedException("image: truncated");
        } catch (RuntimeException | NewerCommandException e) {
            // The checksum comes last, so damage can first look like a bug, or like a setting of a later release.
            if (in.endsWithChecksum()) {
                throw e;
            }
            throw new MalformedException("image: wrong checksum, and invalid content: " + e.getMessage());
        }
    }

    /** Decodes what {@link Image#encode} has returned. */
    public static LogState decode(byte[] log) throws MalformedException {
        var in = new ImageInput(log);
        try {
            LogState decoded = readLog(in, Image.LAYER_VERSION, in.varint(), in.text());
            if (!in.atEnd()) {
                throw new MalformedException("the state of a log has extra bytes");
            }
            return decoded;
        } catch (IOException e) {
            throw new MalformedException("the state of a log is incomplete");
        }
    }

    /** Reads the content of a layer. */
    static void readLayer(InputStream source, long count, long nextLogId, Taker logs)
            throws IOException, MalformedException {
        ImageInput in = new ImageInput(source);
        try {
            readEntries(in, Image.LAYER_VERSION, count, nextLogId, logs);
        } catch (EOFException e) {
            throw new MalformedException("it ends before its " + count + " entries do");
        }
        if (!in.atEnd()) {
            throw new MalformedException("it has more than " + count + " entries");
        }
    }

    private static void readEntries(ImageInput in, int version, long count, long nextLogId, Taker logs)
            throws IOException, MalformedException {
        long before = 0;
        for (long i = 0; i < count; i++) {
            long id = in.varint();
            if (id <= before || id >= nextLogId) {
                throw new MalformedException(
                        "image: log id " + id + " after " + before + ", the next log gets " + nextLogId);
            }
            before = id;
            byte[] name = in.text();
            logs.take(id, name.length == 0 ? null : readLog(in, version, id, name));
        }
    }

    /** Reads only the header, which no checksum protects yet. */
    public static Header readHeader(InputStream source) throws IOException, MalformedException {
        ImageInput in = new ImageInput(source);
        try {
            return readHeader(in, readVersion(in));
        } catch (EOFException e) {
            throw new MalformedException("image: truncated");
        }
    }

    private static int readVersion(ImageInput in) throws IOException, MalformedException {
        for (byte expected : MAGIC) {
            if (in.u8() != expected) {
                throw new MalformedException("image: does not start with WLOGS");
            }
        }
        int version = in.u8();
        if (version < OLDEST_VERSION || version > VERSION) {
            String message =
                    "image: version " + version + ", this program supports " + OLDEST_VERSION + " to " + VERSION;
            if (version > VERSION && in.endsWithChecksum()) {
                throw new NewerImageException(message);
            }
            throw new MalformedException(message);
        }
        return version;
    }

    private static Header readHeader(ImageInput in, int version) throws IOException, MalformedException {
        long nextLogId = in.i64();
        long lastTimestampMs = in.i64();
        long switchMs = version > StateVersion.RETURNED_LOGS ? in.i64() : -1;
        if (version < 4) {
            return new Header(
                    Math.max(1, version - 1),
                    nextLogId,
                    lastTimestampMs,
                    switchMs,
                    Rewinds.NONE,
                    List.of(),
                    0,
                    List.of());
        }
        Rewinds rewinds = readRewinds(in);
        long filedLsn = in.i64();
        List<IndexFile> files = new ArrayList<>();
        int count = in.i32();
        if (count < 0 || filedLsn < 0) {
            throw new MalformedException("image: " + count + " index files up to LSN " + filedLsn);
        }
        long endLsn = 0;
        for (int i = 0; i < count; i++) {
            var file = new IndexFile(in.i64(), in.i64(), in.i64(), in.i32(), in.i64());
            file.deadBatches = in.i64();
            if (file.fromLsn < endLsn || file.toLsn <= file.fromLsn || file.toLsn > filedLsn || file.blocks < 1) {
                throw new MalformedException("image: the index file " + file.name + " of " + file.blocks
                        + " blocks, expected one between the LSNs " + endLsn + " and " + filedLsn);
            }
            endLsn = file.toLsn;
            files.add(file);
        }
        return new Header(version - 1, nextLogId, lastTimestampMs, switchMs, rewinds, files, filedLsn, readLayers(in));
    }

    private static List<IndexFile> readLayers(ImageInput in) throws IOException, MalformedException {
        int count = in.i32();
        if (count < 0 || count > ImageLayers.MAX) {
            throw new MalformedException("image: " + count + " layers, expected at most " + ImageLayers.MAX);
        }
        List<IndexFile> layers = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            IndexFile layer = IndexFile.layer(in.i64(), in.i32(), in.i32());
            if (layer.blocks < 1 || layer.entries < 0) {
                throw new MalformedException("image: the index file " + layer.name + " of " + layer.blocks
                        + " blocks and " + layer.entries + " entries");
            }
            layers.add(layer);
        }
        return layers;
    }

    private static Rewinds readRewinds(ImageInput in) throws IOException, MalformedException {
        int count = in.i32();
        if (count < 0 || count > Rewinds.MAX) {
            throw new MalformedException("image: " + count + " rewinds, expected at most " + Rewinds.MAX);
        }
        List<Rewinds.Step> steps = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            var step = new Rewinds.Step(in.i64(), in.i64());
            if (step.toMs() < 0 || step.fromMs() <= step.toMs()) {
                throw new MalformedException("image: a rewind from " + step.fromMs() + " to " + step.toMs());
            }
            steps.add(step);
        }
        return new Rewinds(steps);
    }

    // The checks below refuse only what the state cannot hold, because damage must not crash the reader before it
    // reaches the checksum. Invariants are checked after loading: every member would refuse an image that breaks one.
    private static LogState readLog(ImageInput in, int version, long id, byte[] text)
            throws IOException, MalformedException {
        String name = new String(text, StandardCharsets.UTF_8);
        LogState log = new LogState(id, text, in.varint());
        long lastAppend = in.varint();
        long start = in.varint();
        long end = in.varint();
        int flags = in.u8();
        if ((LogName.problem(name).isPresent() && !LogName.isInternal(name))
                || start < 0
                || end < start
                || flags
                        > (version == 1
                                ? SEALED
                                : SEALED
                                        | EXTRAS
                                        | (version > 2 ? POLICY : 0)
                                        | (version > 3
                                                ? Image.FILED
                                                        | Image.ATTRIBUTES
                                                        | Image.TRANSACTIONS
                                                        | Image.ARCHIVE
                                                        | Image.FURTHER_FLAGS
                                                : 0))) {
            throw new MalformedException("image: log " + id + " from offset " + start + " to " + end + ", flags "
                    + flags + ": " + LogName.problem(name).orElse("invalid bounds or flags"));
        }
        long further = (flags & Image.FURTHER_FLAGS) != 0 ? in.varint() : 0;
        if ((further & ~Image.KNOWN_FURTHER_FLAGS) != 0) {
            throw new MalformedException("image: log " + id + " has the unknown further flags " + further);
        }
        if ((further & Image.DELETED) != 0) {
            log.markDeleted(in.varint() - 1);
        }
        readBatches(in, log, version);
        if ((flags & Image.FILED) != 0) {
            long firstLsn = in.varint();
            long lastLsn = in.varint();
            log.restoreFiled(new FiledBatches(firstLsn, in.varint(), in.varint(), List.of()), lastLsn);
        }
        Producers producers = ProducerCodec.read(in, id, version);
        LogInfo info = new LogInfo(id, name, start, end, (flags & SEALED) != 0, log.createdMs(), lastAppend);
        Map<String, CursorState> cursors = new TreeMap<>();
        log.restore(
                (flags & EXTRAS) != 0
                        ? readExtras(in, info, cursors, version)
                        : new LogDetails(info, LogSettings.KEEP_ALL, 0, Command.NO_EPOCH, Map.of()),
                cursors,
                producers);
        if ((flags & POLICY) != 0) {
            log.restorePolicy(
                    readSettings(in, log, Image.POLICY_SETTINGS),
                    new Compaction(readRanges(in), in.varint(), in.varint(), in.varint()));
        }
        if ((flags & Image.ATTRIBUTES) != 0) {
            log.restorePolicy(readSettings(in, log, Image.ATTRIBUTE_SETTINGS), log.compaction());
            log.setAttributes(new String(in.text(), StandardCharsets.UTF_8));
        }
        for (long left = (flags & Image.TRANSACTIONS) != 0 ? in.varint() : 0; left != 0; left--) {
            log.join(new OpenTransaction(new ProducerEpoch(in.i64(), in.i32()), readRanges(in)));
        }
        if ((flags & Image.ARCHIVE) != 0) {
            readArchived(in, log, (further & Image.PAGED) != 0);
        }
        for (long left = (further & Image.HOLDS) != 0 ? in.varint() : 0; left != 0; left--) {
            Compaction last = log.compaction();
            var hold = new DeleteHolds.Hold(in.varint(), in.varint(), in.varint());
            log.restorePolicy(log.policy(), last.withHolds(last.holds().with(hold)));
        }
        if ((further & Image.QUEUES) != 0) {
            ImageQueues.read(in, log);
        }
        if ((further & Image.TOPIC) != 0) {
            log.setTopic(ImageTopic.read(in, id));
        }
        if ((further & Image.SUPERSEDED) != 0) {
            log.supersede(readRanges(in));
        }
        readRecovery(in, log, further);
        for (long left = (further & Image.PENDING_MARKS) != 0 ? in.varint() : 0; left != 0; left--) {
            log.addPending(new PendingMarks.Mark(in.varint(), (int) in.varint(), readRanges(in)));
        }
        if ((further & Image.TAGGED) != 0) {
            TaggedFields.read(in, log);
        }
        if ((further & Image.INDEX_KEYS) != 0) {
            log.restorePolicy(log.policy().with(Map.of(LogPolicy.Setting.INDEX_KEYS, 1L)), log.compaction());
        }
        if ((further & Image.END_WAS_HIDDEN) != 0) {
            log.markEndAsHidden();
        }
        return log;
    }

    private static LogPolicy readSettings(ImageInput in, LogState log, List<LogPolicy.Setting> settings)
            throws IOException, MalformedException {
        Map<LogPolicy.Setting, Long> values = new EnumMap<>(LogPolicy.Setting.class);
        for (LogPolicy.Setting setting : settings) {
            values.put(setting, in.varint());
        }
        return log.policy().with(values);
    }

    private static void readRecovery(ImageInput in, LogState log, long further) throws IOException, MalformedException {
        if ((further & Image.SOFT_DELETED) != 0) {
            log.setDeletion(new Deletion(in.varint(), in.varint(), (int) in.varint()));
        }
        if ((further & Image.KEY_SCOPES) != 0) {
            List<Long> scopes = new ArrayList<>();
            for (long left = in.varint(); left != 0; left--) {
                scopes.add(in.varint());
            }
            log.setKeyScopes(scopes);
        }
        if ((further & Image.IMPORTED_STATE) != 0) {
            var state = new ByteArrayOutputStream();
            for (long left = in.varint();
                    left > 0;
                    left -= PART_BYTES) { // read in parts, so a damaged length cannot cause a huge allocation
                state.writeBytes(in.array((int) Math.min(left, PART_BYTES)));
            }
            log.setImportedState(state.toByteArray());
        }
    }

    private static void readArchived(ImageInput in, LogState log, boolean paged)
            throws IOException, MalformedException {
        log.restorePolicy(readSettings(in, log, Image.ARCHIVE_SETTINGS), log.compaction());
        try {
            List<ArchivedRange> extents = new ArrayList<>();
            for (long left = in.varint(); left != 0; left--) {
                extents.add(
                        paged
                                ? ArchivedRange.decodeWithKind(in.array(ArchivedRange.BYTES_WITH_KIND))
                                : Extent.decode(in.array(Extent.BYTES)));
            }
            log.restoreArchived(Extents.of(log.startOffset(), extents));
        } catch (IllegalArgumentException e) {
            throw new MalformedException("image: log " + log.id + ": " + e.getMessage());
        }
    }

    private static byte[] readKeys(ImageInput in) throws IOException, MalformedException {
        long length = in.varint();
        if (length < 0 || length > MAX_KEYS_BYTES) {
            throw new MalformedException("image: the state of keys has " + length + " bytes");
        }
        return in.array((int) length);
    }

    private static TransactionInfo readTransaction(ImageInput in) throws IOException, MalformedException {
        String id = new String(in.text(), StandardCharsets.UTF_8);
        var producer = new ProducerEpoch(in.i64(), in.i32());
        ProducerEpoch previous = in.u8() == 0 ? null : new ProducerEpoch(in.i64(), in.i32());
        int timeoutMs = (int) in.varint();
        int status = in.u8();
        long sinceMs = in.varint();
        long logs = in.varint();
        if (producer.producerId() < 1
                || id.length() > TransactionInfo.MAX_ID_BYTES
                || status > Image.PINNED
                || logs < 0
                || logs > LogSeries.MAX_LOGS) {
            throw new MalformedException("image: a transactional id of " + id.length() + " characters with " + producer
                    + ", status " + status + " and " + logs + " logs");
        }
        List<Long> logIds = new ArrayList<>();
        while (logIds.size() < logs) {
            logIds.add(in.varint());
        }
        boolean pinned = status == Image.PINNED;
        return new TransactionInfo(
                id,
                producer,
                previous,
                timeoutMs,
                pinned ? TransactionInfo.Status.OPEN : Image.STATUSES.get(status),
                sinceMs,
                logIds,
                pinned);
    }

    static OffsetRanges readRanges(ImageInput in) throws IOException, MalformedException {
        var ranges = new OffsetRanges.Builder();
        long to = 0;
        try {
            for (long left = in.varint(); left > 0; left--) {
                long from = to + in.varint();
                to = from + in.varint();
                ranges.add(from, to);
            }
        } catch (IllegalArgumentException e) {
            throw new MalformedException("image: " + e.getMessage());
        }
        return ranges.build();
    }

    private static void readBatches(ImageInput in, LogState log, int version) throws IOException, MalformedException {
        // Memory is allocated only as bytes arrive, so a wrong count leads to the end of the stream and not to a huge
        // allocation.
        long count = in.varint();
        BatchLocation before = NO_BATCH;
        for (long i = 0; i < count; i++) {
            BatchLocation batch = readBatch(in, version, before);
            if (batch.count() < 1
                    || batch.slot() < 0
                    || batch.bytes() < 0
                    || batch.lsn() < before.lsn()
                    || batch.timestampMs() < before.timestampMs()
                    || batch.baseOffset() < before.endOffset()) {
                throw new MalformedException("image: log " + log.id + ": " + batch + " after " + before);
            }
            log.add(batch);
            before = batch;
        }
    }

    private static BatchLocation readBatch(ImageInput in, int version, BatchLocation before)
            throws IOException, MalformedException {
        long lsn = before.lsn() + in.varint();
        long slotAndFlags = version > 3 ? in.varint() : in.varint() << RecordTimes.FLAG_BITS;
        long baseOffset = before.baseOffset() + in.varint();
        int count = (int) in.varint();
        long timestampMs = before.timestampMs() + in.varint();
        int bytes = version == 1 ? 0 : (int) in.varint();
        long highestMs = (slotAndFlags & RecordTimes.OWN) != 0 ? timestampMs + Varint.unzigzag(in.varint()) : 0;
        return new BatchLocation(
                lsn,
                (int) (slotAndFlags >>> RecordTimes.FLAG_BITS),
                baseOffset,
                count,
                timestampMs,
                bytes,
                RecordTimes.of(slotAndFlags, highestMs));
    }

    private static LogDetails readExtras(ImageInput in, LogInfo info, Map<String, CursorState> cursors, int version)
            throws IOException, MalformedException {
        LogSettings settings;
        try {
            settings = new LogSettings(in.varint(), in.varint(), in.varint(), in.varint());
        } catch (IllegalArgumentException e) {
            throw new MalformedException("image: log " + info.id() + ": " + e.getMessage());
        }
        long writerEpoch = in.varint();
        long count = in.varint();
        if (writerEpoch < 0 || count < 0) {
            throw new MalformedException(
                    "image: log " + info.id() + ": writer epoch " + writerEpoch + ", " + count + " cursors");
        }
        for (long i = 0; i < count; i++) {
            String name = new String(in.text(), StandardCharsets.UTF_8);
            long offset = in.varint();
            cursors.put(
                    name,
                    version < 3
                            ? CursorState.at(offset)
                            : new CursorState(
                                    offset,
                                    in.varint(),
                                    new String(in.text(), StandardCharsets.UTF_8),
                                    in.varint(),
                                    in.varint()));
        }
        return new LogDetails(info, settings, 0, writerEpoch, Map.of());
    }
}
