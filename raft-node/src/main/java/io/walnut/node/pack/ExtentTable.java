package io.walnut.node.pack;

import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The table at the start of an extent, with a row for each block. The blocks follow it in the same order, and have adjacent offsets.
 *
 * <pre>
 *  "WPACK" | version u8 | log id i64 | rows i32 | (length i32 | crc32c u32 | {@link BatchSummary}) ...
 * </pre>
 */
public record ExtentTable(List<Row> rows) {
    private static final byte[] MAGIC_AND_VERSION = {'W', 'P', 'A', 'C', 'K', 1};

    /** A block, with its position in the pack. */
    public record Row(int position, int length, int crc32c, BatchSummary batches) {}

    public ExtentTable {
        rows = List.copyOf(rows);
    }

    /** Returns the rows of the blocks that end after an offset. */
    public List<Row> from(long offset) {
        return rows.stream().filter(row -> row.batches.toOffset() > offset).toList();
    }

    static int bytes(int rows) {
        return MAGIC_AND_VERSION.length + Long.BYTES + Integer.BYTES + rows * (2 * Integer.BYTES + BatchSummary.BYTES);
    }

    void putInto(ByteBuffer target, long logId) {
        target.put(MAGIC_AND_VERSION).putLong(logId).putInt(rows.size());
        rows.forEach(row -> row.batches.putInto(target.putInt(row.length).putInt(row.crc32c)));
    }

    /** Verifies and decodes the table of an extent. */
    public static ExtentTable decode(Extent extent, ByteBuffer bytes) throws DamagedPackException {
        DamagedPackException.check(bytes, extent.tableBytes(), extent.tableCrc32c(), extent, extent.batches());
        ByteBuffer source = bytes.slice();
        if (!source.slice(0, MAGIC_AND_VERSION.length).equals(ByteBuffer.wrap(MAGIC_AND_VERSION))
                || source.position(MAGIC_AND_VERSION.length).getLong() != extent.logId()) {
            throw new DamagedPackException(
                    "pack " + extent.pack().fileName() + " has another format or another log at byte "
                            + extent.position() + "; expected version 1 and the log with the id " + extent.logId());
        }
        List<Row> rows = new ArrayList<>();
        int position = extent.position() + extent.tableBytes();
        for (int left = source.getInt(); left > 0; left--) {
            rows.add(new Row(position, source.getInt(), source.getInt(), BatchSummary.read(source)));
            position += rows.getLast().length;
        }
        return new ExtentTable(rows);
    }

    /** Verifies and returns those blocks of a whole extent that end after an offset. */
    public static List<ArchiveBlock> blocks(Extent extent, ByteBuffer bytes, long offset) throws DamagedPackException {
        if (bytes.remaining() != extent.length()) {
            throw new DamagedPackException("found " + bytes.remaining() + " bytes at byte " + extent.position()
                    + " of pack " + extent.pack().fileName() + ", expected " + extent.length());
        }
        ByteBuffer source = bytes.slice();
        List<ArchiveBlock> blocks = new ArrayList<>();
        for (Row row : decode(extent, source.slice(0, extent.tableBytes())).from(offset)) {
            blocks.add(ArchiveBlock.decode(extent, row, source.slice(row.position - extent.position(), row.length)));
        }
        return blocks;
    }
}
