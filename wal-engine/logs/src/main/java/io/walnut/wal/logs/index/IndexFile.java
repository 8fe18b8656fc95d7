package io.walnut.wal.logs.index;

import java.nio.ByteBuffer;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * An index file: the batches of a range of LSNs that were live when it was written, sorted by log and offset. It never changes. It is
 * a search tree of blocks of 4,096 bytes, each block after those below it, so the root is the last. Big endian; {@code v} is a
 * variable-length integer:
 *
 * <pre>
 *  block   crc32c u32 | version u8 = 1 | level u8, plus 128 in the root | end of the content u16 | content | zeros
 *  level 0 (log id - previous log id in the block v | length v | {@link Chunk}) ...
 *  above   (log id i64 | offset i64 | LSN i64 | timestamp i64 | record time i64 | append time i64 | block number i32) ...
 *          the keys of the first batch below each child, and the two highest times of a {@link RecordTimeSearch}
 * </pre>
 *
 * The checksum covers the id of the file (i64), the number of the block (i32) and the rest of the block, so a block of another file
 * or in another place is recognised as damage.
 *
 * <p>A {@code LayerFile} has the same blocks, with another content and no range of LSNs.
 */
public final class IndexFile {
    public static final int BLOCK_BYTES = 4096;
    public static final int HEADER_BYTES = 8;
    static final int CHILD_BYTES = 6 * Long.BYTES + Integer.BYTES;
    public static final String COPY_SUFFIX = ".copy";

    private static final int VERSION = 1;
    private static final int ROOT = 128;
    private static final Pattern NAME =
            Pattern.compile("\\d{20}-\\d{20}-([0-9a-f]{16})\\.batches|([0-9a-f]{16})\\.logs");

    public final long fromLsn;
    public final long toLsn; // exclusive
    public final long id; // random, because members write different files for the same range
    public final int blocks;
    public final long entries; // batches, or the logs of a layer
    public final String name;

    /** About how many of the batches have been removed since. Written by the maintenance only. */
    public volatile long deadBatches;

    /** The last block, once it has been read. */
    volatile byte @Nullable [] root;

    public IndexFile(long fromLsn, long toLsn, long id, int blocks, long batches) {
        this(name(fromLsn, toLsn, id), fromLsn, toLsn, id, blocks, batches);
    }

    private IndexFile(String name, long fromLsn, long toLsn, long id, int blocks, long entries) {
        this.fromLsn = fromLsn;
        this.toLsn = toLsn;
        this.id = id;
        this.blocks = blocks;
        this.entries = entries;
        this.name = name;
    }

    public static IndexFile layer(long id, int blocks, long entries) {
        return new IndexFile(layerName(id), 0, 0, id, blocks, entries);
    }

    public static String layerName(long id) {
        return String.format(Locale.ROOT, "%016x.logs", id);
    }

    static String name(long fromLsn, long toLsn, long id) {
        return String.format(Locale.ROOT, "%020d-%020d-%016x.batches", fromLsn, toLsn, id);
    }

    /** Returns the id in the name of an index file, or null if this is another name. */
    public static @Nullable Long idIn(String name) {
        Matcher parts = NAME.matcher(name);
        return parts.matches() ? Long.parseUnsignedLong(parts.group(isLayer(name) ? 2 : 1), 16) : null;
    }

    /** Returns the name of the index file to which a file, its copy or a temporary file belongs, or null if there is none. */
    static @Nullable String nameIn(String name) {
        Matcher start = NAME.matcher(name);
        return start.lookingAt() ? start.group() : null;
    }

    public static boolean isLayer(String name) {
        return name.endsWith(".logs");
    }

    public long bytes() {
        return (long) blocks * BLOCK_BYTES;
    }

    long liveBatches() {
        return Math.max(0, entries - deadBatches);
    }

    /** Fills in the header of a block. */
    public static void seal(byte[] block, long id, int number, int level, boolean isRoot, int end) {
        ByteBuffer header = ByteBuffer.wrap(block);
        header.put(4, (byte) VERSION)
                .put(5, (byte) (level + (isRoot ? ROOT : 0)))
                .putShort(6, (short) end);
        header.putInt(0, checksum(block, id, number));
    }

    /** Returns whether this is the block with that number of a file with that many. */
    public static boolean isIntact(byte[] block, long id, int number, int blocks) {
        return ByteBuffer.wrap(block).getInt(0) == checksum(block, id, number)
                && block[4] == VERSION
                && ((block[5] & ROOT) != 0) == (number == blocks - 1);
    }

    static int level(byte[] block) {
        return block[5] & (ROOT - 1);
    }

    public static int end(byte[] block) {
        return ByteBuffer.wrap(block).getShort(6);
    }

    private static int checksum(byte[] block, long id, int number) {
        CRC32C crc = new CRC32C();
        crc.update(ByteBuffer.allocate(12).putLong(id).putInt(number).array());
        crc.update(block, Integer.BYTES, BLOCK_BYTES - Integer.BYTES);
        return (int) crc.getValue();
    }
}
