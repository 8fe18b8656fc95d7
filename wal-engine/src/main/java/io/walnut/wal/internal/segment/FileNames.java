package io.walnut.wal.internal.segment;

/** Names and endings of unfinished files, and of damaged ones that were set aside. See {@code docs/internals/format.md}. */
public final class FileNames {
    /** Output of a compaction. */
    public static final String COMPACTED = "COMPACTED.tmp";

    /** Ending of a segment that a repair of an open log is writing. */
    public static final String REPAIR = ".repair";

    /** Ending of an adopted file that may not be durable yet. */
    public static final String ADOPTED = ".adopted";

    /** Ending of a damaged segment that was set aside. */
    public static final String QUARANTINED = ".quarantined";

    /** Ending of the description of the damage. */
    public static final String REPORT = ".report";

    private FileNames() {}
}
