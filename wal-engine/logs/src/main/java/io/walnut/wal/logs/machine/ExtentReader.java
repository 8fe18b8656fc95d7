package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.ExtentPage;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.PageChange;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;

/** Finds the extents of logs, whether they are in the heap or in pages. It reads the WAL, and never the object store. Thread-safe. */
public record ExtentReader(LogStateMachine state, BatchReader.Source commands) {
    /** Returns the extents of a range. Fails if its page cannot be read, or was replaced meanwhile. */
    public List<Extent> read(ArchivedRange range) throws IOException {
        return switch (range) {
            case Extent extent -> List.of(extent);
            case PagedExtents paged -> ExtentPage.decode(page(paged.page()), paged);
        };
    }

    private ByteBuffer page(long offset) throws IOException {
        try {
            BatchLocation batch = state.batches().locate(state.archive().pages.logId, offset, 1).stream()
                    .filter(found -> found.baseOffset() == offset)
                    .findAny()
                    .orElseThrow(() -> new IOException("page " + offset + " of the archive's extents was removed"));
            return new BatchReader(commands, PageChange.PAGES_LOG).read(batch).bytes();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** Returns some adjacent extents of a log, from the first one that ends after an offset. Reads at most one page. */
    public List<Extent> from(long logId, long offset) throws IOException {
        while (true) {
            List<ArchivedRange> ranges = state.archive().keptExtents(logId).from(offset);
            if (ranges.isEmpty() || ranges.getFirst() instanceof Extent) {
                return ranges.stream()
                        .limit(ExtentPage.MAX_EXTENTS)
                        .takeWhile(Extent.class::isInstance)
                        .map(Extent.class::cast)
                        .toList();
            }
            try {
                long start = Math.max(offset, state.archive().keptExtents(logId).startOffset());
                return read(ranges.getFirst()).stream()
                        .filter(extent -> extent.toOffset() > start)
                        .toList();
            } catch (IOException e) {
                if (state.archive().keptExtents(logId).has(ranges.getFirst())) {
                    throw e;
                }
            }
        }
    }

    /** Returns whether this extent is still part of its log. */
    public boolean isLive(Extent extent) throws IOException {
        return state.archive().keptExtents(extent.logId()).has(extent)
                || from(extent.logId(), extent.fromOffset()).contains(extent);
    }
}
