package io.walnut.wal.logs.archive;

import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.List;

/**
 * Stands in the heap for adjacent extents that are in an {@link ExtentPage}. The page may have further extents, which are outdated or
 * belong to another such object. Big endian:
 *
 * <pre>
 *  log id i64 | page i64 | page crc32c u32 | count i32 | term i64 | number i64 | {@link BatchSummary}
 * </pre>
 *
 * @param page the offset of the page in the internal log of pages
 * @param newestPack lets a search for recent packs skip the page
 */
public record PagedExtents(long logId, long page, int pageCrc32c, int count, PackId newestPack, BatchSummary batches)
        implements ArchivedRange {
    public PagedExtents {
        if (page < 0 || count < 1 || count > ExtentPage.MAX_EXTENTS) {
            throw new IllegalArgumentException(count + " extents in page " + page);
        }
    }

    public static PagedExtents of(long page, int pageCrc32c, List<Extent> extents) {
        return new PagedExtents(
                extents.getFirst().logId(),
                page,
                pageCrc32c,
                extents.size(),
                extents.stream()
                        .map(Extent::pack)
                        .max(Comparator.naturalOrder())
                        .orElseThrow(),
                extents.stream().map(Extent::batches).reduce(BatchSummary::then).orElseThrow());
    }

    public PagedExtents inPage(long offset) {
        return new PagedExtents(logId, offset, pageCrc32c, count, newestPack, batches);
    }

    @Override
    public byte[] encode() {
        byte[] bytes = new byte[Extent.BYTES];
        batches.putInto(ByteBuffer.wrap(bytes)
                .putLong(logId)
                .putLong(page)
                .putInt(pageCrc32c)
                .putInt(count)
                .putLong(newestPack.term())
                .putLong(newestPack.number()));
        return bytes;
    }

    /** Throws {@link IllegalArgumentException} if a field is out of range. */
    public static PagedExtents decode(byte[] bytes) {
        ByteBuffer in = ByteBuffer.wrap(bytes);
        return new PagedExtents(
                in.getLong(),
                in.getLong(),
                in.getInt(),
                in.getInt(),
                new PackId(in.getLong(), in.getLong()),
                BatchSummary.read(in));
    }
}
