package io.walnut.cli.backup;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.SetMultimap;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.grpc.admin.RemoteImport;
import io.walnut.node.keys.WriteOrder;
import io.walnut.protocol.admin.v1.ImportBatchesRequest.Part;
import io.walnut.protocol.v1.StoredBatch;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Copies the records of a {@link WholeRestore}, so that each part of their {@link WriteOrder} compares in the copy as it does in the source.
 * Batches keep their times, and are sent in the order of their entries and slots, which also needs each segment only once. A delete can yield to
 * the values of its entry, so an entry with such a pair stays one entry, and one with deletes joins no earlier one. For one thread.
 */
final class RecordCopy {
    private static final int LOCATED = 256;

    /** The partitions together read at most so many full pages ahead. */
    private static final int PAGES_AHEAD = 32;

    /** Comes before all entries. */
    private static final long AT_ONCE = -1;

    /** In a tie, the record in the lowest partition is the newest. Packs of older states have no slots, so ties occur. */
    private static final Comparator<Progress> OLDEST_FIRST = Comparator.<Progress>comparingLong(log -> log.lsn)
            .thenComparingInt(log -> log.slot)
            .thenComparingLong(log -> -log.targetId);

    private final BackupState backup;
    private final ImportRequests requests;
    private final Order order;
    private final @Nullable Consumer<String> onLoss;

    /** The batches of one entry, which have not been sent yet. */
    private final List<Piece> entry = new ArrayList<>();

    private long entries;
    private long records;

    /** What it takes to keep the order of keys. */
    enum Order {
        /** The logs share no keys. Archived records are then copied log by log, which is faster. */
        NONE,
        /** The order of the batches within an imported entry counts. */
        BY_SLOTS,
        /** The cluster may archive the copy without its slots, so batches with the same time need an entry each. */
        BY_ENTRIES
    }

    /** Tracks up to which offsets a log has been read and sent. Other offsets below {@code read} are in {@code ahead}, or are a gap. */
    static final class Progress {
        final LogInfo source;
        final long targetId;
        long read;
        private long sent;
        private final BatchFinder batches;
        private final Deque<Piece> ahead = new ArrayDeque<>();

        // The place of the next batch.
        private long lsn;
        private int slot;

        Progress(BackupState backup, LogInfo source, long targetId, long endOffset) {
            this.source = source;
            this.targetId = targetId;
            this.read = endOffset;
            this.sent = endOffset;
            this.batches = new BatchFinder(backup, source.id());
        }
    }

    /** The records of a run from an offset on, and the place of their batch. */
    private record Piece(Progress log, long fromOffset, RecordPage.Run run, long lsn, int slot) {}

    /** @param onLoss is told of the lost records that are left out; null to fail instead */
    RecordCopy(BackupState backup, ImportRequests requests, Order order, @Nullable Consumer<String> onLoss) {
        this.backup = backup;
        this.requests = requests;
        this.order = order;
        this.onLoss = onLoss;
    }

    /** Returns the number of records. */
    long run(List<Progress> logs) throws IOException {
        Queue<Progress> next = new PriorityQueue<>(OLDEST_FIRST);
        logs.stream().filter(this::advance).forEach(next::add);
        int divisor = order == Order.NONE ? 1 : Math.ceilDiv(logs.size(), PAGES_AHEAD);
        try {
            while (!next.isEmpty()) {
                Progress log = next.remove();
                if (!log.ahead.isEmpty()) {
                    add(log.ahead.remove());
                } else if (next.isEmpty() || log.lsn == AT_ONCE) {
                    read(log, log.source.endOffset(), divisor);
                } else {
                    read(log, endBefore(log, next.element().lsn), 1);
                }
                if (advance(log)) {
                    next.add(log);
                }
            }
        } catch (IOException e) {
            requests.send(); // so that another run can skip exactly the records that have failed
            throw e;
        }
        endEntry();
        for (Progress log : logs) {
            if (log.sent < log.source.endOffset()) {
                requests.add(List.of(gap(log, log.source.endOffset())));
            }
        }
        requests.send();
        return records;
    }

    /** Finds the place of the next batch of a log. Returns false if there is none. An archived batch must be read for that. */
    private boolean advance(Progress log) {
        Piece piece = log.ahead.peek();
        if (piece != null) {
            log.lsn = piece.lsn;
            log.slot = piece.slot;
            return true;
        }
        boolean archived =
                log.read < backup.state().archive().extents(log.source.id()).endOffset();
        Optional<BatchLocation> local =
                archived ? Optional.empty() : backup.state().batches().firstStored(log.source.id(), log.read);
        log.lsn = local.map(BatchLocation::lsn).orElse(AT_ONCE);
        log.slot = local.map(BatchLocation::slot).orElse(0);
        return log.read < log.source.endOffset() && (archived || local.isPresent());
    }

    /** Returns the end of the next batch of a log, or that of the last further batch before the entry at {@code lsn}. */
    private long endBefore(Progress log, long lsn) {
        List<BatchLocation> batches =
                backup.state().batches().locate(log.source.id(), log.read, lsn == log.lsn ? 1 : LOCATED);
        return batches.stream()
                .takeWhile(batch -> batch.lsn() < lsn)
                .reduce((_, later) -> later)
                .orElse(batches.getFirst())
                .endOffset();
    }

    private void read(Progress log, long toOffset, int divisor) throws IOException {
        RecordPage page = backup.read(log.source, log.read, toOffset, onLoss != null, divisor);
        if (onLoss != null && page.runs().isEmpty() && page.compacted().offsets() < page.nextOffset() - log.read) {
            onLoss.accept("the offsets from " + log.read + " to " + (page.nextOffset() - 1) + " of '"
                    + log.source.name() + "'");
        }
        for (RecordPage.Run run : page.runs()) {
            long from = Math.max(log.read, run.baseOffset());
            if (run.recordsFrom(from) == 0) {
                continue;
            }
            records += run.recordsFrom(from);
            if (order == Order.NONE) {
                requests.add(parts(new Piece(log, from, run, AT_ONCE, 0)));
            } else {
                BatchLocation batch = log.batches.at(from).orElseThrow();
                log.ahead.add(new Piece(log, from, detached(run), batch.lsn(), batch.slot()));
            }
        }
        log.read = page.nextOffset();
    }

    /** The bytes of a run would keep their whole block in the heap. */
    private static RecordPage.Run detached(RecordPage.Run run) {
        ByteBuffer bytes = ByteBuffer.allocate(run.bytes().remaining())
                .put(run.bytes().duplicate())
                .flip();
        return new RecordPage.Run(run.baseOffset(), run.count(), run.timestampMs(), bytes, run.crc32c());
    }

    private void add(Piece piece) throws IOException {
        // The batches of an imported entry can have different times, which take precedence.
        if (!entry.isEmpty()
                && (entry.getFirst().lsn != piece.lsn
                        || entry.getFirst().run.timestampMs() != piece.run.timestampMs())) {
            endEntry();
        }
        entry.add(piece);
    }

    private void endEntry() throws IOException {
        Deletes deletes = findDeletes();
        if (deletes == Deletes.YIELDING) {
            send(entry, ++entries);
        } else {
            // The node may join the batches without a number, and a delete would then yield to the value of an earlier
            // entry.
            long number = deletes == Deletes.NONE ? 0 : ++entries;
            for (Piece piece : entry) {
                send(List.of(piece), order == Order.BY_ENTRIES ? ++entries : number);
            }
        }
        entry.clear();
    }

    /** The deletes that an entry has appended to compacted logs. */
    private enum Deletes {
        NONE,
        SOME,
        /** One yields to a record of its key in another partition. */
        YIELDING
    }

    private Deletes findDeletes() {
        SetMultimap<ByteBuffer, Long> yielding = HashMultimap.create();
        SetMultimap<ByteBuffer, Long> others = HashMultimap.create();
        try {
            for (Piece piece : entry) {
                long id = piece.log.source.id();
                boolean compacted = backup.state().keys().wasCompactedAt(id, piece.fromOffset);
                if (!compacted && entry.size() == 1) {
                    return Deletes.NONE;
                }
                for (BatchView record = new BatchView().over(piece.run.bytes().duplicate()); record.next(); ) {
                    ByteBuffer key = record.key();
                    if (key != null) {
                        (compacted && record.deletes() ? yielding : others).put(key, id);
                    }
                }
            }
        } catch (MalformedRecordException e) {
            return Deletes.YIELDING; // keeping the entry whole is never wrong
        }
        boolean yields = yielding.entries().stream()
                .anyMatch(delete -> others.get(delete.getKey()).stream().anyMatch(id -> !id.equals(delete.getValue())));
        return yields ? Deletes.YIELDING : yielding.isEmpty() ? Deletes.NONE : Deletes.SOME;
    }

    private void send(List<Piece> pieces, long entryNumber) throws IOException {
        List<Part.Builder> parts = new ArrayList<>();
        pieces.forEach(piece -> parts.addAll(parts(piece)));
        // A gap takes a command of its own, so it must not stand between the batches. Only the first piece of a log has
        // one.
        parts.sort(Comparator.comparing(part -> part.getBatch().hasBatch()));
        parts.forEach(part -> part.setEntry(entryNumber).setIndivisible(pieces.size() > 1));
        requests.add(parts);
    }

    private static List<Part.Builder> parts(Piece piece) {
        List<Part.Builder> parts = new ArrayList<>();
        // Send the gap first, because the node cuts off the start of a batch only where the log ends.
        if (piece.run.baseOffset() < piece.fromOffset && piece.log.sent < piece.fromOffset) {
            parts.add(gap(piece.log, piece.fromOffset));
        }
        parts.add(part(piece.log, RemoteImport.message(piece.run)));
        return parts;
    }

    private static Part.Builder gap(Progress log, long toOffset) {
        return part(log, StoredBatch.newBuilder().setBaseOffset(toOffset));
    }

    private static Part.Builder part(Progress log, StoredBatch.Builder batch) {
        Part.Builder part =
                Part.newBuilder().setLogId(log.targetId).setFromOffset(log.sent).setBatch(batch);
        log.sent = batch.getBaseOffset() + batch.getBatch().getCount();
        return part;
    }
}
