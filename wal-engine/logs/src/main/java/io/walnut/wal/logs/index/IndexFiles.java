package io.walnut.wal.logs.index;

import io.walnut.wal.logs.check.Violations;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The index files at one moment, sorted by their ranges of LSNs, which do not overlap. Whoever reads them pins this object first,
 * which keeps them from being deleted. Thread-safe.
 */
public final class IndexFiles implements AutoCloseable {
    private static final int RETIRED = -1;

    private final @Nullable IndexDirectory directory;
    private final AtomicInteger pins = new AtomicInteger();

    public final List<IndexFile> list;

    /** All live batches below this LSN are in the files. */
    public final long endLsn;

    public IndexFiles(@Nullable IndexDirectory directory, List<IndexFile> list, long endLsn) {
        this.directory = directory;
        this.list = List.copyOf(list);
        this.endLsn = endLsn;
    }

    public IndexDirectory directory() {
        if (directory == null) {
            throw new IllegalStateException("this index has no directory for its files");
        }
        return directory;
    }

    /** Keeps the files until {@link #close}. Returns false if it is too late for that. */
    public boolean pin() {
        return pins.updateAndGet(count -> count == RETIRED ? RETIRED : count + 1) != RETIRED;
    }

    /** Releases one pin. */
    @Override
    public void close() {
        pins.decrementAndGet();
    }

    /** Prevents further pins, unless there is one now. Returns whether it has. */
    public boolean retire() {
        return pins.compareAndSet(0, RETIRED);
    }

    /** Returns the files that have an LSN from {@code firstLsn} to {@code lastLsn}. */
    List<IndexFile> overlapping(long firstLsn, long lastLsn) {
        int from = firstEndingAbove(list, firstLsn);
        int to = firstEndingAbove(list, lastLsn);
        return list.subList(from, Math.max(from, to < list.size() && list.get(to).fromLsn <= lastLsn ? to + 1 : to));
    }

    /** Returns a view of the {@link #overlapping} files, which is valid while this object is pinned. */
    IndexFiles within(long firstLsn, long lastLsn) {
        return new IndexFiles(directory, overlapping(firstLsn, lastLsn), endLsn);
    }

    /** Returns the position of the first file with this LSN or later ones, or the number of files. */
    public static int firstEndingAbove(List<IndexFile> files, long lsn) {
        int low = 0;
        int high = files.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (files.get(middle).toLsn > lsn) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low;
    }

    public void checkInvariants(Violations violations) {
        long next = 0;
        for (IndexFile file : list) {
            violations.check(
                    next <= file.fromLsn && file.fromLsn < file.toLsn && file.toLsn <= endLsn,
                    "the ranges of index files are in order");
            violations.check(file.blocks > 0 && file.entries > 0, "an index file is not empty");
            next = file.toLsn;
        }
    }
}
