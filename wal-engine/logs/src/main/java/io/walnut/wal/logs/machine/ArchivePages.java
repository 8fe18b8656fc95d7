package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.PageChange;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.PackTable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.LongStream;

/**
 * Keeps the internal log whose records are pages of extents. The applying thread makes changes, and any thread may read. See ADR 47.
 *
 * <p>Invariant: a paged extent counts as live in its pack with its whole length, also after a trim, because applying cannot read the page.
 * Paged extents that have left their log are <em>dropped</em>, and wait here until the leader splits them.
 */
final class ArchivePages {
    private record Place(long page, long fromOffset) {
        Place(PagedExtents extents) {
            this(extents.page(), extents.fromOffset());
        }
    }

    private final AppliedPosition applied;
    private final StateClock clock;
    private final Catalog catalog;
    private final IndexState index;
    private final PackTable packs;

    /** Guarded by this. */
    private final NavigableMap<Place, PagedExtents> dropped =
            new TreeMap<>(Comparator.comparingLong(Place::page).thenComparingLong(Place::fromOffset));

    private volatile int droppedCount; // each append reads it

    /** The id of the internal log, or 0. */
    volatile long logId;

    ArchivePages(AppliedPosition applied, StateClock clock, Catalog catalog, IndexState index, PackTable packs) {
        this.applied = applied;
        this.clock = clock;
        this.catalog = catalog;
        this.index = index;
        this.packs = packs;
    }

    void apply(long lsn, Command.ChangePages command) {
        // Create the internal log even if every change is skipped, as in a restore that lacks a pack, because later
        // logs must get the same ids either way.
        if (logId == 0) {
            logId = catalog.createInternalLog(LogName.ARCHIVE_PAGES);
        }
        List<ArchivedRange> replaced = new ArrayList<>();
        for (int slot = 0; slot < command.changes().size(); slot++) {
            replaced.addAll(
                    switch (command.changes().get(slot)) {
                        case PageChange.Write write -> write(lsn, slot, write);
                        case PageChange.Split split -> split(split);
                    });
        }
        removeUnused(replaced);
    }

    private List<ArchivedRange> write(long lsn, int slot, PageChange.Write write) {
        PagedExtents paged = write.extents();
        LogState log = catalog.byId.forChange(paged.logId());
        if (log == null || paged.fromOffset() < log.startOffset()) {
            return List.of();
        }
        List<ArchivedRange> old = log.archived().overlapping(paged.fromOffset(), paged.toOffset());
        if (old.isEmpty()
                || old.getFirst().fromOffset() != paged.fromOffset()
                || old.getLast().toOffset() != paged.toOffset()
                || ArchivedRange.fingerprint(old) != write.fingerprint()) {
            return List.of();
        }
        log.replaceArchived(List.of(paged.inPage(appendInternal(pagesLog(), lsn, slot, write.batch()))));
        return old;
    }

    private List<ArchivedRange> split(PageChange.Split split) {
        PagedExtents whole = split.whole();
        long start = Long.MAX_VALUE;
        if (!takeDropped(whole)) {
            LogState log = catalog.byId.recoverableForChange(whole.logId());
            if (log == null
                    || !log.archived()
                            .overlapping(whole.fromOffset(), whole.toOffset())
                            .contains(whole)) {
                return List.of();
            }
            start = log.startOffset();
            log.replaceArchived(split.parts().stream()
                    .filter(part -> part.toOffset() > log.startOffset())
                    .toList());
        }
        Map<PackId, Long> changes = new TreeMap<>();
        release(split.parts(), 0, start, changes);
        changes.forEach(packs::addLiveBytes);
        return List.of(whole);
    }

    /** Accounts for these ranges after the start of their log has moved. Adds the change in each pack's live bytes to {@code changes}. */
    void release(List<ArchivedRange> ranges, long oldStart, long newStart, Map<PackId, Long> changes) {
        for (ArchivedRange range : ranges) {
            switch (range) {
                case Extent extent ->
                    changes.merge(extent.pack(), extent.liveLength(newStart) - extent.liveLength(oldStart), Long::sum);
                case PagedExtents paged when paged.toOffset() <= newStart -> drop(paged);
                case PagedExtents _ -> {}
            }
        }
    }

    /** Removes the pages of these ranges, except those that a log, a deleted log or dropped extents still need. */
    void removeUnused(List<ArchivedRange> replaced) {
        var unused = new OffsetRanges.Builder();
        replaced.stream()
                .flatMapToLong(range -> range instanceof PagedExtents paged && !isUsed(paged)
                        ? LongStream.of(paged.page())
                        : LongStream.empty())
                .sorted()
                .distinct()
                .forEach(page -> unused.add(page, page + 1));
        if (unused.size() > 0) {
            LogState pages = pagesLog();
            index.afterRemoval(pages, pages.compact(Compaction.NONE.withRemoved(unused.build()), index::dropped));
            index.afterRemoval(
                    pages, pages.trim(pages.compaction().removed().skip(pages.startOffset()), index::dropped));
        }
    }

    private boolean isUsed(PagedExtents old) {
        LogState log = catalog.byId.stored(old.logId());
        return hasDropped(old.page())
                || (log != null
                        && log.archived().list().stream()
                                .anyMatch(range -> range instanceof PagedExtents paged && paged.page() == old.page()));
    }

    private LogState pagesLog() {
        return Objects.requireNonNull(catalog.byId.forChange(logId));
    }

    // ---- dropped extents

    synchronized void drop(PagedExtents extents) {
        dropped.put(new Place(extents), extents);
        droppedCount = dropped.size();
    }

    private synchronized boolean takeDropped(PagedExtents extents) {
        boolean found = dropped.remove(new Place(extents), extents);
        droppedCount = dropped.size();
        return found;
    }

    private synchronized boolean hasDropped(long page) {
        Place next = dropped.ceilingKey(new Place(page, 0));
        return next != null && next.page == page;
    }

    synchronized List<PagedExtents> dropped(int limit, Set<Long> exceptPages) {
        return dropped.values().stream()
                .filter(extents -> !exceptPages.contains(extents.page()))
                .limit(limit)
                .toList();
    }

    long heapBytes() {
        return 220L * droppedCount;
    }

    /** Appends a batch without a producer to an internal log, and returns its offset. */
    private long appendInternal(LogState log, long lsn, int slot, Command.AppendItem item) {
        long offset = log.endOffset();
        var _ = log.append(lsn, slot, item, clock.lastTimestampMs(), applied.version());
        index.batchesInHeap.incrementAndGet();
        index.needed.update(log);
        return offset;
    }
}
