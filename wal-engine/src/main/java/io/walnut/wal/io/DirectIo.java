package io.walnut.wal.io;

import io.walnut.wal.internal.format.Blocks;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Files that are read or written once, in bulk. Keeping them in the page cache would take much processor time, and push out
 * what readers need.
 */
public final class DirectIo {
    /** Positions and lengths of direct I/O are multiples of this. */
    public static final int ALIGNMENT = Blocks.BYTES;

    private final boolean supported;

    /** For files on the file system of this directory. */
    public DirectIo(Path directory) {
        supported = FileChannelStorage.supportsDirectBlocks(directory);
    }

    /** Opens a file for reading, with direct I/O if the file system allows it. */
    public FileChannel open(Path file) throws IOException {
        if (supported && DirectOption.INSTANCE.isPresent()) {
            try {
                return FileChannel.open(file, StandardOpenOption.READ, DirectOption.INSTANCE.get());
            } catch (UnsupportedOperationException | FileSystemException e) {
                // If the reason is not direct I/O, the next call reports it.
            }
        }
        return FileChannel.open(file);
    }

    /** Gives up the cached pages of a file that was written and synced, so that the next file can use them. Only on Linux. */
    public static void forget(Path file) {
        LinuxFiles.dropFromCache(file);
    }

    /**
     * Hands the written pages of a file to the disk, and waits for that. This is cheaper than a sync, and does not make them durable.
     * Only on Linux.
     *
     * @return false if it fails for any reason. A sync of a channel that was open before then reports the reasons that matter
     */
    public static boolean writeOut(Path file) {
        return LinuxFiles.writeOut(file);
    }

    /** Returns a buffer that direct I/O can use without a copy. Its size must be aligned. */
    public static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocateDirect(bytes + ALIGNMENT)
                .alignedSlice(ALIGNMENT)
                .slice(0, bytes);
    }
}
