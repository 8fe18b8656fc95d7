package io.walnut.node.raft.storage;

import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file of numbers that records how far a check has come. If it is missing, damaged or cannot be written, the only consequence is
 * that some of the work is repeated after a restart, so no method fails.
 *
 * <pre>
 *   CRC32C of the rest (4) | "PRG1" | numbers (8 each)          little-endian
 * </pre>
 */
public record ProgressFile(Path path) {
    private static final Logger LOG = LoggerFactory.getLogger(ProgressFile.class);
    private static final int MAGIC = 0x31475250;
    private static final int HEADER_BYTES = 2 * Integer.BYTES;
    private static final long MAX_BYTES = 64 << 20;

    /** Returns the numbers, or none if the file is missing or damaged. */
    public long[] read() {
        try {
            long size = Files.size(path);
            if (size >= HEADER_BYTES && size <= MAX_BYTES) {
                ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(path)).order(ByteOrder.LITTLE_ENDIAN);
                if (bytes.getInt() == checksum(bytes) && bytes.getInt() == MAGIC) {
                    long[] numbers = new long[bytes.remaining() / Long.BYTES];
                    bytes.asLongBuffer().get(numbers);
                    return numbers;
                }
            }
            LOG.info("{} is damaged or has another format; its check begins again", path);
        } catch (NoSuchFileException e) {
            LOG.debug("{} has not been written yet", path);
        } catch (IOException e) {
            LOG.info("cannot read {}; its check begins again: {}", path, e.toString());
        }
        return new long[0];
    }

    public void write(long... numbers) {
        ByteBuffer bytes =
                ByteBuffer.allocate(HEADER_BYTES + numbers.length * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(0).putInt(MAGIC).asLongBuffer().put(numbers);
        try {
            DurableFiles.replace(path, bytes.putInt(0, checksum(bytes)).clear());
        } catch (IOException e) {
            LOG.info("cannot write {}; a restart will repeat a part of its check: {}", path, e.toString());
        }
    }

    private static int checksum(ByteBuffer file) {
        CRC32C crc = new CRC32C();
        crc.update(file.duplicate().position(Integer.BYTES));
        return (int) crc.getValue();
    }
}
