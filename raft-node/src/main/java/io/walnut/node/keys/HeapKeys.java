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
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The offsets of the keys in a part of a log, in the heap. An entry takes about 100 bytes. Not thread-safe. */
final class HeapKeys {
    private static final int MAX_KEYS = 1 << 15;

    final long fromOffset;

    /** Whether every offset of each key is kept, rather than only the newest. */
    final boolean history;

    private final Map<KeyHash, Entry> newest = new HashMap<>();
    private int size;
    long toOffset;
    long lastAppendMs;

    private record Entry(long offset, @Nullable Entry older) {}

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
        Entry entry = newest.get(key);
        return entry == null ? KeyChecks.ABSENT : entry.offset;
    }

    /** Returns the offsets of a key, the newest first. */
    LongStream offsets(KeyHash key) {
        return Stream.iterate(newest.get(key), Objects::nonNull, Entry::older).mapToLong(Entry::offset);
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
                newest.compute(KeyHash.of(digest), (_, older) -> {
                    size += history || older == null ? 1 : 0;
                    return new Entry(offset, history ? older : null);
                });
            }
            lastAppendMs = appendedMs;
            toOffset = offset + 1;
            return true;
        });
    }

    KeyFile.Entries sorted() {
        Iterator<KeyFile.Entry> sorted = newest.keySet().stream()
                .flatMap(key -> offsets(key).mapToObj(offset -> new KeyFile.Entry(key, offset)))
                .sorted()
                .iterator();
        return () -> sorted.hasNext() ? sorted.next() : null;
    }

    KeyFile write(Path directory, LogInfo log) throws IOException {
        var range = new KeyFile.Range(log.id(), log.createdMs(), fromOffset, toOffset, lastAppendMs);
        return KeyFile.write(directory, range, history, sorted());
    }
}
