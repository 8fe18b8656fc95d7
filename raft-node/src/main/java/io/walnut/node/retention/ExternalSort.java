package io.walnut.node.retention;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.walnut.wal.logs.check.Threshold;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.UUID;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Sorts more rows of longs than fit into memory. Sorted runs go to one temporary file, which is unlinked at once, so that a crash
 * leaves nothing behind. Each block of the file has a checksum, because a flipped bit here would remove the wrong record. First
 * {@link #add} all rows, then call {@link #next}. For one thread.
 */
final class ExternalSort implements Closeable {
    /** The merge keeps one block of each run in memory. */
    private static final int BLOCK_ROWS = 256;

    private static final int ROW_OVERHEAD_BYTES = 24;

    private final FileChannel file;
    private final int blockRows = Threshold.SORT_BLOCK_ROWS.or(BLOCK_ROWS);
    private final int width;
    private final long runRows;
    private final ArrayList<long[]> unsorted = new ArrayList<>();
    private final PriorityQueue<Run> runs = new PriorityQueue<>(Comparator.comparing(run -> run.row, Arrays::compare));

    /** @param width the number of longs in a row */
    ExternalSort(Path directory, int width, long memoryBytes) throws IOException {
        this.file = FileChannel.open(
                directory.resolve("sort-" + UUID.randomUUID() + ".tmp"), CREATE_NEW, READ, WRITE, DELETE_ON_CLOSE);
        this.width = width;
        this.runRows = Math.max(1, memoryBytes / (ROW_OVERHEAD_BYTES + (long) width * Long.BYTES));
    }

    void add(long... row) throws IOException {
        unsorted.add(row);
        if (unsorted.size() >= runRows) {
            writeRun();
        }
    }

    /** Returns the next row in lexicographic order, or null after the last. */
    long @Nullable [] next() throws IOException {
        if (!unsorted.isEmpty()) {
            writeRun();
            unsorted.trimToSize();
        }
        Run first = runs.poll();
        if (first == null) {
            return null;
        }
        long[] row = first.row;
        if (first.advance()) {
            runs.add(first);
        }
        return row;
    }

    private void writeRun() throws IOException {
        unsorted.sort(Arrays::compare);
        var run = new Run(file.position(), unsorted.size());
        for (int from = 0; from < unsorted.size(); from += blockRows) {
            List<long[]> rows = unsorted.subList(from, Math.min(unsorted.size(), from + blockRows));
            ByteBuffer block = newBlock(rows.size());
            rows.forEach(row -> Arrays.stream(row).forEach(block::putLong));
            block.putInt(checksum(block, file.position())).flip();
            while (block.hasRemaining()) {
                int _ = file.write(block);
            }
        }
        unsorted.clear();
        if (run.advance()) {
            runs.add(run);
        }
    }

    private ByteBuffer newBlock(int rows) {
        return ByteBuffer.allocate(rows * width * Long.BYTES + Integer.BYTES);
    }

    private static int checksum(ByteBuffer block, long position) {
        var crc = new CRC32C();
        crc.update(block.slice(0, block.capacity() - Integer.BYTES));
        return (int) crc.getValue() ^ Long.hashCode(position);
    }

    /** Reads one sorted run. */
    private final class Run {
        private long position;
        private int unread;
        private ByteBuffer block = ByteBuffer.allocate(0);
        long[] row = {};

        Run(long position, int rows) {
            this.position = position;
            this.unread = rows;
        }

        boolean advance() throws IOException {
            if (block.remaining() <= Integer.BYTES) {
                if (unread == 0) {
                    return false;
                }
                readBlock();
            }
            row = new long[width];
            Arrays.setAll(row, _ -> block.getLong());
            return true;
        }

        private void readBlock() throws IOException {
            int rows = Math.min(unread, blockRows);
            block = newBlock(rows);
            while (block.hasRemaining()) {
                if (file.read(block, position + block.position()) < 0) {
                    throw new EOFException("a temporary file is shorter than what was written to it");
                }
            }
            if (block.flip().getInt(block.capacity() - Integer.BYTES) != checksum(block, position)) {
                throw new IOException("a temporary file does not have the bytes that were written to it");
            }
            position += block.capacity();
            unread -= rows;
        }
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
