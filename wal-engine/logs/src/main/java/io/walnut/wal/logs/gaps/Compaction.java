package io.walnut.wal.logs.gaps;

/**
 * The result of one compaction of a log, or of all so far.
 *
 * @param removed offsets of the records that are gone
 * @param cleanOffset below this offset, no key occurs twice
 * @param timestampMs when the last compaction began
 * @param expiresMs when the first record below {@code cleanOffset} expires, or {@link #NEVER}
 */
public record Compaction(OffsetRanges removed, long cleanOffset, long timestampMs, long expiresMs, DeleteHolds holds) {
    public static final long NEVER = Long.MAX_VALUE;
    public static final Compaction NONE = new Compaction(OffsetRanges.NONE, 0, 0, NEVER);

    /** The pause after a compaction lasts a minute for this many records of the log. */
    private static final long RECORDS_PER_MINUTE = 10_000;

    private static final long MINUTE_MS = 60_000;
    private static final long LONGEST_PAUSE_MINUTES = 24 * 60;

    public Compaction(OffsetRanges removed, long cleanOffset, long timestampMs, long expiresMs) {
        this(removed, cleanOffset, timestampMs, expiresMs, DeleteHolds.NONE);
    }

    public Compaction withRemoved(OffsetRanges ranges) {
        return new Compaction(ranges, cleanOffset, timestampMs, expiresMs, holds);
    }

    public Compaction withHolds(DeleteHolds others) {
        return new Compaction(removed, cleanOffset, timestampMs, expiresMs, others);
    }

    /** Returns the offset after the last record that is gone, or 0. */
    public long removedEnd() {
        return removed.previous(Long.MAX_VALUE) + 1;
    }

    /** Returns the result of this compaction and a later one together. */
    public Compaction then(Compaction next) {
        return next.withRemoved(removed.union(next.removed));
    }

    /** Returns the part that concerns a log with these bounds. */
    public Compaction within(long startOffset, long endOffset) {
        OffsetRanges left = removed.within(startOffset, endOffset);
        return left.offsets() == removed.offsets() ? this : withRemoved(left);
    }

    /**
     * Returns whether a log with these bounds is to be compacted again. A compaction reads the whole log. Once the log has doubled,
     * that is proportional to what was added. Fewer new records and expired ones wait for a pause that grows with the log, except
     * that a small log loses its expired records at once.
     */
    public boolean isDue(long startOffset, long endOffset, long nowMs) {
        return dueMs(startOffset, endOffset, nowMs) == Long.MIN_VALUE;
    }

    /** Returns {@link Long#MIN_VALUE} if the log {@link #isDue}, and otherwise a later time before which it will not be. */
    public long dueMs(long startOffset, long endOffset, long nowMs) {
        long added = endOffset - Math.max(startOffset, cleanOffset);
        long kept = endOffset - startOffset - added - removed.offsets();
        long pauseMs = MINUTE_MS * Math.clamp(kept / RECORDS_PER_MINUTE, 1, LONGEST_PAUSE_MINUTES);
        // The absolute value, because the clock of an earlier leader may have been ahead.
        boolean paused = Math.abs(nowMs - timestampMs) >= pauseMs;
        if ((nowMs >= expiresMs && (paused || kept <= RECORDS_PER_MINUTE))
                || (added > 0 && (paused || added >= kept))) {
            return Long.MIN_VALUE;
        }
        long pauseEndMs = after(timestampMs, pauseMs);
        return Math.min(added > 0 ? pauseEndMs : NEVER, expiresMs > nowMs ? expiresMs : pauseEndMs);
    }

    /** Adds a duration to a time. Returns {@link #NEVER} if the sum overflows. */
    public static long after(long timeMs, long durationMs) {
        return timeMs > NEVER - durationMs ? NEVER : timeMs + durationMs;
    }
}
