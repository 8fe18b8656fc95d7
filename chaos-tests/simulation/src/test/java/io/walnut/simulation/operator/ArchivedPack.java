package io.walnut.simulation.operator;

import com.google.protobuf.ByteString;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.batch.PlainBatch;
import io.walnut.node.pack.ArchiveBlock;
import io.walnut.node.pack.ArchivedBatch;
import io.walnut.node.pack.ExtentTable;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.PackId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * A pack that an entry has committed.
 *
 * @param mayKeepRemoved whether it may have been written before version 4 of the state
 */
record ArchivedPack(PackId id, long index, List<Extent> extents, boolean mayKeepRemoved) {
    /** The unit in which a pack is verified, with the records that it has by their offsets. */
    record Block(Extent extent, ExtentTable.Row row, NavigableMap<Long, WrittenRecord> records) {}

    List<Block> blocks(ByteString content) {
        try {
            return decode(ByteBuffer.wrap(content.toByteArray()));
        } catch (IOException e) {
            throw new BrokenRule("packs are well-formed", this + ": " + e.getMessage());
        }
    }

    private List<Block> decode(ByteBuffer bytes) throws IOException {
        List<Block> blocks = new ArrayList<>();
        for (Extent extent : extents) {
            for (ExtentTable.Row row : ExtentTable.decode(extent, bytes.slice(extent.position(), extent.tableBytes()))
                    .rows()) {
                NavigableMap<Long, WrittenRecord> records = new TreeMap<>();
                for (ArchivedBatch batch : ArchiveBlock.decode(extent, row, bytes.slice(row.position(), row.length()))
                        .from(0, Integer.MAX_VALUE)) {
                    if (batch.bytes() != null) {
                        PlainBatch plain = BatchCompression.expand(batch.bytes(), batch.crc32c());
                        long ordinal = -1;
                        for (WrittenRecord payload : WrittenRecord.decode(plain.records())) {
                            ordinal = plain.erased().skip(ordinal + 1);
                            records.put(batch.location().baseOffset() + ordinal, payload);
                        }
                    }
                }
                blocks.add(new Block(extent, row, records));
            }
        }
        return blocks;
    }

    boolean covers(long logId, long offset) {
        return extents.stream()
                .anyMatch(extent ->
                        extent.logId() == logId && extent.fromOffset() <= offset && offset < extent.toOffset());
    }

    /** Unlike the name of the object, this is short. */
    @Override
    public String toString() {
        return "the pack of entry " + index;
    }
}
