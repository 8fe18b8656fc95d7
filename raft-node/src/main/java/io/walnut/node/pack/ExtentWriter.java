package io.walnut.node.pack;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Encodes the batches of one log into blocks, and copies their bytes. For one thread. */
public final class ExtentWriter {
    private static final Logger LOG = LoggerFactory.getLogger(ExtentWriter.class);

    /** Without room for the header of its array, a block of 1 MiB would take two regions of a G1 heap. */
    private static final int ARRAY_HEADER_BYTES = 32;

    private final long logId;
    private final int blockBytes;
    private final List<Block> blocks = new ArrayList<>();
    private long endOffset;
    private @Nullable LiveOffsets live;
    private boolean keepsDeadRecords;

    private static final class Block {
        ByteBuffer bytes;
        BatchSummary summary;
        BatchLocation last = ArchiveBlock.BEFORE_FIRST;
        int batches;

        Block(BatchSummary summary, int capacity) {
            this.summary = summary;
            this.bytes = ByteBuffer.allocate(capacity);
        }
    }

    /** Only a block with a single batch exceeds {@code blockBytes}. */
    public ExtentWriter(long logId, long fromOffset, int blockBytes) {
        this.logId = logId;
        this.endOffset = fromOffset;
        this.blockBytes = blockBytes - ARRAY_HEADER_BYTES;
    }

    /**
     * Makes this writer erase dead records from the batches added from now on: those before the extent, and those that the log has removed.
     */
    public ExtentWriter withoutDeadRecords(LogStateMachine state) {
        if (state.supports(StateVersion.REDUCED_ENTRIES)) {
            state.batches()
                    .keptSpan(logId)
                    .ifPresent(log ->
                            live = new LiveOffsets(endOffset, log.compaction().removed()));
        }
        return this;
    }

    public long logId() {
        return logId;
    }

    public long endOffset() {
        return endOffset;
    }

    /** Adds those batches of the blocks that end after {@link #endOffset}. */
    public void addAll(List<ArchiveBlock> old) {
        old.forEach(block -> block.from(endOffset, ArchiveBlock.MAX_BATCHES).forEach(this::add));
    }

    public void add(ArchivedBatch whole) {
        ArchivedBatch batch = reduce(whole);
        int needed = ArchiveBlock.MAX_HEADER_BYTES + batch.length();
        Block block = blocks.isEmpty() ? null : blocks.getLast();
        if (block == null
                || block.batches == ArchiveBlock.MAX_BATCHES
                || block.bytes.position() + needed > blockBytes) {
            // Most extents of a pack with many logs are small, so only a later block begins with the size of the one
            // before it.
            block = new Block(
                    batch.summary(endOffset),
                    Math.max(needed, block == null ? 0 : Math.min(blockBytes, block.bytes.capacity())));
            blocks.add(block);
        } else {
            block.summary = block.summary.then(batch.summary(endOffset));
        }
        if (block.bytes.remaining() < needed) {
            block.bytes = ByteBuffer.allocate(Math.min(blockBytes, block.bytes.capacity() * 3 / 2 + needed))
                    .put(block.bytes.flip());
        }
        ArchiveBlock.put(block.bytes, batch, block.last);
        block.last = batch.location();
        block.batches++;
        endOffset = batch.location().endOffset();
    }

    private ArchivedBatch reduce(ArchivedBatch whole) {
        try {
            return live == null ? whole : whole.withOnly(live);
        } catch (IOException e) {
            LOG.warn(
                    "archive: log-id={} offset={}: keeping the removed records of a batch that cannot be decoded: {}",
                    logId,
                    whole.location().baseOffset(),
                    e.getMessage());
            keepsDeadRecords = true;
            return whole;
        }
    }

    /** Whether {@link #withoutDeadRecords} has failed for a batch. */
    public boolean keepsDeadRecords() {
        return keepsDeadRecords;
    }

    int length() {
        return ExtentTable.bytes(blocks.size())
                + blocks.stream().mapToInt(block -> block.bytes.position()).sum();
    }

    /** Appends the extent to a pack, and releases the blocks. There must be at least one batch. */
    Extent moveTo(ByteBuffer pack, PackId id) {
        int start = pack.position();
        ByteBuffer table = pack.slice(start, ExtentTable.bytes(blocks.size()));
        pack.position(start + table.remaining());
        List<ExtentTable.Row> rows = new ArrayList<>();
        for (Block block : blocks) {
            ByteBuffer bytes = block.bytes.flip();
            rows.add(new ExtentTable.Row(pack.position(), bytes.remaining(), PackWriter.crc32c(bytes), block.summary));
            pack.put(bytes);
        }
        blocks.clear();
        new ExtentTable(rows).putInto(table, logId);
        return new Extent(
                logId,
                id,
                start,
                pack.position() - start,
                table.capacity(),
                PackWriter.crc32c(table.flip()),
                rows.stream()
                        .map(ExtentTable.Row::batches)
                        .reduce(BatchSummary::then)
                        .orElseThrow());
    }
}
