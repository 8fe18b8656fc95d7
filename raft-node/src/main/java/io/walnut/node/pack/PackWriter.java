package io.walnut.node.pack;

import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.zip.CRC32C;

/** Joins extents into a pack. It works in the heap, so that a member whose disk is full can still archive. */
public final class PackWriter {
    private PackWriter() {}

    /** The content of a pack, and the command that adds it to the state. */
    public record Encoded(ByteBuffer bytes, Command.Archive command) {}

    /** Empties the writers, each of which must have a batch. */
    public static Encoded encode(PackId id, String history, List<ExtentWriter> writers) {
        ByteBuffer bytes = ByteBuffer.allocate(
                writers.stream().mapToInt(ExtentWriter::length).reduce(0, Math::addExact));
        List<Extent> extents = new ArrayList<>();
        writers.stream()
                .sorted(Comparator.comparingLong(ExtentWriter::logId).thenComparingLong(ExtentWriter::endOffset))
                .forEachOrdered(writer -> extents.add(writer.moveTo(bytes, id)));
        bytes.flip();
        return new Encoded(
                bytes, new Command.Archive(new Pack(id, history, bytes.remaining(), crc32c(bytes)), extents));
    }

    /** Returns the checksum of the remaining bytes, without moving the position. */
    public static int crc32c(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }
}
