package io.walnut.wal.logs;

import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * A snapshot of a log with its settings, size, writer epoch and cursors.
 *
 * @param bytes total length of the batches with records that were not trimmed, as their writers encoded them
 * @param writerEpoch lowest writer epoch that may append, or {@code Command.NO_EPOCH} if no writer has used an epoch
 * @param cursors offsets by cursor name, sorted by name
 */
public record LogDetails(LogInfo info, LogSettings settings, long bytes, long writerEpoch, Map<String, Long> cursors) {
    public LogDetails {
        cursors = Collections.unmodifiableMap(new TreeMap<>(cursors));
    }
}
