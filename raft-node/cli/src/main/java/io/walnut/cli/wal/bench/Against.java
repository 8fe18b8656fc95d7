package io.walnut.cli.wal.bench;

import io.walnut.cli.wal.bench.RowResult.Reference;
import io.walnut.cli.wal.bench.RowResult.Unit;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** The reference with which a row is compared. */
enum Against {
    NOTHING,
    ONE_BLOCK,
    ONE_CHUNK,
    FOUR_CHUNKS,
    /** The checksum of memory, which is the minimum work of a verified read. */
    CHECKSUM;

    private static final int CHECKSUM_BYTES = 64 << 20; // more than fits into the CPU caches

    /** Measures the reference for about {@code length}. Returns null if there is none, or {@code fio} is not available. */
    @Nullable
    Reference measure(Fio fio, Duration length) {
        return switch (this) {
            case NOTHING -> null;
            case ONE_BLOCK -> fio.durableWrites(4, 1, Unit.OPS_PER_SECOND, length);
            case ONE_CHUNK -> fio.durableWrites(128, 1, Unit.BYTES_PER_SECOND, length);
            case FOUR_CHUNKS -> fio.durableWrites(128, 4, Unit.BYTES_PER_SECOND, length);
            case CHECKSUM -> checksum(length);
        };
    }

    private static Reference checksum(Duration length) {
        ByteBuffer bytes = ByteBuffer.allocateDirect(CHECKSUM_BYTES);
        CRC32C crc = new CRC32C();
        crc.update(bytes.clear()); // touches the pages
        long start = System.nanoTime();
        long end;
        long done = 0;
        do {
            crc.update(bytes.clear());
            done += CHECKSUM_BYTES;
            end = System.nanoTime();
        } while (end - start < length.toNanos());
        return new Reference("CRC32C of memory, one thread", done * 1e9 / (end - start), Unit.BYTES_PER_SECOND);
    }
}
