package io.walnut.node.tier;

import io.walnut.node.objects.MissingObjectException;
import io.walnut.node.pack.ArchiveBlock;
import io.walnut.node.pack.ArchivedBatch;
import io.walnut.node.pack.ExtentTable;
import io.walnut.node.pack.ExtentWriter;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads what is left of a damaged pack, one block at a time. For one thread. */
final class PackSalvage {
    private final PackStore store;
    private final Pack pack;
    private boolean missing;

    /** Offsets of a log that a pack no longer delivers. The end is exclusive. */
    record Loss(long logId, long fromOffset, long toOffset) {}

    /** A part of an extent. {@code block} is null if the part is lost. An extent whose table is lost consists of a single part. */
    record Part(BatchSummary batches, @Nullable ArchiveBlock block) {}

    private interface Decoder<T> {
        T decode(ByteBuffer bytes) throws IOException;
    }

    PackSalvage(PackStore store, Pack pack) {
        this.store = store;
        this.pack = pack;
    }

    /** Throws if the store fails or refuses, which proves no loss. */
    List<Part> read(Extent extent) throws IOException {
        ExtentTable table =
                readIfIntact(extent.position(), extent.tableBytes(), bytes -> ExtentTable.decode(extent, bytes));
        if (table == null) {
            return List.of(new Part(extent.batches(), null));
        }
        List<Part> parts = new ArrayList<>();
        for (ExtentTable.Row row : table.rows()) {
            parts.add(new Part(
                    row.batches(),
                    readIfIntact(row.position(), row.length(), bytes -> ArchiveBlock.decode(extent, row, bytes))));
        }
        return Collections.unmodifiableList(parts);
    }

    private <T> @Nullable T readIfIntact(int position, int length, Decoder<T> decoder) throws IOException {
        try {
            return missing ? null : decoder.decode(store.get(pack, position, length));
        } catch (IOException e) {
            if (!ArchiveUnavailableException.isDamage(e)) {
                throw e;
            }
            missing = e instanceof MissingObjectException;
            return null;
        }
    }

    /** Returns the lost offsets of these parts from an offset on. Joins adjacent ones. */
    static List<Loss> losses(long logId, List<Part> parts, long startOffset) {
        List<Loss> losses = new ArrayList<>();
        for (Part part : parts) {
            if (part.block == null && part.batches.toOffset() > startOffset) {
                long from = Math.max(startOffset, part.batches.fromOffset());
                boolean adjacent = !losses.isEmpty() && losses.getLast().toOffset == from;
                losses.add(new Loss(logId, adjacent ? losses.removeLast().fromOffset : from, part.batches.toOffset()));
            }
        }
        return losses;
    }

    /** Adds the intact batches, and a batch without bytes in place of lost ones, as for a loss that was accepted before archiving. */
    static void copy(List<Part> parts, OffsetRanges removed, ExtentWriter copy) {
        for (Part part : parts) {
            if (part.block != null) {
                copy.addAll(List.of(part.block));
            }
            BatchSummary range = part.batches;
            var times = new RecordTimes(range.highestRecordMs(), range.usedAppendMs() != Long.MIN_VALUE);
            // Including its gaps, a part can span more offsets than one batch can hold.
            while (copy.endOffset() < range.toOffset()) {
                long from = Math.min(removed.skip(copy.endOffset()), range.toOffset() - 1);
                int count = Math.clamp(range.toOffset() - from, 1, Integer.MAX_VALUE);
                copy.add(new ArchivedBatch(new BatchLocation(0, 0, from, count, range.lastMs(), 0, times), 0, null));
            }
        }
    }
}
