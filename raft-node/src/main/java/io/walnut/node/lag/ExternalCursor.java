package io.walnut.node.lag;

/**
 * A position in a log that a protocol stores by itself, and for which the log has no cursor.
 *
 * @param movedMs when it was last moved; 0 if that is not known
 */
public record ExternalCursor(long logId, String name, long offset, long movedMs) {}
