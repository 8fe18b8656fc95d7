package io.walnut.wal.internal.engine;

import io.walnut.wal.CompactionFilter;
import io.walnut.wal.RecordView;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.segment.FrameReader;
import io.walnut.wal.internal.segment.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Applies a compaction filter to the frames of a segment, one after the other, and holds the records that remain of the current
 * one. Each frame is verified before the filter sees its records. For one thread.
 */
final class FrameFilter implements RecordView {
    private final CompactionFilter filter;
    private final FrameReader frame = new FrameReader();
    private ByteBuffer records = ByteBuffer.allocate(0);
    private long firstLsn;
    private long endLsn;
    private int kept;
    private int dropped;
    private int gap; // records missing just before the next one

    FrameFilter(CompactionFilter filter) {
        this.filter = filter;
    }

    /**
     * Takes the frame that begins at an LSN. The segment is retained, and its frames are taken in order.
     *
     * @param toLsn records from here on were truncated and do not count
     */
    void take(Segment segment, long lsn, long toLsn) throws IOException, InvalidBytesException {
        if (lsn == segment.baseLsn() || !frame.follow()) {
            frame.enter(segment, lsn);
        }
        firstLsn = lsn;
        endLsn = Math.min(frame.endLsn(), toLsn);
        kept = 0;
        dropped = 0;
        gap = 0;
        if (records.capacity() < frame.recordsBytes()) {
            records = ByteBuffer.allocate(frame.recordsBytes()).order(ByteOrder.LITTLE_ENDIAN);
        }
        records.clear();
        filterRecord();
        while (!frame.isLast() && frame.lsn() + Math.max(1, frame.gap()) < endLsn) {
            frame.advance();
            filterRecord();
        }
        putGap();
        records.flip();
    }

    /** Handles a record or a gap. A gap takes less space than the smallest records that it replaces, so there is always room. */
    private void filterRecord() throws WalException {
        if (frame.gap() > 0) {
            gap += (int) Math.min(frame.gap(), endLsn - frame.lsn());
        } else if (filter.keeps(this)) {
            putGap();
            ByteBuffer payload = frame.payload();
            FrameFormat.putRecordHeader(records, payload.remaining(), frame.tag());
            records.put(payload);
            kept++;
        } else {
            gap++;
            dropped++;
        }
    }

    private void putGap() {
        if (gap > 0) {
            FrameFormat.putGap(records, gap);
            gap = 0;
        }
    }

    /** Forgets the segment, which the caller may then release. */
    void forget() {
        frame.forget();
    }

    long firstLsn() {
        return firstLsn;
    }

    /** End of the LSNs of the frame that count (exclusive). */
    long endLsn() {
        return endLsn;
    }

    /** Number of records left. */
    int kept() {
        return kept;
    }

    /** Number of records that the filter removed. */
    int dropped() {
        return dropped;
    }

    /** Number of LSNs without a record. */
    int gone() {
        return (int) (endLsn - firstLsn) - kept;
    }

    /** Whether no record was removed, so that the stored bytes can be used as they are. */
    boolean isWhole() {
        return dropped == 0 && endLsn == frame.endLsn();
    }

    /** How the stored records are compressed; 0 if they are not. */
    int codec() {
        return frame.codec();
    }

    /** The records as they are stored. */
    ByteBuffer stored() {
        return frame.stored();
    }

    /** The remaining records and the gaps among them, between position and limit. */
    ByteBuffer records() {
        return records;
    }

    @Override
    public long lsn() {
        return frame.lsn();
    }

    @Override
    public long tag() {
        return frame.tag();
    }

    @Override
    public ByteBuffer payload() {
        return frame.payload();
    }

    @Override
    public WalRecord record() {
        return new WalRecord(frame.lsn(), frame.tag(), frame.copyOfPayload());
    }
}
