package io.walnut.node.batch;

import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * A part of a log, as one message brings it to a reader.
 *
 * @param runs the records, in order. The first run may begin before the offset that was asked for
 * @param compacted the offsets of this part whose records a compaction has removed
 * @param nextOffset where the next page begins
 * @param superseded the offsets of the values that a consumer of the whole topic skips, if the reader has asked for them
 */
public record RecordPage(List<Run> runs, OffsetRanges compacted, long nextOffset, OffsetRanges superseded) {
    public RecordPage(List<Run> runs, OffsetRanges compacted, long nextOffset) {
        this(runs, compacted, nextOffset, OffsetRanges.NONE);
    }

    /** Adjacent records of one batch, encoded as a batch: usually all of them, with the checksum of their writer. */
    public record Run(long baseOffset, int count, long timestampMs, ByteBuffer bytes, int crc32c) {
        /** Returns the records between two positions as a batch of their own, which begins at {@code offset}. */
        public Run copy(long offset, int records, int from, int to) {
            byte[] part = new byte[to - from];
            bytes.get(bytes.position() + from, part);
            var crc = new CRC32C();
            crc.update(part);
            return new Run(offset, records, timestampMs, ByteBuffer.wrap(part), (int) crc.getValue());
        }

        /** A damaged run stays whole, so that its reader finds the damage. */
        private void addExcept(OffsetRanges dropped, List<Run> kept) {
            long end = baseOffset + count;
            if (dropped.within(baseOffset, end).size() == 0 || !hasItsChecksum()) {
                kept.add(this);
                return;
            }
            long from = baseOffset;
            int fromPosition = 0;
            try {
                BatchView record = new BatchView().over(bytes.duplicate());
                int position = 0;
                for (long offset = baseOffset; record.next(); offset++, position = record.end()) {
                    if (dropped.skip(offset) > offset) {
                        if (offset > from) {
                            kept.add(copy(from, (int) (offset - from), fromPosition, position));
                        }
                        from = offset + 1;
                        fromPosition = record.end();
                    }
                }
            } catch (MalformedRecordException e) {
                // The rest goes to the reader as it is.
            }
            if (end > from) {
                kept.add(copy(from, (int) (end - from), fromPosition, bytes.remaining()));
            }
        }

        public boolean hasItsChecksum() {
            var crc = new CRC32C();
            crc.update(bytes.duplicate());
            return (int) crc.getValue() == crc32c;
        }

        /** Returns the number of its records from an offset on. */
        public long recordsFrom(long offset) {
            return Math.clamp(baseOffset + count - offset, 0, count);
        }
    }

    public static RecordPage empty(long offset) {
        return new RecordPage(List.of(), OffsetRanges.NONE, offset);
    }

    public RecordPage withSuperseded(OffsetRanges offsets) {
        return new RecordPage(runs, compacted, nextOffset, offsets);
    }

    /** Returns a page without the superseded values. */
    public RecordPage dropSuperseded() {
        List<Run> kept = new ArrayList<>();
        runs.forEach(run -> run.addExcept(superseded, kept));
        return new RecordPage(kept, compacted, nextOffset);
    }

    public long bytes() {
        return runs.stream().mapToLong(run -> run.bytes.remaining()).sum();
    }

    public long recordsFrom(long offset) {
        return runs.stream().mapToLong(run -> run.recordsFrom(offset)).sum();
    }
}
