package io.walnut.wal.record;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Decides which records of a range survive a compaction by key. These are the newest record of each key, unless it has
 * expired or is a delete whose grace period is over, and all records without a key that have not expired.
 *
 * <p>This takes two passes over the range, in order. The first pass, {@link #learn}, remembers the last place of each hash of
 * a key. The second pass, {@link #survives}, keeps the record at that place. It also keeps an earlier record with the same
 * hash if it has a different key; to find out, it looks up the key at the last place through {@link Keys}.
 *
 * <p>Memory is limited to two arrays of longs for {@code maxKeys} keys. If the range has more keys, all records after that
 * point survive.
 *
 * <pre>
 *  learn:    key --hash--&gt; slot: hash | last place            at most maxKeys slots in use
 *  survives: place == last place of its hash?  yes: newest     no: same key there?  yes: superseded     no: keep (a collision)
 * </pre>
 *
 * Deletes and expired records with a key hide older records of that key. They are removed only if the range starts at the
 * start of the log; otherwise an older record before the range would reappear.
 *
 * <p>The result depends only on the records and the given time. For one thread.
 *
 * <p>Remembering the keys themselves would need unbounded memory, and sorting them would need a second file.
 */
public final class SurvivorsByKey {
    private static final int SLOTS_PER_KEY = 2; // so that at most half of the slots are used

    private final long nowMs;
    private final long graceMs;
    private final boolean fromStart;
    private final int maxKeys;
    private final long[] hashes;
    private final long[] places;
    private final BitSet used;
    private int keys;
    private long learnedBelow;
    private boolean full;

    /** Looks up the keys of records from the first pass. */
    @FunctionalInterface
    public interface Keys {
        /** Returns the key of the record at a place that was passed to {@link #learn}. */
        ByteBuffer at(long place) throws MalformedRecordException, IOException;
    }

    /**
     * Creates the state for one compaction.
     *
     * @param nowMs current time in milliseconds since the epoch
     * @param graceMs how long deletes are kept after their time, so that readers that lag behind see them
     * @param fromStart whether the range starts at the start of the log
     * @param maxKeys maximum number of different keys to remember, at 32 to 64 bytes each
     */
    public SurvivorsByKey(long nowMs, long graceMs, boolean fromStart, int maxKeys) {
        if (graceMs < 0 || maxKeys < 1 || maxKeys > 1 << 28) {
            throw new IllegalArgumentException(
                    "graceMs must be 0 or more and maxKeys between 1 and 2^28, not " + graceMs + " and " + maxKeys);
        }
        this.nowMs = nowMs;
        this.graceMs = graceMs;
        this.fromStart = fromStart;
        this.maxKeys = maxKeys;
        int slots = Integer.highestOneBit(Math.max(2, maxKeys * SLOTS_PER_KEY)) << 1;
        this.hashes = new long[slots];
        this.places = new long[slots];
        this.used = new BitSet(slots);
    }

    /**
     * Adds a record in the first pass.
     *
     * @param place place of the record; must increase from one record to the next
     * @return false if the memory is used up; this record and all later ones will survive
     */
    public boolean learn(long place, BatchView record) {
        if (full) {
            return false;
        }
        ByteBuffer key = record.key();
        if (key != null) {
            long hash = hash(key);
            int slot = slot(hash);
            if (!used.get(slot)) {
                if (keys == maxKeys) {
                    full = true;
                    return false;
                }
                keys++;
                used.set(slot);
                hashes[slot] = hash;
            }
            places[slot] = place;
        }
        learnedBelow = place + 1;
        return true;
    }

    /** Returns, in the second pass, whether the record at a place survives. */
    public boolean survives(long place, BatchView record, long batchTimeMs, Keys lookUp)
            throws MalformedRecordException, IOException {
        if (place >= learnedBelow) {
            return true;
        }
        boolean expired = record.isExpired(batchTimeMs, nowMs);
        ByteBuffer key = record.key();
        if (key == null) {
            return !expired;
        }
        long last = places[slot(hash(key))];
        if (last != place && lookUp.at(last).equals(key)) {
            return false;
        }
        boolean forgotten = expired || (record.deletes() && nowMs - record.timeMs(batchTimeMs) >= graceMs);
        // Of two keys with the same hash, only the later one is known to be the newest record of its key. The other
        // one is kept.
        return !forgotten || !fromStart || last != place;
    }

    private int slot(long hash) {
        int mask = hashes.length - 1;
        int slot = (int) (hash ^ hash >>> 32) & mask;
        while (used.get(slot) && hashes[slot] != hash) {
            slot = slot + 1 & mask;
        }
        return slot;
    }

    /** Returns the 64-bit FNV-1a hash with its bits mixed. A collision may keep a superseded record, but never loses one. */
    private static long hash(ByteBuffer key) {
        long hash = 0xcbf29ce484222325L;
        for (int i = key.position(); i < key.limit(); i++) {
            hash = (hash ^ Byte.toUnsignedInt(key.get(i))) * 0x100000001b3L;
        }
        return hash ^ hash >>> 29;
    }
}
