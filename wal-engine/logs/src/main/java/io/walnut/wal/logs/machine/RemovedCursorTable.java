package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.CursorSummary;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.RemovedCursors.Entry;
import io.walnut.wal.logs.RemovedCursors.Evicted;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.stream.Stream;

/**
 * Keeps the last {@value #MAX} {@link RemovedCursors} that have worked in restored logs, and as many others. The applying thread makes
 * changes, and any thread may read.
 */
final class RemovedCursorTable {
    static final int MAX = 10_000;

    private record Key(long nameHash, long logId) {}

    private final AppliedPosition applied;
    private final StateClock clock;

    // Oldest first. The eviction of work in a copy casts doubt on many more letters, so other removals must not cause
    // it.
    private final SequencedMap<Key, Entry> inCopies = new LinkedHashMap<>();
    private final SequencedMap<Key, Entry> others = new LinkedHashMap<>();

    private long sinceMs;
    private Evicted evicted = Evicted.NONE;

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
        if (applied.version() >= StateVersion.REDELIVERIES && log.endOffset() > 0) {
            // Another log can have had the name between a deletion and its purge.
            Deletion deletion = log.deletion();
            long removedMs = deletion == null ? clock.lastTimestampMs() : deletion.timestampMs();
            log.summarize(cursor).ifPresent(summary -> add(KeyHash.ofName(cursor), removedMs, summary));
        }
    }

    private synchronized void add(long nameHash, long removedMs, CursorSummary cursor) {
        var key = new Key(nameHash, cursor.log().logId());
        Entry earlier = inCopies.containsKey(key) ? inCopies.remove(key) : others.remove(key);
        put(new Entry(nameHash, removedMs, earlier == null ? cursor : cursor.after(earlier.cursor())));
    }

    private void put(Entry entry) {
        SequencedMap<Key, Entry> entries = entry.isWorkInCopy() ? inCopies : others;
        entries.put(new Key(entry.nameHash(), entry.cursor().log().logId()), entry);
        if (entries.size() > MAX) {
            evicted = evicted.with(entries.pollFirstEntry().getValue());
        }
    }

    /** Returns the removals of the cursors with one name, with the times that readers see. */
    RemovedCursors of(String cursor) {
        long nameHash = KeyHash.ofName(cursor);
        RemovedCursors all = save();
        List<Entry> named = all.entries().stream()
                .filter(each -> each.nameHash() == nameHash)
                .toList();
        return new RemovedCursors(all.sinceMs(), all.evicted(), named).visible(clock.rewinds());
    }

    synchronized RemovedCursors save() {
        return new RemovedCursors(
                sinceMs,
                evicted,
                Stream.concat(inCopies.values().stream(), others.values().stream())
                        .toList());
    }

    synchronized void restore(RemovedCursors saved) {
        sinceMs = saved.sinceMs();
        evicted = saved.evicted();
        saved.entries().forEach(this::put);
    }
}
