package io.walnut.node.keys;

import io.walnut.node.read.RecordScan;
import java.io.IOException;
import java.util.function.BooleanSupplier;

/**
 * Finds out whether a {@link KeyFile} of an earlier release has all its keys. Release 0.5.0 left some out if the log was deleted while it
 * was being indexed.
 *
 * <p>The offsets of the file are divided into slices. A slice is complete if the file has an entry for each of its records, so only the
 * slices with records that have no key or were overwritten must be read from the log. For one thread.
 */
final class KeyFileCheck {
    private static final int SLICES = 4096;

    private final KeyFile file;
    private final long sliceOffsets;

    /** For each slice, the number of its records that have no entry. */
    private final long[] unlisted = new long[SLICES];

    /** The records below this offset have been checked. */
    private long next;

    /** Reads the whole file. */
    KeyFileCheck(KeyFile file, LiveRecords live) throws IOException {
        this.file = file;
        this.next = file.range().fromOffset();
        this.sliceOffsets = Math.max(1, Math.ceilDiv(file.range().toOffset() - next, SLICES));
        for (int slice = 0; slice < SLICES; slice++) {
            unlisted[slice] = live.count(start(slice), start(slice + 1));
        }
        try (KeyFile.Reader entries = file.open()) {
            for (KeyFile.Entry entry; (entry = entries.next()) != null; ) {
                if (live.contains(entry.offset())) {
                    unlisted[slice(entry.offset())]--;
                }
            }
        }
    }

    /**
     * Continues the check, and returns false if it has become late first. Can be called again after a failure.
     *
     * @throws KeyFile.DamagedException if the file lacks keys
     */
    boolean proceed(RecordScan scan, BooleanSupplier isLate) throws IOException {
        while (next < file.range().toOffset()) {
            int first = slice(next);
            int end = first;
            while (end < SLICES && unlisted[end] > 0) {
                end++;
            }
            if (end == first) {
                next = start(first + 1);
                continue;
            }
            HeapKeys keys = new HeapKeys(next, file.history());
            keys.extend(scan, start(end), isLate);
            if (!hasAll(keys.sorted())) {
                throw new KeyFile.DamagedException(file, "lacks keys of its log");
            }
            next = keys.toOffset;
            if (isLate.getAsBoolean()) {
                return false;
            }
        }
        return true;
    }

    private boolean hasAll(KeyFile.Entries wanted) throws IOException {
        try (KeyFile.Reader reader = file.open()) {
            for (KeyFile.Entry entry; (entry = wanted.next()) != null; ) {
                if (!(file.history() ? reader.contains(entry) : reader.find(entry.key()) >= entry.offset())) {
                    return false;
                }
            }
            return true;
        }
    }

    private int slice(long offset) {
        return (int) ((offset - file.range().fromOffset()) / sliceOffsets);
    }

    private long start(int slice) {
        return Math.min(
                file.range().fromOffset() + slice * sliceOffsets, file.range().toOffset());
    }
}
