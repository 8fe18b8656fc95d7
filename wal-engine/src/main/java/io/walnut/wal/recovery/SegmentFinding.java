package io.walnut.wal.recovery;

/**
 * The state of one segment as found by recovery.
 *
 * @param segmentId id of the segment
 * @param verdict verdict from the decision table in {@code docs/internals/format.md}
 * @param baseLsn first LSN of the segment
 * @param endLsn LSN after the last good record before any damage
 * @param corruptToLsn if the segment is corrupt, the LSN after the last record that is known to have been in it; otherwise
 *     {@code endLsn}. Some records from {@code endLsn} on may still be good
 * @param endPosition position in the file at which the good frames end
 * @param bytes length of the file
 * @param nanos time spent on the segment
 * @param detail what was found and where, as text; may be empty
 */
public record SegmentFinding(
        long segmentId,
        Verdict verdict,
        long baseLsn,
        long endLsn,
        long corruptToLsn,
        long endPosition,
        long bytes,
        long nanos,
        String detail) {

    /** Returns the same finding with {@code moreNanos} added to its time. */
    public SegmentFinding after(long moreNanos) {
        return new SegmentFinding(
                segmentId, verdict, baseLsn, endLsn, corruptToLsn, endPosition, bytes, nanos + moreNanos, detail);
    }

    /** Returns the number of good records. */
    public long records() {
        return endLsn - baseLsn;
    }

    /** Returns the finding as a line of text. */
    public String print() {
        return "segment %d: %s, %d bytes%s%s%s"
                .formatted(
                        segmentId,
                        verdict.text(),
                        bytes,
                        records() > 0 ? ", LSNs " + baseLsn + ".." + endLsn + (corruptOrTorn() ? " good" : "") : "",
                        corruptOrTorn() ? damage() : "",
                        detail.isEmpty() ? "" : " (" + detail + ")");
    }

    private boolean corruptOrTorn() {
        return verdict.corrupt() || verdict == Verdict.TORN;
    }

    /** Describes the damage. The records after it are in doubt and not lost, because only one frame may be bad. */
    private String damage() {
        return (records() > 0 ? " up to byte " + endPosition : ", nothing good at its beginning")
                + (corruptToLsn > endLsn ? ", LSNs " + endLsn + ".." + corruptToLsn + " in doubt" : "");
    }
}
