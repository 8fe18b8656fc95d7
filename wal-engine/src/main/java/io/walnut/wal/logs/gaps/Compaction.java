package io.walnut.wal.logs.gaps;

/**
 * The result of one compaction of a log, or of all so far.
 *
 * @param removed offsets of the records that are gone
 * @param cleanOffset below this offset, no key occurs twice
 * @param timestampMs when the last compaction began
 * @param expiresMs when the first record below {@code cleanOffset} expires, or {@link #NEVER}
 */
public record Compaction(OffsetRanges removed, long cleanOffset, long timestampMs, long expiresMs) {
    public static final long NEVER = Long.MAX_VALUE;
    public static final Compaction NONE = new Compaction(OffsetRanges.NONE, 0, 0, NEVER);

    /** A compaction reads the whole log, so it waits this long for more if only a few records are new. */
    private static final long LONGEST_PAUSE_MS = 60_000;

    /** Returns the result of this compaction and a later one together. */
    public Compaction then(Compaction next) {
        return new Compaction(removed.union(next.removed), next.cleanOffset, next.timestampMs, next.expiresMs);
    }

    /** Returns the part that concerns a log with these bounds. */
    public Compaction within(long startOffset, long endOffset) {
        OffsetRanges left = removed.within(startOffset, endOffset);
        return left.equals(removed) ? this : new Compaction(left, cleanOffset, timestampMs, expiresMs);
    }

    /** Returns whether a log with these bounds is to be compacted again. */
    public boolean isDue(long startOffset, long endOffset, long nowMs) {
        long added = endOffset - Math.max(startOffset, cleanOffset);
        long kept = endOffset - startOffset - added - removed.offsets();
        // The absolute value, because the clock of an earlier leader may have been ahead.
        return nowMs >= expiresMs
                || (added > 0 && (added >= kept || Math.abs(nowMs - timestampMs) >= LONGEST_PAUSE_MS));
    }
}
