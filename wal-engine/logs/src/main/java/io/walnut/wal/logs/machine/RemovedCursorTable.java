package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.CursorSummary;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.RemovedCursors.Entry;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.state.LogState;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;

/** Keeps the last {@value #MAX} {@link RemovedCursors}. The applying thread makes changes, and any thread may read. */
final class RemovedCursorTable {
    static final int MAX = 10_000;

    private record Key(long nameHash, long logId) {}

    private final AppliedPosition applied;
    private final StateClock clock;
    private final SequencedMap<Key, Entry> entries = new LinkedHashMap<>();
    private long sinceMs;
    private long evictedMs;
    private long evictedCopyMs;

    RemovedCursorTable(AppliedPosition applied, StateClock clock) {
        this.applied = applied;
        this.clock = clock;
    }

    /** Called when the state begins to store removals. */
    synchronized void switched() {
        sinceMs = clock.lastTimestampMs();
    }

    /** Call this before a log is removed for good. */
    void addAll(LogState log) {
        log.cursors().keySet().forEach(cursor -> add(log, cursor));
    }

    /** Call this before the cursor is removed, so that a reader who looks at the log first finds it in one of the two places. */
    void add(LogState log, String cursor) {
        if (applied.version() >= StateVersion.REDELIVERIES && log.endOffset() > 0 && !log.isUnusedCopy(cursor)) {
            log.summarize(cursor).ifPresent(summary -> add(hash(cursor), summary));
        }
    }

    private synchronized void add(long nameHash, CursorSummary cursor) {
        var key = new Key(nameHash, cursor.log().logId());
        Entry earlier = entries.remove(key);
        // The creation of the later cursor is a reread that covers those of the earlier one.
        long reached = Math.max(
                cursor.reached(), earlier == null ? 0 : earlier.cursor().reached());
        entries.put(key, new Entry(nameHash, clock.lastTimestampMs(), cursor.withReached(reached)));
        if (entries.size() > MAX) {
            Entry evicted = entries.pollFirstEntry().getValue();
            evictedMs = evicted.removedMs();
            if (evicted.cursor().log().isCopy()) {
                evictedCopyMs = evictedMs;
            }
        }
    }

    /** Returns the removals of the cursors with one name, with the times that readers see. */
    RemovedCursors of(String cursor) {
        long nameHash = hash(cursor);
        RemovedCursors all = save();
        List<Entry> named = all.entries().stream()
                .filter(each -> each.nameHash() == nameHash)
                .toList();
        return new RemovedCursors(all.sinceMs(), all.evictedMs(), all.evictedCopyMs(), named).visible(clock.rewinds());
    }

    private static long hash(String name) {
        return KeyHash.of(StandardCharsets.UTF_8.encode(name)).high();
    }

    synchronized RemovedCursors save() {
        return new RemovedCursors(sinceMs, evictedMs, evictedCopyMs, List.copyOf(entries.values()));
    }

    synchronized void restore(RemovedCursors saved) {
        sinceMs = saved.sinceMs();
        evictedMs = saved.evictedMs();
        evictedCopyMs = saved.evictedCopyMs();
        saved.entries()
                .forEach(each ->
                        entries.put(new Key(each.nameHash(), each.cursor().log().logId()), each));
    }
}
