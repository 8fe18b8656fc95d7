package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.state.LogState;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * Some of the live batches of a range of LSNs, sorted by log and offset and with their stored timestamps. Another index with the same
 * commands can rebuild a file from such pages. Big endian:
 *
 * <pre>
 *  request   from LSN i64 | to LSN i64 | position
 *  position  log id i64 | LSN i64 | offset i64
 *  page      crc32c u32 of the rest | last LSN i64 | position | batch ...
 *  batch     log id i64 | LSN i64 | slot i32 | base offset i64 | count i32 | timestamp i64 | bytes i32
 *            | highest record time i64 | uses append time u8
 * </pre>
 *
 * @param next where the next page begins, or {@link Position#END}
 * @param lastLsn the page lacks no batch that is live after this command
 */
public record IndexPage(List<Entry> entries, Position next, long lastLsn) {
    static final int MAX_BATCHES = 1 << 14;

    /** Each log costs a search in the files, even if it has no batch in the range. */
    private static final int MAX_LOGS = 1 << 12;

    private static final int POSITION_BYTES = 3 * Long.BYTES;
    private static final int HEADER_BYTES = Integer.BYTES + Long.BYTES + POSITION_BYTES;
    private static final int ENTRY_BYTES = 5 * Long.BYTES + 3 * Integer.BYTES + 1;

    /** A batch of a log. */
    public record Entry(long logId, BatchLocation batch) {}

    /** The LSN and the end offset of the last batch that has been read of a log, or zeros if there is none. */
    public record Position(long logId, long lsn, long offset) {
        static final Position START = new Position(0, 0, 0);
        static final Position END = new Position(Long.MAX_VALUE, 0, 0);

        private static final Comparator<Position> ORDER =
                Comparator.comparingLong(Position::logId).thenComparingLong(Position::offset);

        private ByteBuffer putInto(ByteBuffer target) {
            return target.putLong(logId).putLong(lsn).putLong(offset);
        }

        private static Position read(ByteBuffer source) {
            return new Position(source.getLong(), source.getLong(), source.getLong());
        }
    }

    /** Asks for the batches from {@code fromLsn} up to, but not including, {@code toLsn}. */
    public record Request(long fromLsn, long toLsn, Position after) {
        private static final int BYTES = 2 * Long.BYTES + POSITION_BYTES;

        public ByteBuffer encode() {
            return after.putInto(ByteBuffer.allocate(BYTES).putLong(fromLsn).putLong(toLsn))
                    .flip();
        }

        /** Reads a request, and leaves the bytes after it in the buffer. */
        public static Request decode(ByteBuffer source) throws MalformedException {
            if (source.remaining() < BYTES) {
                throw new MalformedException(
                        "found a request of " + source.remaining() + " bytes, expected at least " + BYTES);
            }
            return new Request(source.getLong(), source.getLong(), Position.read(source));
        }
    }

    public IndexPage {
        entries = List.copyOf(entries);
    }

    /**
     * Reads a page from an index that has applied all commands of the range. The page ends early at a block that cannot be read, so
     * it may not {@linkplain #advances advance}.
     */
    public static IndexPage read(LogStateMachine state, Request request) {
        List<Entry> entries = new ArrayList<>();
        Position next = Position.END;
        Iterator<LogState> logs = state.byId.storedInOrder(request.after.logId);
        for (int searched = 0; logs.hasNext() && next.equals(Position.END); ) {
            LogState log = logs.next();
            if (log.overlaps(request.fromLsn, request.toLsn)) {
                Position start = log.id == request.after.logId ? request.after : new Position(log.id, 0, 0);
                next = searched++ == Threshold.INDEX_STEP_BATCHES.or(MAX_LOGS)
                        ? start
                        : state.index
                                .readStored(log.id, view -> readLog(view, request, start, entries))
                                .orElse(Position.END);
            }
        }
        return new IndexPage(entries, next, state.applied.begunLsn());
    }

    /** Returns where to continue, or {@link Position#END} if the log has no more batches in the range. */
    private static Position readLog(LogBatches log, Request request, Position start, List<Entry> entries) {
        Position[] at = {start};
        try {
            log.visitRange(Math.max(request.fromLsn, start.lsn), request.toLsn, batch -> {
                if (batch.endOffset > start.offset) {
                    entries.add(new Entry(start.logId, batch.batch()));
                    at[0] = new Position(start.logId, batch.lsn, batch.endOffset);
                }
                return entries.size() < Threshold.INDEX_STEP_BATCHES.or(MAX_BATCHES);
            });
            return entries.size() < Threshold.INDEX_STEP_BATCHES.or(MAX_BATCHES) ? Position.END : at[0];
        } catch (UncheckedIOException e) {
            // The block may have only dead batches, or those of other logs.
            return log.isKnownToResumeAt(request.toLsn, at[0].offset) ? Position.END : at[0];
        }
    }

    /** Returns whether the next page begins later than this one. */
    public boolean advances(Request request) {
        return Position.ORDER.compare(next, request.after) > 0;
    }

    public ByteBuffer encode() {
        ByteBuffer target = ByteBuffer.allocate(HEADER_BYTES + entries.size() * ENTRY_BYTES);
        next.putInto(target.putInt(0).putLong(lastLsn));
        for (Entry entry : entries) {
            BatchLocation batch = entry.batch;
            target.putLong(entry.logId)
                    .putLong(batch.lsn())
                    .putInt(batch.slot())
                    .putLong(batch.baseOffset())
                    .putInt(batch.count())
                    .putLong(batch.timestampMs())
                    .putInt(batch.bytes())
                    .putLong(batch.recordTimes().highestMs())
                    .put((byte) (batch.recordTimes().usesAppendTime() ? 1 : 0));
        }
        return target.flip().putInt(0, checksum(target));
    }

    public static IndexPage decode(ByteBuffer bytes) throws MalformedException {
        ByteBuffer source = bytes.slice();
        int length = source.remaining();
        if (length < HEADER_BYTES
                || (length - HEADER_BYTES) % ENTRY_BYTES != 0
                || source.getInt() != checksum(source)) {
            throw new MalformedException("a page of " + length + " bytes has a wrong length or checksum");
        }
        long lastLsn = source.getLong();
        Position next = Position.read(source);
        List<Entry> entries = new ArrayList<>();
        while (source.hasRemaining()) {
            entries.add(new Entry(
                    source.getLong(),
                    new BatchLocation(
                            source.getLong(),
                            source.getInt(),
                            source.getLong(),
                            source.getInt(),
                            source.getLong(),
                            source.getInt(),
                            new RecordTimes(source.getLong(), source.get() != 0))));
        }
        return new IndexPage(entries, next, lastLsn);
    }

    private static int checksum(ByteBuffer page) {
        CRC32C crc = new CRC32C();
        crc.update(page.duplicate().position(Integer.BYTES));
        return (int) crc.getValue();
    }
}
