package io.walnut.node.keys;

import io.walnut.node.read.RecordScan;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Iterator;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** The offsets of the keys in a part of a log, in the heap. An entry takes 36 to 72 bytes. Not thread-safe. */
final class HeapKeys {
    private static final int MAX_KEYS = 1 << 15;
    private static final int FIELDS = 3;
    private static final int NONE = 0;

    final long fromOffset;

    /** Whether every offset of each key is kept, rather than only the newest. */
    final boolean history;

    /** For each entry: the two halves of its key's hash, and its offset. */
    private long[] entries = new long[FIELDS];

    /** For each entry, the previous one of its key, or {@link #NONE}. Entries are counted from 1. */
    private int[] older = new int[1];

    /** The newest entry of each key, with linear probing. At most half full. */
    private int[] table = new int[2];

    private int size;
    long toOffset;
    long lastAppendMs;

    HeapKeys(long fromOffset, boolean history) {
        this.history = history;
        this.fromOffset = fromOffset;
        this.toOffset = fromOffset;
    }

    static int maxKeys() {
        return Threshold.HEAP_KEYS.or(MAX_KEYS);
    }

    int size() {
        return size;
    }

    /** Returns the newest offset of a key, or {@link KeyChecks#ABSENT}. */
    long newest(KeyHash key) {
        int entry = table[slot(key)];
        return entry == NONE ? KeyChecks.ABSENT : offset(entry);
    }

    /** Returns the offsets of a key, the newest first. */
    LongStream offsets(KeyHash key) {
        return IntStream.iterate(table[slot(key)], entry -> entry != NONE, entry -> older[entry - 1])
                .mapToLong(this::offset);
    }

    private KeyHash key(int entry) {
        return new KeyHash(entries[FIELDS * (entry - 1)], entries[FIELDS * (entry - 1) + 1]);
    }

    private long offset(int entry) {
        return entries[FIELDS * (entry - 1) + 2];
    }

    /** Returns the place of a key in the table, or the free one that it would get. */
    private int slot(KeyHash key) {
        int slot = (int) key.low() & (table.length - 1);
        while (table[slot] != NONE && !key(table[slot]).equals(key)) {
            slot = (slot + 1) & (table.length - 1);
        }
        return slot;
    }

    private void add(KeyHash key, long offset) {
        int known = table[slot(key)];
        if (known != NONE && !history) {
            entries[FIELDS * (known - 1) + 2] = offset;
            return;
        }
        if (size == older.length) {
            grow();
        }
        entries[FIELDS * size] = key.high();
        entries[FIELDS * size + 1] = key.low();
        entries[FIELDS * size + 2] = offset;
        older[size] = known;
        table[slot(key)] = ++size;
    }

    private void grow() {
        entries = Arrays.copyOf(entries, 2 * entries.length);
        older = Arrays.copyOf(older, 2 * older.length);
        table = new int[2 * table.length];
        for (int entry = 1; entry <= size; entry++) {
            table[slot(key(entry))] = entry;
        }
    }

    /**
     * Adds the records below an offset. Stops earlier at the deadline, or when there are {@link #maxKeys} entries.
     * After a failure, the next call continues behind the records that were added.
     */
    void extend(RecordScan scan, long end, BooleanSupplier isLate) throws IOException {
        if (toOffset >= end) {
            return;
        }
        MessageDigest digest = KeyHash.newDigest();
        long from = toOffset;
        toOffset = scan.visit(from, end, (offset, record, appendedMs) -> {
            if (size == maxKeys()) {
                return false;
            }
            if (offset > from && isLate.getAsBoolean()) {
                return false;
            }
            ByteBuffer key = record.key();
            if (key != null) {
                digest.update(key);
                add(KeyHash.of(digest), offset);
            }
            lastAppendMs = appendedMs;
            toOffset = offset + 1;
            return true;
        });
    }

    KeyFile.Entries sorted() {
        Iterator<KeyFile.Entry> sorted = IntStream.rangeClosed(1, size)
                .mapToObj(entry -> new KeyFile.Entry(key(entry), offset(entry)))
                .sorted()
                .iterator();
        return () -> sorted.hasNext() ? sorted.next() : null;
    }

    KeyFile write(Path directory, LogInfo log) throws IOException {
        var range = new KeyFile.Range(log.id(), log.createdMs(), fromOffset, toOffset, lastAppendMs);
        return KeyFile.write(directory, range, history, sorted());
    }
}
