package io.walnut.node.read;

import io.walnut.node.batch.RecordPage;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;

/**
 * A hash of live records: the sum of the first 128 bits of SHA-256 over each record's log name, offset, append time and bytes. A sum
 * does not depend on how the records are divided among calls. It detects accidents, not forgery. For one thread.
 */
public final class RecordHash {
    private static final int AT_ONCE = 256;
    private static final int PAGE_BYTES = 1 << 20;
    /** The work for a log and for a record, in addition to their bytes. */
    private static final int OVERHEAD_BYTES = 128;

    private final PageReader pages;
    private final long index;
    private final boolean localOnly;
    private final MessageDigest sha = sha256();
    private final ByteBuffer numbers = ByteBuffer.allocate(3 * Long.BYTES);
    private long budget;
    private long records;
    private long high;
    private long low;

    /** A place among the records of all logs. With an empty name, it is the start of the first log or the end of the last. */
    public record Position(String log, long offset) {}

    /** The hash of the records before {@code next}. */
    public record Sum(Position next, long records, long high, long low) {}

    private RecordHash(PageReader pages, long index, long maxBytes, boolean localOnly) {
        this.localOnly = localOnly;
        this.pages = pages;
        this.index = index;
        this.budget = maxBytes;
    }

    /**
     * Hashes the records of the entries up to {@code index}. Stops before {@code to}, or after about {@code maxBytes}.
     *
     * @param localOnly whether to leave out archived records
     */
    public static Sum of(PageReader pages, long index, Position from, Position to, long maxBytes, boolean localOnly)
            throws IOException {
        RecordHash hash = new RecordHash(pages, index, maxBytes, localOnly);
        try {
            Position next = hash.addLogs(from, to);
            return new Sum(next, hash.records, hash.high, hash.low);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private Position addLogs(Position from, Position to) throws IOException {
        List<LogInfo> logs =
                pages.state().logs().describe(from.log).map(List::of).orElseGet(() -> after(from.log));
        for (; !logs.isEmpty(); logs = after(logs.getLast().name())) {
            for (LogInfo log : logs) {
                if (!to.log.isEmpty() && log.name().compareTo(to.log) > 0) {
                    return to;
                }
                long offset = log.name().equals(from.log) ? from.offset : 0;
                long end = log.name().equals(to.log) ? to.offset : Long.MAX_VALUE;
                while (offset < end) {
                    if (budget <= 0) {
                        return new Position(log.name(), offset);
                    }
                    budget -= OVERHEAD_BYTES;
                    offset = addPage(log, offset, end);
                }
            }
        }
        return to;
    }

    private List<LogInfo> after(String name) {
        return pages.state().logs().list("", name, AT_ONCE);
    }

    /** Returns the offset at which to continue. */
    private long addPage(LogInfo log, long offset, long end) throws IOException {
        long first = localOnly
                ? Math.max(offset, pages.state().archive().extents(log.id()).endOffset())
                : offset;
        List<BatchLocation> batches;
        try {
            batches = pages.locate(log.id(), first, AT_ONCE);
        } catch (PageReader.UnreadableException e) {
            if (e.getCause() instanceof AcceptedLossException) {
                return e.endOffset;
            }
            throw e;
        }
        long from = Math.max(
                first,
                pages.state()
                        .logs()
                        .describe(log.id())
                        .map(LogInfo::startOffset)
                        .orElse(end));
        if (!batches.isEmpty() && batches.getLast().endOffset() <= from) {
            return from; // they were trimmed meanwhile
        }
        long to = Math.min(
                end,
                batches.stream()
                        .filter(batch -> batch.lsn() <= index)
                        .mapToLong(BatchLocation::endOffset)
                        .max()
                        .orElse(0));
        if (from >= to) {
            return end;
        }
        try {
            RecordPage page = pages.read(log.id(), new PageReader.Query(from, to, Long.MAX_VALUE, PAGE_BYTES, null))
                    .orElse(RecordPage.empty(from));
            byte[] name = log.name().getBytes(StandardCharsets.UTF_8);
            page.runs().forEach(run -> addRun(name, run, from, to));
            return page.nextOffset();
        } catch (PageReader.UnreadableException e) {
            if (e.getCause() instanceof ArchiveUnavailableException unavailable) {
                throw unavailable;
            }
            boolean removed =
                    pages.locate(log.id(), from, 1).stream().noneMatch(batch -> batch.endOffset() == e.endOffset);
            if (removed || e.getCause() instanceof AcceptedLossException) {
                return e.endOffset;
            }
            throw new IOException("cannot read offset " + from + " of log '" + log.name() + "': " + e.getMessage(), e);
        }
    }

    private void addRun(byte[] name, RecordPage.Run run, long from, long to) {
        ByteBuffer bytes = run.bytes().slice();
        BatchView record = new BatchView().over(bytes);
        int start = 0;
        for (long offset = run.baseOffset(); offset < Math.min(to, run.baseOffset() + run.count()); offset++) {
            int end = bytes.limit();
            try {
                end = start < end && record.next() ? record.end() : end;
            } catch (MalformedRecordException e) {
                // Valid Protobuf that the codec does not know. The rest of the batch counts as this record.
            }
            if (offset >= from) {
                sha.update(numbers.clear()
                        .putLong(offset)
                        .putLong(run.timestampMs())
                        .putLong(name.length)
                        .flip());
                sha.update(name);
                sha.update(bytes.slice(start, end - start));
                ByteBuffer digest = ByteBuffer.wrap(sha.digest());
                high += digest.getLong();
                low += digest.getLong();
                records++;
                budget -= OVERHEAD_BYTES + end - start;
            }
            start = end;
        }
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
