package io.walnut.node.keys;

import io.walnut.node.read.RecordScan;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.KeyHash;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** The newest offset of each key among some offsets of a log, in the heap. A key takes about 100 bytes. Not thread-safe. */
final class HeapKeys {
    private static final int MAX_KEYS = 1 << 15;

    final long fromOffset;
    final Map<KeyHash, Long> offsets = new HashMap<>();
    long toOffset;
    long lastAppendMs;

    HeapKeys(long fromOffset) {
        this.fromOffset = fromOffset;
        this.toOffset = fromOffset;
    }

    static int maxKeys() {
        return Threshold.HEAP_KEYS.or(MAX_KEYS);
    }

    /** Adds the records below an offset. Stops earlier at the deadline, or when there are {@link #maxKeys} keys. */
    void extend(RecordScan scan, long end, BooleanSupplier isLate) throws IOException {
        if (toOffset >= end) {
            return;
        }
        MessageDigest digest = KeyHash.newDigest();
        toOffset = scan.visit(toOffset, end, (offset, record, appendedMs) -> {
            if (offsets.size() == maxKeys()) {
                return false;
            }
            if (offset > toOffset && isLate.getAsBoolean()) {
                return false;
            }
            ByteBuffer key = record.key();
            if (key != null) {
                digest.update(key);
                offsets.put(KeyHash.of(digest), offset);
            }
            lastAppendMs = appendedMs;
            return true;
        });
    }

    KeyFile write(Path directory, LogInfo log) throws IOException {
        Iterator<KeyFile.Entry> sorted = offsets.entrySet().stream()
                .map(entry -> new KeyFile.Entry(entry.getKey(), entry.getValue()))
                .sorted(Comparator.comparing(KeyFile.Entry::key))
                .iterator();
        return KeyFile.write(
                directory,
                new KeyFile.Range(log.id(), log.createdMs(), fromOffset, toOffset, lastAppendMs),
                () -> sorted.hasNext() ? sorted.next() : null);
    }
}
