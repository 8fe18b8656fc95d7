package io.walnut.node.raft.snapshot;

import com.google.common.io.ByteStreams;
import io.walnut.node.raft.entry.SkipAttribute;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.wal.LsnRange;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.image.ImagePacks;
import io.walnut.wal.tool.SegmentFile;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;

/**
 * The fields of a snapshot's file {@code image}, except the state, which is only streamed:
 *
 * <pre>
 *  "WSN1" | term u64 | index u64 | needed LSN u64
 *         | configuration: length u32, LogEntryProto
 *         | segments: count u32, then each: name length u16, name; ascending
 *         | from "WSN2" on: index files, in the same form
 *         | state: everything up to the last 4 bytes
 *         | CRC32C u32 over everything before it
 * </pre>
 *
 * Big endian. The fourth byte is the version; later versions must keep the first three and the checksum. Version 2
 * is written only if there are index files, so that older nodes can read snapshots until then. Version 3 has the same layout, and is
 * written if the configuration lists skipped entries, which older programs would replay or lose.
 *
 * @param neededLsn the lowest LSN that the state needs, or {@code Long.MAX_VALUE} if it needs none
 * @param configuration the serialized configuration entry in force, or empty if none has been applied yet
 * @param segments the names of the WAL segments in the same directory, in LSN order
 * @param indexFiles the names of the index files in the same directory
 */
public record SnapshotImage(
        long term,
        long index,
        long neededLsn,
        ByteBuffer configuration,
        List<String> segments,
        List<String> indexFiles) {
    public static final String FILE_NAME = "image";
    private static final int MAGIC = 0x57534e31; // "WSN1"
    private static final int MAGIC_WITH_INDEX = MAGIC + 1;
    private static final int MAGIC_WITH_SKIPS = MAGIC + 2;
    private static final int BUFFER_BYTES = 1 << 16;

    public SnapshotImage {
        segments = List.copyOf(segments);
        indexFiles = List.copyOf(indexFiles);
    }

    /** Returns the names of all files of the snapshot except the image: the segments, then the index files. */
    public List<String> files() {
        return Stream.concat(segments.stream(), indexFiles.stream()).toList();
    }

    /** Checks that segments with these LSNs hold all that the snapshot needs. They do not if the WAL had a hole. */
    public void requireCoveredBy(List<LsnRange> ranges) throws WalCorruptException {
        long next = Math.min(index, neededLsn);
        for (LsnRange range : ranges) {
            if (range.from() > next) {
                break;
            }
            next = range.to();
        }
        if (next <= index || ranges.size() != segments.size()) {
            throw new WalCorruptException("the snapshot at index " + index + " lacks entry " + next);
        }
    }

    /** The same for the segments in a directory, which must also have the index files. */
    public void requireCoveredIn(Path directory) throws IOException {
        List<LsnRange> ranges = new ArrayList<>();
        for (String name : segments) {
            ranges.add(SegmentFile.range(directory.resolve(name)));
        }
        requireCoveredBy(ranges);
        for (String name : indexFiles) {
            if (!Files.exists(directory.resolve(name))) {
                throw new WalCorruptException("the snapshot at index " + index + " lacks the index file " + name);
            }
        }
    }

    private int magic() throws IOException {
        if (SkipAttribute.isIn(LogEntryProto.parseFrom(configuration.duplicate()))) {
            return MAGIC_WITH_SKIPS;
        }
        return indexFiles.isEmpty() ? MAGIC : MAGIC_WITH_INDEX;
    }

    /** Writes the fields of {@code head}, and then {@code state}. The file is synced on return. */
    static void write(Path file, SnapshotImage head, ReplicatedState.Capture state) throws IOException {
        CRC32C crc = new CRC32C();
        try (OutputStream raw = new BufferedOutputStream(
                Files.newOutputStream(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), BUFFER_BYTES)) {
            DataOutputStream out = new DataOutputStream(new CheckedOutputStream(raw, crc));
            int magic = head.magic();
            out.writeInt(magic);
            out.writeLong(head.term);
            out.writeLong(head.index);
            out.writeLong(head.neededLsn);
            byte[] configuration = bytes(head.configuration);
            out.writeInt(configuration.length);
            out.write(configuration);
            writeNames(out, head.segments);
            if (magic != MAGIC) {
                writeNames(out, head.indexFiles);
            }
            state.writeTo(out);
            out.flush();
            new DataOutputStream(raw).writeInt((int) crc.getValue());
        }
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            channel.force(true);
        }
    }

    /**
     * Verifies a file of any size, and returns the fields before the state.
     *
     * @throws IOException if it is damaged or not a snapshot
     */
    public static SnapshotImage readHeader(Path file) throws IOException {
        try (FileChannel channel = FileChannel.open(file)) {
            return parseHeader(verified(file, channel));
        }
    }

    /** Like {@link #readHeader}, and also streams the state into {@code target}, which a damaged file leaves unchanged. */
    public static SnapshotImage load(Path file, ReplicatedState target) throws IOException {
        try (FileChannel channel = FileChannel.open(file)) {
            return load(file, channel, target);
        }
    }

    /** Reads as much as it needs from the serialized state. */
    public interface StateReader<T, E extends Exception> {
        T read(InputStream state) throws IOException, E;
    }

    /** Verifies a file, and streams its state to {@code reader}. */
    public static <T, E extends Exception> T readState(Path file, StateReader<T, E> reader) throws IOException, E {
        try (FileChannel channel = FileChannel.open(file)) {
            DataInputStream in = verified(file, channel);
            SnapshotImage _ = parseHeader(in);
            return reader.read(in);
        }
    }

    /** Returns the packs that the state knows. Needs little heap. */
    public static List<PackUsage> packs(Path file) throws IOException {
        return readLogs(file, ImagePacks::read);
    }

    public static List<BackupMark> backupMarks(Path file) throws IOException {
        return readLogs(file, ImagePacks::backupMarks);
    }

    public static int stateVersion(Path file) throws IOException {
        return readLogs(file, ImagePacks::stateVersion);
    }

    private static <T> T readLogs(Path file, StateReader<T, MalformedException> reader) throws IOException {
        try {
            return readState(file, reader);
        } catch (MalformedException e) {
            throw new IOException(
                    "cannot read the snapshot: " + e.getMessage() + "; use the Walnut that the node runs", e);
        }
    }

    /** Loads a file that is already open, and may have been moved since. */
    static SnapshotImage load(Path file, FileChannel channel, ReplicatedState target) throws IOException {
        DataInputStream in = verified(file, channel);
        SnapshotImage header = parseHeader(in);
        target.load(in, Objects.requireNonNull(file.toAbsolutePath().getParent()));
        return header;
    }

    /**
     * Checks the checksum and the version, and returns the bytes before the checksum. The file is read twice, so
     * that no length is trusted and no state is replaced before the checksum is known to be right.
     */
    private static DataInputStream verified(Path file, FileChannel channel) throws IOException {
        long end = channel.size() - Integer.BYTES;
        int magic = end >= Integer.BYTES && intAt(channel, end) == crc(channel, end) ? intAt(channel, 0) : 0;
        if (magic >>> Byte.SIZE == MAGIC >>> Byte.SIZE && magic > MAGIC_WITH_SKIPS) {
            throw new UnsupportedVersionException(file + ": the snapshot has version " + (magic - MAGIC + 1)
                    + ", but this program reads versions 1 to 3; use a newer Walnut");
        }
        if (magic < MAGIC || magic > MAGIC_WITH_SKIPS) {
            throw new WalCorruptException(file + ": the snapshot is damaged: its checksum or its format is wrong");
        }
        return new DataInputStream(new BufferedInputStream(range(channel, 0, end), BUFFER_BYTES));
    }

    private static SnapshotImage parseHeader(DataInputStream in) throws IOException {
        int magic = in.readInt();
        long term = in.readLong();
        long index = in.readLong();
        long neededLsn = in.readLong();
        ByteBuffer configuration = ByteBuffer.wrap(in.readNBytes(in.readInt())).asReadOnlyBuffer();
        List<String> segments = readNames(in);
        List<String> indexFiles = magic == MAGIC ? List.of() : readNames(in);
        return new SnapshotImage(term, index, neededLsn, configuration, segments, indexFiles);
    }

    private static void writeNames(DataOutputStream out, List<String> names) throws IOException {
        out.writeInt(names.size());
        for (String name : names) {
            byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
            out.writeShort(bytes.length);
            out.write(bytes);
        }
    }

    private static List<String> readNames(DataInputStream in) throws IOException {
        List<String> names = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            names.add(new String(in.readNBytes(in.readUnsignedShort()), StandardCharsets.UTF_8));
        }
        return names;
    }

    private static InputStream range(FileChannel channel, long from, long to) throws IOException {
        return ByteStreams.limit(Channels.newInputStream(channel.position(from)), to - from);
    }

    private static int intAt(FileChannel channel, long position) throws IOException {
        return new DataInputStream(range(channel, position, position + Integer.BYTES)).readInt();
    }

    private static byte[] bytes(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes);
        return bytes;
    }

    private static int crc(FileChannel channel, long end) throws IOException {
        CRC32C crc = new CRC32C();
        InputStream in = range(channel, 0, end);
        byte[] buffer = new byte[BUFFER_BYTES];
        for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
            crc.update(buffer, 0, read);
        }
        return (int) crc.getValue();
    }
}
