package io.walnut.client;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A log with everything that is known about it.
 *
 * @param log its offsets and state
 * @param settings what happens to it by itself
 * @param bytes size of the batches with records that can be read, after compression
 * @param writerEpoch lowest writer epoch that may append, or 0 if no writer has used one
 * @param cursorInfos the cursors, sorted by name
 * @param compactedRecords number of records between the start and the end of the log that compactions have removed
 * @param stableOffset offset at which readers stop: the first one of the oldest open Kafka transaction, or else the end offset
 * @param archivedEndOffset offset below which the records are in the object store, or 0 if none is
 * @param archivedBytes their share of {@code bytes}
 */
public record LogDetails(
        LogInfo log,
        LogSettings settings,
        long bytes,
        long writerEpoch,
        List<CursorInfo> cursorInfos,
        long compactedRecords,
        long stableOffset,
        long archivedEndOffset,
        long archivedBytes,
        WebHookSettings webHook) {
    public LogDetails {
        cursorInfos = List.copyOf(cursorInfos);
    }

    /** Creates the details of a log without an open transaction or archived records. */
    public LogDetails(
            LogInfo log,
            LogSettings settings,
            long bytes,
            long writerEpoch,
            List<CursorInfo> cursorInfos,
            long compactedRecords) {
        this(log, settings, bytes, writerEpoch, cursorInfos, compactedRecords, log.endOffset(), 0, 0);
    }

    /** Creates the details of a log without settings for web hooks. */
    public LogDetails(
            LogInfo log,
            LogSettings settings,
            long bytes,
            long writerEpoch,
            List<CursorInfo> cursorInfos,
            long compactedRecords,
            long stableOffset,
            long archivedEndOffset,
            long archivedBytes) {
        this(
                log,
                settings,
                bytes,
                writerEpoch,
                cursorInfos,
                compactedRecords,
                stableOffset,
                archivedEndOffset,
                archivedBytes,
                WebHookSettings.NONE);
    }

    static LogDetails of(io.walnut.protocol.v1.LogInfo log, io.walnut.protocol.v1.LogDetails details) {
        List<CursorInfo> cursors = details.getCursorsList().stream()
                .map(cursor -> CursorInfo.of(cursor, log))
                .toList();
        return new LogDetails(
                LogInfo.of(log),
                LogSettings.described(details.getSettings()),
                details.getBytes(),
                details.getWriterEpoch(),
                cursors,
                details.getCompactedRecords(),
                details.hasStableOffset() ? details.getStableOffset() : log.getEndOffset(),
                details.getArchivedEndOffset(),
                details.getArchivedBytes(),
                WebHookSettings.of(details.getWebHook()));
    }

    /** Returns the offsets of the cursors, sorted by name. */
    public Map<String, Long> cursors() {
        Map<String, Long> offsets = new TreeMap<>();
        cursorInfos.forEach(cursor -> offsets.put(cursor.name(), cursor.offset()));
        return Collections.unmodifiableMap(offsets);
    }
}
