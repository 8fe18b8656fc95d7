package io.walnut.node.retention;

import com.google.common.hash.Hashing;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Finds the records that a later one with the same key supersedes, among more keys than fit into memory. It sorts the records on the
 * disk by the SHA-256 of their keys, and then the superseded ones by offset. The calls are {@link #add} for each record, {@link
 * #sort}, and then {@link #contains}. For one thread.
 */
final class SupersededOffsets implements Closeable {
    private static final int HASH_LONGS = 4;

    /** The disk space for a record, at most: a row in each of the two files, and its share of their checksums. */
    static final int BYTES_PER_RECORD = (HASH_LONGS + 2) * Long.BYTES + 1;

    private final ExternalSort byKey;
    private final ExternalSort superseded;
    private long next = -1;

    SupersededOffsets(Path directory, long memoryBytes) throws IOException {
        byKey = new ExternalSort(directory, HASH_LONGS + 1, memoryBytes / 2);
        try {
            superseded = new ExternalSort(directory, 1, memoryBytes / 2);
        } catch (IOException e) {
            byKey.close();
            throw e;
        }
    }

    void add(ByteBuffer key, long offset) throws IOException {
        long[] row = new long[HASH_LONGS + 1];
        ByteBuffer.wrap(Hashing.sha256().hashBytes(key.duplicate()).asBytes())
                .asLongBuffer()
                .get(row, 0, HASH_LONGS);
        row[HASH_LONGS] = offset;
        byKey.add(row);
    }

    void sort() throws IOException {
        long[] before = null;
        for (long[] row = byKey.next(); row != null; row = byKey.next()) {
            if (before != null && Arrays.equals(before, 0, HASH_LONGS, row, 0, HASH_LONGS)) {
                superseded.add(before[HASH_LONGS]);
            }
            before = row;
        }
        byKey.close();
    }

    /** @param offset must not decrease from one call to the next */
    boolean contains(long offset) throws IOException {
        while (next < offset) {
            long[] row = superseded.next();
            next = row == null ? Long.MAX_VALUE : row[0];
        }
        return next == offset;
    }

    @Override
    public void close() throws IOException {
        try (superseded) {
            byKey.close();
        }
    }
}
