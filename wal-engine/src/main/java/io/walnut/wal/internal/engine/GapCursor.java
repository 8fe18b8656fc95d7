package io.walnut.wal.internal.engine;

import io.walnut.wal.Cursor;
import io.walnut.wal.Gap;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalRecord;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/** A cursor that continues after lost records, and reports each gap with its reason. */
final class GapCursor implements Cursor {
    private final RecordReader log;
    private final Consumer<Gap> skipped;
    private Cursor cursor;

    GapCursor(RecordReader log, long fromLsn, Consumer<Gap> skipped) throws WalException {
        this.log = log;
        this.skipped = skipped;
        this.cursor = from(fromLsn);
    }

    private Cursor from(long lsn) throws WalException {
        return new LogCursor(log, log.checkFrom(lsn), Long.MAX_VALUE, skipped);
    }

    @Override
    public boolean next() throws WalException {
        while (true) {
            try {
                return cursor.next();
            } catch (WalGapException e) {
                LsnRange hole = e.gap().lsns();
                long from = Math.max(hole.from(), cursor.nextLsn());
                Cursor behind = from(hole.to()); // fails if the log was trimmed or truncated there
                cursor.close();
                cursor = behind;
                skipped.accept(new Gap(new LsnRange(from, hole.to()), Gap.Kind.LOST));
            }
        }
    }

    @Override
    public long nextLsn() {
        return cursor.nextLsn();
    }

    @Override
    public WalRecord record() {
        return cursor.record();
    }

    @Override
    public long lsn() {
        return cursor.lsn();
    }

    @Override
    public long tag() {
        return cursor.tag();
    }

    @Override
    public ByteBuffer payload() {
        return cursor.payload();
    }

    @Override
    public void close() {
        cursor.close();
    }
}
