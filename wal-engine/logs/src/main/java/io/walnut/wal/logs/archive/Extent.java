package io.walnut.wal.logs.archive;

import java.nio.ByteBuffer;

/**
 * The part of a pack that holds all live batches of one log in a range of offsets. It begins with a table of its blocks. Commands and
 * images have the same encoding, which is big endian:
 *
 * <pre>
 *  log id i64 | term i64 | number i64 | position i32 | length i32 | table bytes i32 | table crc32c u32 | {@link BatchSummary}
 * </pre>
 *
 * @param tableCrc32c the table has the checksums of the blocks, so this one verifies the whole extent
 */
public record Extent(
        long logId, PackId pack, int position, int length, int tableBytes, int tableCrc32c, BatchSummary batches)
        implements ArchivedRange {
    public static final int BYTES = 3 * Long.BYTES + 4 * Integer.BYTES + BatchSummary.BYTES;

    public Extent {
        if (position < 0
                || tableBytes < 1
                || length < tableBytes
                || length > Integer.MAX_VALUE - position
                || batches.bytes() > Integer.MAX_VALUE) {
            throw new IllegalArgumentException(
                    "an extent of " + length + " bytes at " + position + " with a table of " + tableBytes);
        }
    }

    @Override
    public int count() {
        return 1;
    }

    /** Estimates how much of its length a log that starts at this offset needs. The result is 0 only if it needs nothing. */
    public long liveLength(long startOffset) {
        return batches.share(length, startOffset);
    }

    @Override
    public byte[] encode() {
        byte[] bytes = new byte[BYTES];
        batches.putInto(ByteBuffer.wrap(bytes)
                .putLong(logId)
                .putLong(pack.term())
                .putLong(pack.number())
                .putInt(position)
                .putInt(length)
                .putInt(tableBytes)
                .putInt(tableCrc32c));
        return bytes;
    }

    /** Throws {@link IllegalArgumentException} if a field is out of range. */
    public static Extent decode(byte[] bytes) {
        ByteBuffer source = ByteBuffer.wrap(bytes);
        return new Extent(
                source.getLong(),
                new PackId(source.getLong(), source.getLong()),
                source.getInt(),
                source.getInt(),
                source.getInt(),
                source.getInt(),
                BatchSummary.read(source));
    }
}
