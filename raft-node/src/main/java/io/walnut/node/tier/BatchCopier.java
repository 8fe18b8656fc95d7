package io.walnut.node.tier;

import io.walnut.node.batch.BatchCompression;
import io.walnut.node.pack.ArchivedBatch;
import io.walnut.node.pack.ExtentWriter;
import io.walnut.node.pack.PackWriter;
import io.walnut.node.read.AcceptedLossException;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * Copies batches of many logs from the WAL into their extents. It goes by LSN, so that each entry is read once, however many logs share
 * it. The other members will release their copies, so each batch is checked against the checksum of its writer. For one thread.
 */
final class BatchCopier {
    // The position of the checksum in a Kafka batch. It covers all that follows it.
    private static final int KAFKA_CRC_AT = 17;

    private final TierMember member;
    private final List<Wanted> wanted = new ArrayList<>();
    private long itemsLsn = -1;
    private List<Command.AppendItem> items = List.of();

    private record Wanted(BatchLocation batch, ExtentWriter extent, OffsetRanges removed) {}

    BatchCopier(TierMember member) {
        this.member = member;
    }

    /** @param removed the only offsets that the extent may lack */
    void add(ExtentWriter extent, List<BatchLocation> batches, OffsetRanges removed) {
        batches.stream()
                .filter(batch -> batch.endOffset() > extent.endOffset())
                .forEach(batch -> wanted.add(new Wanted(batch, extent, removed)));
    }

    /** Returns the extents that have got a batch. An extent ends before a batch that cannot be read, and the other logs go on. */
    List<ExtentWriter> copy(BiConsumer<ExtentWriter, IOException> onFailure) {
        wanted.sort(Comparator.comparingLong(next -> next.batch.lsn()));
        Set<ExtentWriter> grown = new LinkedHashSet<>();
        Set<ExtentWriter> failed = new HashSet<>();
        for (Wanted next : wanted) {
            if (failed.contains(next.extent)) {
                continue;
            }
            try {
                next.extent.add(read(next));
                grown.add(next.extent);
            } catch (IOException e) {
                failed.add(next.extent);
                onFailure.accept(next.extent, e);
            }
        }
        return List.copyOf(grown);
    }

    private ArchivedBatch read(Wanted next) throws IOException {
        BatchLocation batch = next.batch;
        if (batch.baseOffset() > next.removed.skip(next.extent.endOffset())) {
            throw new IOException("the index continues only at offset " + batch.baseOffset());
        }
        try {
            load(batch.lsn());
        } catch (AcceptedLossException e) {
            return new ArchivedBatch(archived(next), 0, null);
        }
        Command.AppendItem item = batch.slot() < items.size() ? items.get(batch.slot()) : null;
        if (item == null || item.logId() != next.extent.logId() || item.count() != batch.count() || !isIntact(item)) {
            throw new IOException("slot " + batch.slot() + " of LSN " + batch.lsn()
                    + " holds another batch, or one without the checksum of its writer");
        }
        return new ArchivedBatch(archived(next), item.crc32c(), item.bytes());
    }

    /** The slot orders the records of a key across partitions. In older states, only a log with a history keeps it, so that earlier releases can read the other packs. */
    private BatchLocation archived(Wanted next) {
        BatchLocation at = next.batch;
        return member.state().supports(StateVersion.ARCHIVED_SLOTS)
                        || member.state().logs().policy(next.extent.logId()).indexKeys()
                ? at
                : new BatchLocation(
                        at.lsn(), 0, at.baseOffset(), at.count(), at.timestampMs(), at.bytes(), at.recordTimes());
    }

    private void load(long lsn) throws IOException {
        if (lsn == itemsLsn) {
            return;
        }
        items = BatchReader.items(member.readCommand(lsn), lsn);
        itemsLsn = lsn;
    }

    private static boolean isIntact(Command.AppendItem item) throws IOException {
        if (!BatchCompression.isKafkaBatch(item.bytes())) {
            return PackWriter.crc32c(
                            BatchCompression.expand(item.bytes(), item.crc32c()).records())
                    == item.crc32c();
        }
        ByteBuffer rest = item.bytes().slice().position(KAFKA_CRC_AT);
        return rest.getInt() == PackWriter.crc32c(rest);
    }
}
