package io.walnut.client;

/**
 * Offsets of a log whose records a reader does not get. See {@link ReadOptions#onGap}.
 *
 * @param fromOffset the first missing offset
 * @param toOffset the offset after the last missing one
 */
public record Gap(Kind kind, long fromOffset, long toOffset) {
    /** Why records are missing. */
    public enum Kind {
        /** They were trimmed, by a call or because of the settings of the log. */
        TRIMMED,
        /** A compaction has removed them: their keys have newer records, or they had expired. */
        COMPACTED,
        /** They are damaged on the disk of every member. */
        LOST
    }
}
