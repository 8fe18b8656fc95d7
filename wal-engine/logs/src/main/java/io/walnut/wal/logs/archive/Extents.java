package io.walnut.wal.logs.archive;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** The archived part of a log: adjacent extents from the start of the log up to its first local offset. Immutable.
 * {@link PagedExtents} count as one large extent here; an {@code ExtentReader} looks into them.
 */
public final class Extents {
    public static final Extents NONE = new Extents(0, List.of(), 0);

    private final long startOffset; // Invariant: within the first extent
    private final List<ArchivedRange> list;
    private final long batchBytes;

    private Extents(long startOffset, List<ArchivedRange> list, long batchBytes) {
        this.startOffset = startOffset;
        this.list = list;
        this.batchBytes = batchBytes;
    }

    /** Throws {@link IllegalArgumentException} unless the extents are adjacent, and the first one includes the start. */
    public static Extents of(long startOffset, List<ArchivedRange> list) {
        long next = startOffset;
        long bytes = 0;
        for (ArchivedRange extent : list) {
            if (Math.max(startOffset, extent.fromOffset()) != next || extent.toOffset() <= next) {
                throw new IllegalArgumentException("found " + extent + ", expected one with offset " + next);
            }
            next = extent.toOffset();
            bytes += extent.batches().bytes();
        }
        return list.isEmpty() ? NONE : new Extents(startOffset, List.copyOf(list), bytes);
    }

    public List<ArchivedRange> list() {
        return list;
    }

    public boolean isEmpty() {
        return list.isEmpty();
    }

    /** Returns the start of the log, or 0 if nothing is archived. */
    public long startOffset() {
        return startOffset;
    }

    /** Returns the first local offset, or 0 if nothing is archived. */
    public long endOffset() {
        return isEmpty() ? 0 : list.getLast().toOffset();
    }

    /** Returns the total length of the batches. The share of an extent that is partly trimmed is an estimate. */
    public long bytes() {
        if (isEmpty()) {
            return 0;
        }
        long first = list.getFirst().batches().bytes();
        return batchBytes - first + list.getFirst().batches().share(first, startOffset);
    }

    /** Returns the total length of the batches, including the trimmed ones of the first extent. */
    public long storedBytes() {
        return batchBytes;
    }

    /** Returns the extents that end after an offset. */
    public List<ArchivedRange> from(long offset) {
        return list.subList(first(extent -> extent.toOffset() > offset), list.size());
    }

    /** Returns the extents that have an offset of this range. */
    public List<ArchivedRange> overlapping(long fromOffset, long toOffset) {
        int from = first(extent -> extent.toOffset() > fromOffset);
        return list.subList(from, Math.max(from, first(extent -> extent.fromOffset() >= toOffset)));
    }

    /** Returns the first extent with a batch that was appended at or after a stored time. */
    public Optional<ArchivedRange> atTime(long storedMs) {
        int at = first(extent -> extent.batches().lastMs() >= storedMs);
        return at < list.size() ? Optional.of(list.get(at)) : Optional.empty();
    }

    /** Returns the offset of the first extent that may have some of the last {@code maxBytes} of the batches. */
    public long offsetKeeping(long maxBytes) {
        long after = batchBytes;
        for (ArchivedRange extent : list) {
            after -= extent.batches().bytes();
            if (after < maxBytes) {
                return Math.max(startOffset, extent.fromOffset());
            }
        }
        return endOffset();
    }

    /** Returns what is left of a log that starts at this offset. */
    public Extents trim(long offset) {
        if (isEmpty() || offset <= startOffset) {
            return this;
        }
        return offset < list.getFirst().toOffset() ? new Extents(offset, list, batchBytes) : of(offset, from(offset));
    }

    /** Returns whether a live part of some extent lies on each side of an offset. */
    public boolean isSplitBy(long offset) {
        return offset > startOffset
                && offset < endOffset()
                && from(offset).getFirst().fromOffset() < offset;
    }

    /** Adds adjacent ranges, replacing the existing ranges that they overlap. An existing range must not be overlapped only in part. */
    public Extents with(List<ArchivedRange> added, long logStartOffset) {
        List<ArchivedRange> all = new ArrayList<>(list.subList(
                0, first(extent -> extent.toOffset() > added.getFirst().fromOffset())));
        all.addAll(added);
        all.addAll(from(added.getLast().toOffset()));
        return of(logStartOffset, all);
    }

    /** Returns whether a range is in the {@link #list}. */
    public boolean has(ArchivedRange range) {
        List<ArchivedRange> rest = from(range.fromOffset());
        return !rest.isEmpty() && rest.getFirst().equals(range);
    }

    /** Returns the extents that are not in pages. */
    public List<Extent> inHeap() {
        return list.stream()
                .filter(Extent.class::isInstance)
                .map(Extent.class::cast)
                .toList();
    }

    /** The condition must also hold for all extents after one for which it holds. */
    private int first(Predicate<ArchivedRange> condition) {
        int low = 0;
        int high = list.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (condition.test(list.get(middle))) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low;
    }
}
