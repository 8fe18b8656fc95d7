package io.walnut.wal.logs.command;

import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.ExtentPage;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Changes where the state keeps some extents of a log, without changing the extents themselves. A change is skipped if the log no longer
 * matches what the creator of the change saw.
 */
public sealed interface PageChange {
    /** Takes the place of a log id in the batch of a page, because the internal log may not exist before the command. */
    long PAGES_LOG = Long.MAX_VALUE;

    /** Returns the length of the encoding. */
    int sizeBytes();

    /**
     * Replaces adjacent ranges with a new page.
     *
     * @param fingerprint the fingerprint of the replaced ranges
     * @param extents gets the offset of its page when the command is applied
     */
    record Write(long fingerprint, PagedExtents extents, ByteBuffer page) implements PageChange {
        /** Encodes the extents of some ranges as a page. */
        public static Write of(List<ArchivedRange> replaced, List<Extent> extents) {
            ByteBuffer page = ExtentPage.encode(extents);
            return new Write(
                    ArchivedRange.fingerprint(replaced), PagedExtents.of(0, ExtentPage.checksum(page), extents), page);
        }

        public AppendItem batch() {
            return ReducedEntry.batch(PAGES_LOG, 1, extents.pageCrc32c(), page.duplicate());
        }

        @Override
        public int sizeBytes() {
            return 1 + Extent.BYTES + Long.BYTES + Integer.BYTES + page.remaining();
        }
    }

    /** Replaces paged extents with their parts, which brings some extents into the heap. Trimmed extents release their packs. */
    record Split(PagedExtents whole, List<ArchivedRange> parts) implements PageChange {
        public Split {
            parts = List.copyOf(parts);
            if (Extents.of(whole.fromOffset(), parts).endOffset() != whole.toOffset()
                    || parts.getFirst().fromOffset() != whole.fromOffset()
                    || parts.stream()
                            .anyMatch(part -> part.logId() != whole.logId()
                                    || (part instanceof PagedExtents paged && paged.page() != whole.page()))) {
                throw new IllegalArgumentException(parts.size() + " ranges that are not the parts of " + whole);
            }
        }

        /** Takes the extents from position {@code from} up to, but not including, {@code to} out of {@code all}. */
        public static Split of(PagedExtents whole, List<Extent> all, int from, int to) {
            List<ArchivedRange> parts = new ArrayList<>(all.subList(from, to));
            if (from > 0) {
                parts.addFirst(PagedExtents.of(whole.page(), whole.pageCrc32c(), all.subList(0, from)));
            }
            if (to < all.size()) {
                parts.add(PagedExtents.of(whole.page(), whole.pageCrc32c(), all.subList(to, all.size())));
            }
            return new Split(whole, parts);
        }

        @Override
        public int sizeBytes() {
            return 1 + Extent.BYTES + Integer.BYTES + parts.size() * ArchivedRange.BYTES_WITH_KIND;
        }
    }
}
