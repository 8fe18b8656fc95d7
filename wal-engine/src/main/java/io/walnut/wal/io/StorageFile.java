package io.walnut.wal.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;

/**
 * An open file. Several threads may read and write it at the same time; threads that write the same bytes must coordinate
 * among themselves.
 */
public interface StorageFile extends AutoCloseable {

    /**
     * Reads into the buffer until it is full or the end of the file is reached.
     *
     * @return number of bytes read: fewer than requested only if the file ends there, 0 at or beyond the end of the file
     */
    int read(ByteBuffer target, long position) throws IOException;

    /**
     * Reads like {@link #read}, but bypasses the page cache if the file system supports that. Meant for large amounts of data
     * that are read once. An unaligned call is an ordinary read.
     *
     * @param target a direct buffer whose address and remaining size are multiples of 4,096
     * @param position a multiple of 4,096
     */
    default int readPastCache(ByteBuffer target, long position) throws IOException {
        return read(target, position);
    }

    /**
     * Writes all remaining bytes of the buffer. They are durable after {@link #sync}.
     *
     * @throws StorageFullException if the disk or the quota is full; some of the bytes may have been written
     */
    void write(ByteBuffer source, long position) throws IOException;

    /**
     * Writes all remaining bytes of the buffer and makes them durable, and possibly other bytes of the file too. Several
     * threads may call this at the same time.
     *
     * @throws StorageFullException if the disk or the quota is full; some of the bytes may have been written
     * @throws StorageInterruptedException if the calling thread was interrupted. The bytes may or may not be durable, and a
     *     failure may have gone unnoticed, so the caller must write them again
     */
    default void writeDurably(ByteBuffer source, long position) throws IOException {
        write(source, position);
        sync();
    }

    /**
     * Forces the data of the file to the device, with the metadata needed to read it (the length). An interrupt does not end
     * the call; the interrupt flag stays set.
     */
    void sync() throws IOException;

    /**
     * Tells the file that no more writes are expected, so that it can close descriptors that it keeps for them. A later write
     * still works.
     */
    default void endDurableWrites() {}

    /**
     * Gives a new, empty file a length and the disk space for it, without writing to it. It reads as zeros.
     *
     * @return false if that is not possible; the caller then writes zeros
     */
    default boolean reserve(long bytes) {
        return false;
    }

    /** Truncates the file to the given length, or extends it with zeros. */
    void setLength(long bytes) throws IOException;

    long length() throws IOException;

    /** Maps a range of the file for reading. The mapping lasts until the arena is closed. */
    MemorySegment map(Arena arena, long position, long bytes) throws IOException;

    @Override
    void close() throws IOException;
}
