package io.walnut.node.read;

import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.PlainBatch;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.batch.RecordPage.Run;
import io.walnut.node.pack.ArchivedBatch;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.ArchiveIndex;
import io.walnut.wal.logs.machine.Batches;
import io.walnut.wal.logs.machine.ExtentReader;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Reads the records of logs page by page, without those that are compacted or do not match a filter. Thread-safe. */
public final class PageReader {
    private static final int MOST_BATCHES = 1024;
    private static final int LARGE_PAGE_BYTES = 256 << 10;

    /** A page ends after so many runs or gaps, even within a batch, so that their framing fits into a message. */
    private static final int MOST_RUNS = 4096;

    private final Supplier<LogStateMachine> state;
    private final BatchReader.Source commands;
    private final ArchiveReader archive;

    /**
     * What to read. A page has at least one batch if there is one, even if that exceeds a limit.
     *
     * @param toOffset above {@code fromOffset}, and not beyond the end of the log
     * @param maxBytes of the batches that are examined, whether their records match or not
     * @param filter null for all records
     * @param keepsKafkaBatches whether a batch in Kafka's encoding stays in that form, if all its records are wanted
     * @param patience how long to wait for a request to the archive before returning a page without records; null to wait for its outcome
     */
    public record Query(
            long fromOffset,
            long toOffset,
            long maxRecords,
            long maxBytes,
            @Nullable Predicate<BatchView> filter,
            boolean keepsKafkaBatches,
            @Nullable Duration patience) {
        public Query(
                long fromOffset,
                long toOffset,
                long maxRecords,
                long maxBytes,
                @Nullable Predicate<BatchView> filter,
                boolean keepsKafkaBatches) {
            this(fromOffset, toOffset, maxRecords, maxBytes, filter, keepsKafkaBatches, null);
        }

        public Query(
                long fromOffset, long toOffset, long maxRecords, long maxBytes, @Nullable Predicate<BatchView> filter) {
            this(fromOffset, toOffset, maxRecords, maxBytes, filter, false);
        }
    }

    /** Thrown if the first batch of a page cannot be read. */
    public static final class UnreadableException extends IOException {
        private static final long serialVersionUID = 1L;
        public final long endOffset;

        UnreadableException(long endOffset, IOException cause) {
            super(cause.getMessage(), cause);
            this.endOffset = endOffset;
        }
    }

    /** Creates a reader for which archived records are unavailable. */
    public PageReader(Supplier<LogStateMachine> state, BatchReader.Source commands) {
        this(state, commands, ArchiveReader.NONE);
    }

    public PageReader(Supplier<LogStateMachine> state, BatchReader.Source commands, ArchiveReader archive) {
        this.archive = archive;
        this.state = state;
        this.commands = commands;
    }

    /** Returns the state as it is now. After a snapshot has been installed, this is another object. */
    public LogStateMachine state() {
        return state.get();
    }

    /** Reads a page. Empty if the log is gone, or the first offset was trimmed. */
    public Optional<RecordPage> read(long logId, Query query) throws UnreadableException {
        Extents archived = state().archive().extents(logId);
        Batches.Span span = (query.fromOffset < archived.endOffset()
                        ? state().batches().span(logId, 0, 0)
                        : span(logId, query))
                .orElse(null);
        if (span == null || query.fromOffset < span.log().startOffset()) {
            return Optional.empty();
        }
        OffsetRanges removed = span.compaction().removed();
        if (query.fromOffset < archived.endOffset()) {
            return Optional.of(readArchived(logId, archived, removed, query));
        }
        try {
            RecordPage page = readLocal(span, query);
            if (page.nextOffset() > query.fromOffset || isLocal(logId, query.fromOffset)) {
                return Optional.of(page);
            }
        } catch (UnreadableException e) {
            OffsetRanges now = state().batches()
                    .span(logId, 0, 0)
                    .map(later -> later.compaction().removed())
                    .orElse(removed);
            if (isLocal(logId, query.fromOffset)
                    && now.within(query.fromOffset, e.endOffset)
                            .equals(removed.within(query.fromOffset, e.endOffset))) {
                throw e;
            }
        }
        // Records were archived or removed meanwhile, so retry. Each happens only once per record.
        return read(logId, query);
    }

    private RecordPage readLocal(Batches.Span span, Query query) throws UnreadableException {
        BatchReader reader = new BatchReader(commands, span.log().id());
        return page(
                span.batches(),
                number -> {
                    AppendItem item = reader.read(span.batches().get(number));
                    return new Content(item.bytes(), item.crc32c());
                },
                span.compaction().removed(),
                query);
    }

    /** Returns one record of a deleted log that can still be brought back. Empty if the record is removed, archived or unreadable. */
    public Optional<Run> readDeleted(long logId, long offset) {
        try {
            Batches.Span span = state().batches().keptSpan(logId, offset, 1).orElse(null);
            return span == null || offset < span.log().startOffset()
                    ? Optional.empty()
                    : readLocal(span, new Query(offset, offset + 1, 1, 0, _ -> true)).runs().stream()
                            .filter(run -> run.baseOffset() == offset)
                            .findFirst();
        } catch (UnreadableException | UncheckedIOException e) {
            return Optional.empty();
        }
    }

    /** Returns false if the offset is archived or trimmed, or the log is gone. */
    private boolean isLocal(long logId, long offset) {
        return offset >= state().archive().extents(logId).endOffset()
                && state().logs()
                        .describe(logId)
                        .filter(log -> offset >= log.startOffset())
                        .isPresent();
    }

    private RecordPage readArchived(long logId, Extents archived, OffsetRanges removed, Query query)
            throws UnreadableException {
        ArchiveIndex known = state().archive();
        long first = skipGap(removed, query.fromOffset, query);
        long wanted =
                Math.min(query.toOffset - first, query.filter == null ? Math.max(1, query.maxRecords) : Long.MAX_VALUE);
        try {
            List<ArchivedBatch> batches = first >= Math.min(query.toOffset, archived.endOffset())
                    ? List.of()
                    : archive.read(
                            known,
                            extentsFrom(logId, first),
                            first,
                            first + wanted,
                            Math.clamp(wanted, 1, Threshold.READ_BATCHES.or(MOST_BATCHES)),
                            query.patience);
            return page(
                    batches.stream()
                            .map(batch -> known.visible(batch.location()))
                            .toList(),
                    number -> content(batches.get(number)),
                    removed,
                    query);
        } catch (ArchiveUnavailableException e) {
            throw new UnreadableException(first + 1, e);
        }
    }

    private List<Extent> extentsFrom(long logId, long offset) throws UnreadableException {
        try {
            return new ExtentReader(state(), commands).from(logId, offset);
        } catch (IOException e) {
            List<ArchivedRange> ranges = state().archive().extents(logId).from(offset);
            throw new UnreadableException(
                    ranges.isEmpty() ? offset + 1 : ranges.getFirst().toOffset(), e);
        }
    }

    private static Content content(ArchivedBatch batch) throws AcceptedLossException {
        ByteBuffer bytes = batch.bytes();
        if (bytes == null) {
            throw new AcceptedLossException(batch.location().lsn());
        }
        return new Content(bytes, batch.crc32c());
    }

    /** Like {@code Batches.locate}, but also finds archived batches, and may then return fewer. */
    public List<BatchLocation> locate(long logId, long offset, int limit) throws IOException {
        List<BatchLocation> local =
                state().batches().locate(logId, offset, limit); // first, because batches only ever move to the archive
        ArchiveIndex known = state().archive();
        Extents archived = known.extents(logId);
        long from = Math.max(offset, archived.startOffset());
        return from >= archived.endOffset()
                ? local
                : archive.read(known, extentsFrom(logId, from), from, Long.MAX_VALUE, limit, null).stream()
                        .map(batch -> known.visible(batch.location()))
                        .toList();
    }

    /** Like {@code Batches.firstStored}, but also finds an archived batch. */
    public Optional<BatchLocation> firstStored(long logId, long offset) throws IOException {
        Optional<BatchLocation> local;
        try {
            local = state().batches()
                    .firstStored(logId, offset); // first, because batches only ever move to the archive
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        ArchiveIndex known = state().archive();
        Extents archived = known.extents(logId);
        long from = Math.max(offset, archived.startOffset());
        if (from >= archived.endOffset()) {
            return local;
        }
        return archive.read(known, extentsFrom(logId, from), from, from + 1, 1, null).stream()
                .findFirst()
                .map(ArchivedBatch::location);
    }

    /** Like {@code Batches.offsetAt}, but also exact for archived records. */
    public Optional<Long> offsetAt(long logId, long timestampMs) {
        return refine(
                logId,
                state().batches().offsetAt(logId, timestampMs),
                batches -> batches.lastMs() >= state().archive().storedTime(timestampMs),
                (known, extent, _) -> archive.offsetAt(known, extent, known.storedTime(timestampMs)));
    }

    /** Like {@code Batches.skipToRecordTime}, but also skips blocks within an extent. */
    public Optional<Long> skipToRecordTime(long logId, long fromOffset, long toOffset, long timeMs) {
        return refine(
                logId,
                state().batches().skipToRecordTime(logId, fromOffset, toOffset, timeMs),
                batches -> batches.toOffset() >= toOffset || state().archive().highestRecordTime(batches) >= timeMs,
                (known, extent, offset) -> offset >= toOffset
                        ? offset
                        : Math.min(toOffset, archive.skipToRecordTime(known, extent, offset, timeMs)));
    }

    private interface BlockSearch {
        long find(ArchiveIndex known, Extent extent, long offset) throws ArchiveUnavailableException;
    }

    /** Continues a search of the index in the extent to which it has led. Like the index, throws {@link UncheckedIOException}. */
    private Optional<Long> refine(
            long logId, Optional<Long> found, Predicate<BatchSummary> mayHave, BlockSearch search) {
        ArchiveIndex known = state().archive();
        return found.map(offset -> {
            try {
                List<Extent> extents = extentsFrom(logId, offset);
                if (extents.isEmpty()) {
                    return offset;
                }
                Extent extent = extents.stream()
                        .filter(one -> mayHave.test(one.batches()))
                        .findFirst()
                        .orElse(extents.getLast());
                return Math.max(offset, search.find(known, extent, offset));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** The stored bytes of a batch, and the checksum of its writer. */
    private record Content(ByteBuffer bytes, int crc32c) {}

    private interface Contents {
        Content read(int number) throws IOException;
    }

    private static RecordPage page(List<BatchLocation> batches, Contents contents, OffsetRanges removed, Query query)
            throws UnreadableException {
        List<Run> runs = new ArrayList<>();
        long next = skipGap(removed, query.fromOffset, query);
        long records = 0;
        long bytes = 0;
        int pieces = 0;
        for (int number = 0; number < batches.size(); number++) {
            BatchLocation batch = batches.get(number);
            if (batch.endOffset() <= next) {
                continue;
            }
            if (batch.baseOffset() > next
                    || next >= query.toOffset
                    || records >= query.maxRecords
                    || pieces >= MOST_RUNS
                    || (bytes > 0 && bytes + nextBytes(batches, number, bytes) > query.maxBytes)) {
                break;
            }
            List<Run> parts = new ArrayList<>(1);
            try {
                Content item = contents.read(number);
                int gaps = removed.within(batch.baseOffset(), batch.endOffset()).size();
                boolean all = query.filter == null && gaps == 0;
                PlainBatch plain = all && query.keepsKafkaBatches && BatchCompression.isKafkaBatch(item.bytes())
                        ? new PlainBatch(item.bytes(), item.crc32c())
                        : BatchCompression.expand(item.bytes(), item.crc32c());
                Run whole = new Run(
                        batch.baseOffset(), batch.count(), batch.timestampMs(), plain.records(), plain.crc32c());
                if (bytes > 0 && bytes + whole.bytes().remaining() > query.maxBytes) {
                    break;
                }
                if (all && plain.erased().size() == 0) {
                    parts.add(whole);
                    next = batch.endOffset();
                } else {
                    requireRemoved(batch.baseOffset(), plain.erased(), next, removed);
                    next = cut(whole, plain.erased(), next, removed, query, parts);
                    pieces += parts.size() + gaps;
                }
                bytes += whole.bytes().remaining();
            } catch (IOException e) {
                if (next > query.fromOffset) {
                    break; // the reader gets what lies before it
                }
                throw new UnreadableException(batch.endOffset(), e);
            }
            for (Run run : parts) {
                runs.add(run);
                records += run.recordsFrom(query.fromOffset);
            }
            next = skipGap(removed, next, query);
        }
        return new RecordPage(runs, removed.within(query.fromOffset, next), next);
    }

    /** A reader whose view of the log is older than the cleaner's may want a record that is gone. */
    private static void requireRemoved(long baseOffset, OffsetRanges erased, long from, OffsetRanges removed)
            throws IOException {
        for (int i = 0; i < erased.size(); i++) {
            long wanted = removed.skip(Math.max(from, baseOffset + erased.from(i)));
            if (wanted < baseOffset + erased.to(i)) {
                throw new IOException("the record at offset " + wanted + " was erased, although the log still has it");
            }
        }
    }

    /**
     * Returns the stored bytes that must fit into a page if it is to take another batch. A large page ends between two entries if it can,
     * because the next page would verify the whole entry again.
     */
    private static long nextBytes(List<BatchLocation> batches, int next, long pageBytes) {
        long lsn = batches.get(next).lsn();
        long bytes = batches.get(next).bytes();
        if (pageBytes >= LARGE_PAGE_BYTES && batches.get(next - 1).lsn() != lsn) {
            for (int later = next + 1;
                    later < batches.size() && batches.get(later).lsn() == lsn;
                    later++) {
                bytes += batches.get(later).bytes();
            }
        }
        return bytes;
    }

    /** A gap may have grown beyond the end that the caller knows, and a page must not. */
    private static long skipGap(OffsetRanges removed, long offset, Query query) {
        return Math.max(offset, Math.min(removed.skip(offset), query.toOffset));
    }

    private Optional<Batches.Span> span(long logId, Query query) throws UnreadableException {
        // Each batch has a record. One more, because the first batch may have none left at or after the offset.
        long records =
                Math.min(query.toOffset - query.fromOffset, query.filter == null ? query.maxRecords : MOST_BATCHES);
        int batches = Math.clamp(records, 1, Threshold.READ_BATCHES.or(MOST_BATCHES) - 1) + 1;
        LogStateMachine current = state();
        try {
            return current.batches().span(logId, query.fromOffset, batches, query.maxBytes);
        } catch (UncheckedIOException e) {
            if (!state().equals(current)) { // a snapshot was installed
                return span(logId, query);
            }
            if (batches > 2) { // the reader gets what lies before the damage
                return span(
                        logId, new Query(query.fromOffset, query.toOffset, (batches - 1) / 2, query.maxBytes, null));
            }
            throw new UnreadableException(query.fromOffset + 1, Objects.requireNonNull(e.getCause()));
        }
    }

    /** Adds the runs of wanted records of a batch to {@code parts}, from an offset on. Returns the offset at which it stopped. */
    private static long cut(
            Run whole, OffsetRanges erased, long from, OffsetRanges removed, Query query, List<Run> parts)
            throws IOException {
        long end = whole.baseOffset() + whole.count();
        OffsetRanges gaps = removed.within(from, end);
        if (gaps.size() > MOST_RUNS) {
            end = gaps.from(MOST_RUNS);
        }
        BatchView record = new BatchView().over(whole.bytes());
        long offset = whole.baseOffset() + erased.skip(0);
        int position = 0;
        long runOffset = offset;
        int runPosition = 0;
        try {
            while (offset < end && parts.size() < MOST_RUNS && record.next()) {
                if (offset < from
                        || gaps.skip(offset) > offset
                        || (query.filter != null && !query.filter.test(record))) {
                    addRun(whole, runOffset, offset, runPosition, position, parts);
                    runOffset = offset + 1;
                    runPosition = record.end();
                }
                offset++;
                position = record.end();
                long stored = whole.baseOffset() + erased.skip(offset - whole.baseOffset());
                if (stored > offset && offset < end) {
                    addRun(whole, runOffset, offset, runPosition, position, parts);
                    offset = stored;
                    runOffset = stored;
                    runPosition = position;
                }
            }
        } catch (MalformedRecordException e) {
            // Valid Protobuf that the record codec does not know, such as a group. The rest goes to the reader as it
            // is.
            offset = whole.baseOffset() + whole.count();
            position = whole.bytes().remaining();
        }
        addRun(whole, runOffset, offset, runPosition, position, parts);
        // Last, so that the new checksums cannot cover bytes that were altered after this check.
        if (!whole.hasItsChecksum()) {
            throw new IOException(
                    "the batch at offset " + whole.baseOffset() + " does not have the checksum of its writer");
        }
        return offset;
    }

    private static void addRun(Run whole, long from, long to, int fromPosition, int toPosition, List<Run> parts) {
        if (to > from) {
            ByteBuffer bytes = whole.bytes().slice(whole.bytes().position() + fromPosition, toPosition - fromPosition);
            parts.add(new Run(from, (int) (to - from), whole.timestampMs(), bytes, crc32c(bytes)));
        }
    }

    private static int crc32c(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }
}
