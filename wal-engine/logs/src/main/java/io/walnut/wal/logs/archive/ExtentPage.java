package io.walnut.wal.logs.archive;

import io.walnut.wal.logs.Varint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * The encoding of adjacent extents of one log, at about 35 bytes each. After a version byte of 1, each extent has its 13 fields without the
 * log id, in the order of {@link Extent}. Each field is the zigzag-encoded, variable-length difference to that of the previous extent, or to 0.
 */
public final class ExtentPage {
    public static final int MAX_EXTENTS = 1024;

    private static final int FIELDS = 13;
    private static final byte VERSION = 1;

    /** The maximum encoded size of one extent. */
    public static final int MAX_EXTENT_BYTES = 10 * FIELDS;

    private ExtentPage() {}

    public static ByteBuffer encode(List<Extent> extents) {
        ByteBuffer out =
                ByteBuffer.allocate(1 + MAX_EXTENT_BYTES * extents.size()).put(VERSION);
        long[] before = new long[FIELDS];
        for (Extent extent : extents) {
            BatchSummary batches = extent.batches();
            long[] fields = {
                extent.pack().term(),
                extent.pack().number(),
                extent.position(),
                extent.length(),
                extent.tableBytes(),
                extent.tableCrc32c(),
                batches.fromOffset(),
                batches.toOffset(),
                batches.bytes(),
                batches.firstMs(),
                batches.lastMs(),
                batches.highestRecordMs(),
                batches.usedAppendMs()
            };
            for (int i = 0; i < FIELDS; i++) {
                Varint.put(out, Varint.zigzag(fields[i] - before[i]));
            }
            before = fields;
        }
        return out.flip();
    }

    public static int checksum(ByteBuffer page) {
        CRC32C crc = new CRC32C();
        crc.update(page.duplicate());
        return (int) crc.getValue();
    }

    /** Verifies a page, and returns the extents that {@code wanted} represents. */
    public static List<Extent> decode(ByteBuffer page, PagedExtents wanted) throws IOException {
        ByteBuffer in = page.slice();
        if (checksum(page) != wanted.pageCrc32c() || in.get() != VERSION) {
            throw new IOException(
                    "page " + wanted.page() + " of the archive's extents has a wrong checksum or version");
        }
        List<Extent> extents = new ArrayList<>(wanted.count());
        long[] f = new long[FIELDS];
        while (extents.size() < wanted.count()) {
            for (int i = 0; i < FIELDS; i++) {
                f[i] += Varint.unzigzag(Varint.get(in));
            }
            var batches = new BatchSummary(f[6], f[7], f[8], f[9], f[10], f[11], f[12]);
            if (batches.fromOffset() >= wanted.fromOffset()) {
                extents.add(new Extent(
                        wanted.logId(),
                        new PackId(f[0], f[1]),
                        (int) f[2],
                        (int) f[3],
                        (int) f[4],
                        (int) f[5],
                        batches));
            }
        }
        return extents;
    }
}
