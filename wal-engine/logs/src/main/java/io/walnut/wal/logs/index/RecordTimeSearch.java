package io.walnut.wal.logs.index;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.BatchSummary;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One search for batches by the times of their records, which are in no order. For one thread.
 *
 * <p>Each child in the tree of an index file has the highest time below it, so a search skips whole subtrees. There are two such times,
 * because a rewind changes the time of an append, but not one that a record carries. The batches in the heap are few, and are searched
 * one by one. A running maximum would allow a binary search, but one record from the far future would spoil it for all later records,
 * even after that record was trimmed.
 */
public final class RecordTimeSearch {
    private final LogBatches log;
    private final Rewinds rewinds;
    private final LiveOffsets live;
    private final long fromOffset;
    private final long toOffset;

    /** Batches and subtrees whose times are all below this one are skipped. */
    private long wantedMs = Long.MIN_VALUE;

    private boolean highestFirst;
    private @Nullable BatchLocation found;

    /** @param offset of the first batch below the child, which belongs to the log {@code logId} */
    private record Child(long logId, long offset, long highestMs, int block) {
        boolean beginsBefore(long otherLogId, long otherOffset) {
            return logId < otherLogId || (logId == otherLogId && offset < otherOffset);
        }
    }

    public RecordTimeSearch(LogBatches log, Rewinds rewinds, long fromOffset, long toOffset) {
        this.log = log;
        this.rewinds = rewinds;
        this.live = new LiveOffsets(
                Math.max(fromOffset, log.index().localOffset()),
                log.compaction().removed());
        this.fromOffset = Math.max(fromOffset, log.info().startOffset());
        this.toOffset = toOffset;
    }

    /** See {@code Batches.skipToRecordTime}. */
    public long first(long timeMs) {
        for (ArchivedRange extent : log.archived().overlapping(fromOffset, toOffset)) {
            if (highestMs(extent.batches(), rewinds) >= timeMs) {
                return Math.min(toOffset, Math.max(fromOffset, extent.fromOffset()));
            }
        }
        wantedMs = timeMs;
        Predicate<Chunk> visitor = ifWanted(batch -> {
            found = batch.batch();
            return false;
        });
        for (IndexFile file : files()) {
            if (!visit(file, visitor)) {
                break;
            }
        }
        if (found == null) {
            log.index().visitHeap(SearchKey.OFFSET, live.start(), visitor);
        }
        return found == null ? toOffset : live.next(found.baseOffset());
    }

    /** See {@code Batches.highestRecordTime}. */
    public long highest() {
        highestFirst = true;
        Predicate<Chunk> visitor = ifWanted(batch -> {
            if (highestMs(batch) != Long.MAX_VALUE) {
                wantedMs = highestMs(batch) + 1;
            }
            return true;
        });
        // The newest batches first, because they usually have the answer.
        log.index().visitHeap(SearchKey.OFFSET, live.start(), visitor);
        files().reversed().forEach(file -> visit(file, visitor));
        return log.archived().overlapping(fromOffset, toOffset).stream()
                .mapToLong(extent -> highestMs(extent.batches(), rewinds))
                .filter(timeMs -> timeMs != Long.MAX_VALUE)
                .reduce(wantedMs == Long.MIN_VALUE ? wantedMs : wantedMs - 1, Math::max);
    }

    public static long highestMs(BatchSummary batches, Rewinds rewinds) {
        return Math.max(batches.highestRecordMs(), rewinds.visible(batches.usedAppendMs()));
    }

    private Predicate<Chunk> ifWanted(Predicate<Chunk> visitor) {
        return batch -> highestMs(batch) < wantedMs
                || live.next(batch.baseOffset()) >= Math.min(batch.endOffset, toOffset)
                || visitor.test(batch);
    }

    private long highestMs(Chunk batch) {
        return Math.max(batch.highestRecordMs, rewinds.visible(batch.usedAppendMs()));
    }

    private List<IndexFile> files() {
        BatchIndex index = log.index();
        return index.filed == null || live.start() >= index.heapOffset()
                ? List.of()
                : log.files().overlapping(index.firstLsn(), index.lastLsn());
    }

    /** Returns false as soon as the visitor does. */
    private boolean visit(IndexFile file, Predicate<Chunk> visitor) {
        var cursor = new IndexFileCursor(log.files().directory(), file);
        return visit(cursor, cursor.root(), file.blocks - 1, visitor);
    }

    private boolean visit(IndexFileCursor cursor, byte[] block, int number, Predicate<Chunk> visitor) {
        if (IndexFile.level(block) == 0) {
            return cursor.visitLeaf(block, number, log.info().id(), visitor);
        }
        byte[] buffer = new byte[IndexFile.BLOCK_BYTES];
        for (Child child : children(block)) {
            if (child.highestMs >= wantedMs) {
                log.files().directory().read(cursor.file(), child.block, buffer);
                if (!visit(cursor, buffer, child.block, visitor)) {
                    return false;
                }
            }
        }
        return true;
    }

    /** Returns the children that may have some of the offsets, in the order in which to visit them. */
    private List<Child> children(byte[] block) {
        List<Child> children = new ArrayList<>();
        ByteBuffer fields = ByteBuffer.wrap(block).limit(IndexFile.end(block)).position(IndexFile.HEADER_BYTES);
        while (fields.hasRemaining()) {
            long logId = fields.getLong();
            long offset = fields.getLong();
            fields.position(fields.position() + 2 * Long.BYTES); // the other keys
            var child = new Child(
                    logId, offset, Math.max(fields.getLong(), rewinds.visible(fields.getLong())), fields.getInt());
            if (!child.beginsBefore(log.info().id(), toOffset)) {
                break;
            }
            if (child.beginsBefore(log.info().id(), live.start() + 1)) {
                children.clear(); // the earlier ones end before the first offset
            }
            children.add(child);
        }
        if (highestFirst) {
            children.sort(Comparator.comparingLong(Child::highestMs).reversed());
        }
        return children;
    }
}
