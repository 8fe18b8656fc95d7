package io.walnut.wal.recovery;

/** The verdict of recovery on a segment, from the decision table in {@code docs/internals/format.md}. */
public enum Verdict {
    /** A segment listed in the manifest whose header, footer and table agree with it. */
    SEALED("sealed", false),
    /** A listed segment that is missing, or of which a part is missing or wrong. */
    SEALED_DAMAGED("sealed and damaged", true),
    /** A segment that was prepared in advance and never written to. */
    PREPARED("prepared, not used yet", false),
    /** A segment of the tail whose frames are all good. */
    WHOLE("whole", false),
    /** A segment of the tail that ends with an incomplete write, which was never acknowledged and is cut off. */
    TORN("torn at the end, which an open cuts off", false),
    /** A segment of the tail whose first write is incomplete, so that it contains no acknowledged record. */
    TORN_AT_START("torn in the first write, which an open drops", false),
    /** A segment of the tail that starts below the end of the log before it: a copy from a recovery that did not finish. */
    COPY("a copy that was not listed, which an open drops", false),
    /** A segment of the tail with bad bytes that were once durable, as something after them proves. */
    CORRUPT("corrupt", true),
    /** A segment of the tail that is missing, although a later segment or the marker proves that it existed. */
    MISSING("missing", true);

    private final String text;
    private final boolean corrupt;

    Verdict(String text, boolean corrupt) {
        this.text = text;
        this.corrupt = corrupt;
    }

    /** Returns the verdict as text. */
    public String text() {
        return text;
    }

    /** Returns whether durable bytes are damaged or missing. */
    public boolean corrupt() {
        return corrupt;
    }
}
