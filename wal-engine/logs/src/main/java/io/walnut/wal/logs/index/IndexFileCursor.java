package io.walnut.wal.logs.index;

import static io.walnut.wal.logs.index.IndexFile.BLOCK_BYTES;
import static io.walnut.wal.logs.index.IndexFile.CHILD_BYTES;
import static io.walnut.wal.logs.index.IndexFile.HEADER_BYTES;

import io.walnut.wal.logs.Varint;
import java.nio.ByteBuffer;
import java.util.OptionalLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the batches of an {@link IndexFile}, whether they are still live or not. The batch that a method returns is valid until the
 * next call. Failures are thrown as {@link java.io.UncheckedIOException}. For one thread.
 */
public final class IndexFileCursor {
    private final IndexDirectory directory;
    private final byte[] buffer = new byte[BLOCK_BYTES];
    private IndexFile file;
    private byte[] leaf = buffer;
    private int leafNumber;
    private int leafEnd;
    private int nextChunk; // position in the leaf
    private long logId;
    private @Nullable Chunk chunk;

    public IndexFileCursor(IndexDirectory directory, IndexFile file) {
        this.directory = directory;
        this.file = file;
    }

    /** Changes to another file. The next call must be a search. */
    void open(IndexFile other) {
        file = other;
    }

    IndexFile file() {
        return file;
    }

    /** Returns the log of the current batch. */
    public long logId() {
        return logId;
    }

    /** Returns the position of a key among the numbers that describe a child. The first is the log id. */
    static int column(SearchKey key) {
        return switch (key) {
            case OFFSET -> 1;
            case LSN -> 2;
            case TIME -> 3;
        };
    }

    /** Returns the key of the first batch that the file has of a log, if it has any. */
    OptionalLong firstKey(long log, SearchKey key) {
        byte[] root = root();
        if (IndexFile.level(root) > 0 && ByteBuffer.wrap(root).getLong(HEADER_BYTES) == log) {
            return OptionalLong.of(ByteBuffer.wrap(root).getLong(HEADER_BYTES + column(key) * Long.BYTES));
        }
        Chunk first = seek(log, SearchKey.OFFSET, 0);
        return first != null && logId == log ? OptionalLong.of(first.first(key)) : OptionalLong.empty();
    }

    /** Goes to the first batch of a log that reaches a key, or else to the first batch of a later log. Null at the end. */
    public @Nullable Chunk seek(long log, SearchKey key, long value) {
        int number = file.blocks - 1;
        byte[] block = root();
        while (IndexFile.level(block) > 0) {
            number = child(block, log, key, value);
            directory.read(file, number, buffer);
            block = buffer;
        }
        enter(block, number);
        skipChunksBefore(log, key, value);
        Chunk batch = next();
        while (batch != null && (logId < log || (logId == log && !batch.reaches(key, value)))) {
            if (logId < log) {
                chunk = null;
            }
            batch = next();
        }
        return batch;
    }

    /** Returns the last child that begins below the target, or the first one. */
    private static int child(byte[] block, long log, SearchKey key, long value) {
        ByteBuffer children = ByteBuffer.wrap(block);
        int low = 0;
        int high = (IndexFile.end(block) - HEADER_BYTES) / CHILD_BYTES - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            int at = HEADER_BYTES + middle * CHILD_BYTES;
            long childLog = children.getLong(at);
            if (childLog < log || (childLog == log && children.getLong(at + column(key) * Long.BYTES) < value)) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return children.getInt(HEADER_BYTES + (low + 1) * CHILD_BYTES - Integer.BYTES);
    }

    /** Stops in front of the last chunk of the leaf that begins below the target. */
    private void skipChunksBefore(long log, SearchKey key, long value) {
        int stopAt = nextChunk;
        long logBeforeStop = logId;
        while (nextChunk < leafEnd) {
            int at = nextChunk;
            long logBefore = logId;
            int start = readChunkHeader();
            if (logId > log || (logId == log && new Chunk(leaf, start, nextChunk).first(key) >= value)) {
                break;
            }
            stopAt = at;
            logBeforeStop = logBefore;
        }
        nextChunk = stopAt;
        logId = logBeforeStop;
    }

    /** Passes on the batches that a leaf has of a log. Returns false as soon as the visitor does. The next call must be a search. */
    boolean visitLeaf(byte[] block, int number, long log, Predicate<Chunk> visitor) {
        enter(block, number);
        while (nextChunk < leafEnd) {
            int start = readChunkHeader();
            if (logId == log && !new Chunk(leaf, start, nextChunk).visit(SearchKey.OFFSET, 0, visitor)) {
                return false;
            }
        }
        return true;
    }

    /** Moves past the next chunk, and returns its position. */
    private int readChunkHeader() {
        var header = new Varint.Reader(leaf, nextChunk, leafEnd);
        logId += header.next();
        int length = (int) header.next();
        nextChunk = header.position() + length;
        return header.position();
    }

    /** Returns the next batch, or null at the end of the file. */
    public @Nullable Chunk next() {
        Chunk current = chunk;
        while (current == null || !current.next()) {
            if (nextChunk == leafEnd && !nextLeaf()) {
                chunk = null;
                return null;
            }
            int start = readChunkHeader();
            current = new Chunk(leaf, start, nextChunk);
            chunk = current;
        }
        return current;
    }

    private boolean nextLeaf() {
        while (leafNumber + 1 < file.blocks - 1) {
            directory.read(file, ++leafNumber, buffer);
            if (IndexFile.level(buffer) == 0) {
                enter(buffer, leafNumber);
                return true;
            }
        }
        return false;
    }

    private void enter(byte[] block, int number) {
        leaf = block;
        leafNumber = number;
        leafEnd = IndexFile.end(block);
        nextChunk = HEADER_BYTES;
        logId = 0;
        chunk = null;
    }

    byte[] root() {
        byte[] root = file.root;
        if (root == null) {
            root = new byte[BLOCK_BYTES];
            directory.read(file, file.blocks - 1, root);
            file.root = root;
        }
        return root;
    }
}
