package io.walnut.wal.logs.index;

import static io.walnut.wal.logs.index.IndexFile.BLOCK_BYTES;
import static io.walnut.wal.logs.index.IndexFile.CHILD_BYTES;
import static io.walnut.wal.logs.index.IndexFile.HEADER_BYTES;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.Varint;
import io.walnut.wal.logs.check.Threshold;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** Writes an {@link IndexFile} and its copy in one pass, with one block of memory for each level. For one thread. */
public final class IndexFileWriter implements Closeable {
    public final String name;

    private final long fromLsn;
    private final long toLsn;
    private final long id = ThreadLocalRandom.current().nextLong();
    private final IndexDirectory.Output output;
    private final List<Block> levels = new ArrayList<>(List.of(new Block()));
    private final int fullChunkBytes = Threshold.CHUNK_BYTES.or(Chunk.FULL_BYTES);
    private final int leafBytes = Threshold.INDEX_LEAF_BYTES.or(BLOCK_BYTES);
    private final int children = Threshold.INDEX_CHILDREN.or((BLOCK_BYTES - HEADER_BYTES) / CHILD_BYTES);
    private int blocks;
    private long batches;

    private final byte[] chunk = new byte[Chunk.FULL_BYTES + Chunk.MAX_BATCH_BYTES];
    private int chunkBytes;
    private long logId;
    private long logIdInLeaf; // of the last chunk in the current leaf
    private long endOffset;
    private long lsn;
    private long timestampMs;

    /** The block that is being filled on a level, and the keys of the first batch below it. */
    private static final class Block {
        final byte[] bytes = new byte[BLOCK_BYTES];
        final long[] keys = new long[4];
        int end = HEADER_BYTES;

        // The highest values of any batch below the block.
        long recordMs = Long.MIN_VALUE;
        long appendMs = Long.MIN_VALUE;

        void include(long highestRecordMs, long usedAppendMs) {
            recordMs = Math.max(recordMs, highestRecordMs);
            appendMs = Math.max(appendMs, usedAppendMs);
        }
    }

    public IndexFileWriter(IndexDirectory directory, long fromLsn, long toLsn) throws IOException {
        this.fromLsn = fromLsn;
        this.toLsn = toLsn;
        this.name = IndexFile.name(fromLsn, toLsn, id);
        this.output = directory.create(List.of(name, name + IndexFile.COPY_SUFFIX));
    }

    /**
     * Adds the next batch.
     *
     * @throws IllegalArgumentException if it is out of order, or outside the range of the file
     */
    public void add(long batchLogId, BatchLocation batch) throws IOException {
        boolean follows = batchLogId == logId
                ? batch.baseOffset() >= endOffset && batch.lsn() >= lsn && batch.timestampMs() >= timestampMs
                : batchLogId > logId;
        if (!follows || batch.count() < 1 || batch.lsn() < fromLsn || batch.lsn() >= toLsn) {
            throw new IllegalArgumentException("found " + batch + " of log " + batchLogId + " after offset " + endOffset
                    + " of log " + logId + ", expected a later batch with an LSN from " + fromLsn + " to " + toLsn);
        }
        if (batchLogId != logId || chunkBytes >= fullChunkBytes) {
            closeChunk();
        }
        chunkBytes = chunkBytes == 0
                ? Chunk.putFirst(chunk, batch)
                : Chunk.putNext(chunk, chunkBytes, batch, endOffset, lsn, timestampMs);
        logId = batchLogId;
        endOffset = batch.endOffset();
        lsn = batch.lsn();
        timestampMs = batch.timestampMs();
        batches++;
    }

    private void closeChunk() throws IOException {
        if (chunkBytes == 0) {
            return;
        }
        Block leaf = levels.getFirst();
        if (leaf.end > HEADER_BYTES
                && leaf.end + Varint.size(logId - logIdInLeaf) + Varint.size(chunkBytes) + chunkBytes > leafBytes) {
            closeBlock(0);
        }
        if (leaf.end == HEADER_BYTES) {
            Chunk first = new Chunk(chunk, 0, chunkBytes);
            logIdInLeaf = 0;
            leaf.keys[0] = logId;
            for (SearchKey key : SearchKey.values()) {
                leaf.keys[IndexFileCursor.column(key)] = first.first(key);
            }
        }
        for (Chunk batch = new Chunk(chunk, 0, chunkBytes); batch.next(); ) {
            leaf.include(batch.highestRecordMs, batch.usedAppendMs());
        }
        int at = Varint.put(leaf.bytes, Varint.put(leaf.bytes, leaf.end, logId - logIdInLeaf), chunkBytes);
        System.arraycopy(chunk, 0, leaf.bytes, at, chunkBytes);
        leaf.end = at + chunkBytes;
        logIdInLeaf = logId;
        chunkBytes = 0;
    }

    /** Writes the block of a level, and enters it into the block above. */
    private void closeBlock(int level) throws IOException {
        int number = write(level, false);
        if (level + 1 == levels.size()) {
            levels.add(new Block());
        }
        Block parent = levels.get(level + 1);
        if (parent.end == HEADER_BYTES + children * CHILD_BYTES) {
            closeBlock(level + 1);
        }
        Block closed = levels.get(level);
        long[] keys = closed.keys;
        if (parent.end == HEADER_BYTES) {
            System.arraycopy(keys, 0, parent.keys, 0, keys.length);
        }
        ByteBuffer child = ByteBuffer.wrap(parent.bytes, parent.end, CHILD_BYTES);
        Arrays.stream(keys).forEach(child::putLong);
        child.putLong(closed.recordMs).putLong(closed.appendMs).putInt(number);
        parent.include(closed.recordMs, closed.appendMs);
        closed.recordMs = Long.MIN_VALUE;
        closed.appendMs = Long.MIN_VALUE;
        parent.end += CHILD_BYTES;
    }

    private int write(int level, boolean isRoot) throws IOException {
        Block block = levels.get(level);
        Arrays.fill(block.bytes, block.end, BLOCK_BYTES, (byte) 0);
        IndexFile.seal(block.bytes, id, blocks, level, isRoot, block.end);
        output.write(block.bytes);
        block.end = HEADER_BYTES;
        return blocks++;
    }

    /** Makes the file durable. Returns null if it has no batches; {@link #close} then deletes it. */
    public @Nullable IndexFile finish() throws IOException {
        if (batches == 0) {
            return null;
        }
        closeChunk();
        for (int level = 0; level < levels.size() - 1; level++) {
            closeBlock(level);
        }
        int _ = write(levels.size() - 1, true);
        output.finish();
        return new IndexFile(fromLsn, toLsn, id, blocks, batches);
    }

    /** Deletes the file unless it was finished. */
    @Override
    public void close() throws IOException {
        output.close();
    }
}
