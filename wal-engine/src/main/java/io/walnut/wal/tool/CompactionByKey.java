package io.walnut.wal.tool;

import io.walnut.wal.CompactionFilter;
import io.walnut.wal.Cursor;
import io.walnut.wal.Gap;
import io.walnut.wal.RecordView;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import io.walnut.wal.record.SurvivorsByKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * A compaction filter that keeps the newest record of each key. Every payload of the log must be one batch of the record
 * codec. A payload is kept completely as long as one of its records survives; {@link SurvivorsByKey} decides which ones do.
 * Payloads appended after this filter was created are kept.
 *
 * <p>Deletes and expired records are removed only if no payload of the log has more than one record. Otherwise a record that
 * they hide could be kept because of the other records in its payload, and would reappear. They are also kept if the log has
 * lost records, which a repair may restore.
 *
 * <p>The WAL stores no times, so a record without a time of its own counts as written now. It does not expire, and a delete
 * without a time is removed only if deletes are kept for no time at all. A filter is for one compaction and one thread.
 */
public final class CompactionByKey implements CompactionFilter {
    /** Number of bits for the position of a record in its payload. Payloads with more records are always kept. */
    private static final int ORDINAL_BITS = 20;

    private static final int MAX_RECORDS = 1 << ORDINAL_BITS;
    private static final int BYTES_PER_KEY = 64;
    private static final int HEAP_DIVISOR = 4;
    private static final int MAX_KEYS = 1 << 27;
    private static final int CACHED_KEYS = 1024;

    private final Wal wal;
    private final long startLsn;
    private final long nowMs;
    private final SurvivorsByKey survivors;
    private final BatchView batch = new BatchView();
    private final BatchView other = new BatchView();
    private final Map<Long, ByteBuffer> keys = new LinkedHashMap<>(CACHED_KEYS, 0.75f, true) {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<Long, ByteBuffer> eldest) {
            return size() > CACHED_KEYS;
        }
    };

    private CompactionByKey(
            Wal wal, long startLsn, Duration keepDeletes, long nowMs, boolean removesDeletes, int maxKeys) {
        this.wal = wal;
        this.startLsn = startLsn;
        this.nowMs = nowMs;
        this.survivors = new SurvivorsByKey(nowMs, TimeUnit.MILLISECONDS.convert(keepDeletes), removesDeletes, maxKeys);
    }

    /**
     * The result of a first pass over the log.
     *
     * @param keyed number of records with a key
     * @param keepsDeletes whether a record hidden by a delete could reappear if the delete were removed
     */
    private record FirstPass(long keyed, boolean keepsDeletes) {}

    /**
     * Creates a filter for a log, which is read twice for this. The filter remembers as many different keys as fit into a
     * quarter of the heap, at 64 bytes each. All records after that point are kept.
     *
     * @param keepDeletes how long deletes are kept after their time, so that readers that lag behind see them
     * @param nowMs current time in milliseconds since the epoch
     * @throws WalTrimmedException if the log is trimmed in the meantime; create a new filter
     * @throws IOException also if a payload is not a batch of the record codec
     */
    public static CompactionByKey of(Wal wal, Duration keepDeletes, long nowMs) throws IOException {
        long start = wal.startLsn();
        FirstPass firstPass = firstPass(wal, start);
        long limit = Math.min(MAX_KEYS, Runtime.getRuntime().maxMemory() / HEAP_DIVISOR / BYTES_PER_KEY);
        int maxKeys = (int) Math.max(1, Math.min(firstPass.keyed, limit));
        CompactionByKey filter = new CompactionByKey(wal, start, keepDeletes, nowMs, !firstPass.keepsDeletes, maxKeys);
        filter.learn();
        return filter;
    }

    /** Decodes all records, so that a log with other contents is refused before anything is removed from it. */
    private static FirstPass firstPass(Wal wal, long fromLsn) throws IOException {
        BatchView batch = new BatchView();
        long keyed = 0;
        boolean several = false;
        boolean[] lost = {false};
        try (Cursor cursor = wal.cursorOverGaps(fromLsn, gap -> lost[0] |= gap.kind() == Gap.Kind.LOST)) {
            while (cursor.next()) {
                try {
                    batch.over(cursor.payload());
                    for (int i = 0; batch.next(); i++) {
                        keyed += batch.hasKey() ? 1 : 0;
                        several |= i > 0;
                    }
                } catch (MalformedRecordException e) {
                    throw new IOException(
                            "LSN " + cursor.lsn() + " is not a batch of the record codec: " + e.getMessage()
                                    + "; the log cannot be compacted by key, and nothing was changed",
                            e);
                }
            }
        }
        return new FirstPass(keyed, several || lost[0]);
    }

    private void learn() throws IOException {
        try (Cursor cursor = wal.cursorOverGaps(startLsn, gap -> {})) {
            while (cursor.next()) {
                batch.over(cursor.payload());
                for (int i = 0; batch.next() && i < MAX_RECORDS; i++) {
                    if (!survivors.learn(place(cursor.lsn(), i), batch)) {
                        return;
                    }
                }
            }
        } catch (MalformedRecordException e) {
            throw new IOException(e); // unexpected, because firstPass() has decoded all records
        }
    }

    private static long place(long lsn, int ordinal) {
        return lsn << ORDINAL_BITS | ordinal;
    }

    @Override
    public boolean keeps(RecordView record) throws WalException {
        if (record.lsn() < startLsn) {
            return true; // trimmed already
        }
        try {
            batch.over(record.payload());
            int count = 0;
            for (; batch.next(); count++) {
                if (count == MAX_RECORDS || survivors.survives(place(record.lsn(), count), batch, nowMs, this::key)) {
                    return true;
                }
            }
            return count == 0;
        } catch (MalformedRecordException e) {
            throw new UncheckedIOException(new IOException("LSN " + record.lsn() + ": " + e.getMessage(), e));
        } catch (WalException e) {
            throw e; // trimmed or damaged in the meantime
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private ByteBuffer key(long place) throws IOException, MalformedRecordException {
        ByteBuffer known = keys.get(place);
        if (known != null) {
            return known;
        }
        other.over(wal.read(place >>> ORDINAL_BITS).payload());
        for (long i = place & MAX_RECORDS - 1; i >= 0; i--) {
            if (!other.next()) {
                throw new IOException("LSN " + (place >>> ORDINAL_BITS) + " has changed in the meantime");
            }
        }
        ByteBuffer key = other.key();
        if (key == null) {
            throw new IOException("LSN " + (place >>> ORDINAL_BITS) + " has changed in the meantime");
        }
        ByteBuffer copy = ByteBuffer.allocate(key.remaining()).put(key).flip();
        keys.put(place, copy);
        return copy;
    }
}
