package io.walnut.node.raft.snapshot;

import com.google.common.hash.Hashing;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.tool.SegmentFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * The image, a segment or an index file of a snapshot.
 *
 * @param stamp recognises the file without reading all of it: a hash of its length, its time of modification and its two ends,
 *     which hold checksums and the segment's random salt. The name will not do, because members use the same names, and a
 *     repair or a cleaning rewrites a file
 */
public record SnapshotFile(String name, long bytes, String stamp) {
    /** Smaller parts cost more switches between threads, and larger ones keep appends waiting for the disk. */
    static final int PART_BYTES = 512 << 10;

    private static final int END_BYTES = 4096;
    private static final Pattern NAME = Pattern.compile("image|(earlier-)?\\d{20}\\.seg");
    private static final Pattern STAMP = Pattern.compile("[0-9a-f]{64}");

    /** Names and stamps come from other machines, and become parts of paths. */
    public SnapshotFile {
        if (!(NAME.matcher(name).matches() || IndexMaintenance.isFileName(name))
                || !STAMP.matcher(stamp).matches()
                || bytes < 0) {
            throw new IllegalArgumentException("found the file '" + name + "' of " + bytes + " bytes with the stamp '"
                    + stamp + "', expected an image, a segment or an index file");
        }
    }

    public static SnapshotFile of(Path path) throws IOException {
        try (FileChannel file = FileChannel.open(path)) {
            long bytes = file.size();
            return new SnapshotFile(
                    String.valueOf(path.getFileName()),
                    bytes,
                    Hashing.sha256()
                            .newHasher()
                            .putLong(bytes)
                            .putLong(Files.getLastModifiedTime(path).to(TimeUnit.NANOSECONDS))
                            .putBytes(read(file, 0, ByteBuffer.allocate(END_BYTES)))
                            .putBytes(read(file, Math.max(0, bytes - END_BYTES), ByteBuffer.allocate(END_BYTES)))
                            .hash()
                            .toString());
        }
    }

    /** Fills the buffer, unless the file ends before, and returns it ready to be read. */
    static ByteBuffer read(FileChannel file, long position, ByteBuffer buffer) throws IOException {
        buffer.clear();
        long length = file.size(); // direct I/O cannot read on from an end that is not aligned
        int read = 0;
        while (buffer.hasRemaining() && read >= 0 && position + buffer.position() < length) {
            read = file.read(buffer, position + buffer.position());
        }
        return buffer.flip();
    }

    /** Checks a copy against the checksums that the file got when it was written. Returns its LSNs if it is a segment. */
    public LsnRange verify(Path copy) throws IOException {
        if (name.equals(SnapshotImage.FILE_NAME)) {
            SnapshotImage _ = SnapshotImage.readHeader(copy);
            return new LsnRange(0, 0);
        }
        if (IndexMaintenance.isFileName(name)) {
            Path absolute = copy.toAbsolutePath();
            try (Storage directory = FileChannelStorage.existing(Objects.requireNonNull(absolute.getParent()));
                    StorageFile file = directory.open(String.valueOf(absolute.getFileName()), false)) {
                IndexMaintenance.verify(name, file);
            } catch (MalformedException e) {
                throw new WalCorruptException(copy + ": " + e.getMessage());
            }
            return new LsnRange(0, 0);
        }
        return SegmentFile.verify(copy);
    }
}
