package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.ExtentPage;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.PageChange;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Makes the leader's commands that move extents into pages, and that take them out again for trims and retention. For one thread. See
 * ADR 47.
 */
public final class PagePlanner {
    // Bounds for the number of extents that a log keeps in the heap. The limit depends on the number of logs.
    private static final int LEAST_IN_HEAP = 3;
    private static final int MOST_IN_HEAP = 256;

    /** Roughly the maximum number of small extents that the archiver joins, because each is less than half as large as the one before. */
    private static final int MOST_SMALL = 12;

    /** A page is merged with the next one unless it is this many times as large. */
    private static final int MERGE_RATIO = 8;

    /** With these limits, a command is applied in a few milliseconds. */
    private static final int MOST_CHANGES = 128;

    private static final int MOST_COMMAND_BYTES = 64 << 10;

    private static final long RETRY_MS = 60_000;

    private final long heapExtents;
    private final int smallBytes;
    private final int entryBytes;
    private final int pageExtents;
    private final Deque<Long> due = new ArrayDeque<>();
    private boolean droppedFirst;

    // The pages that could not be read are left alone for a while.
    private final Set<Long> unreadable = new HashSet<>();
    private Optional<IOException> failure = Optional.empty();
    private long retriedMs;

    /**
     * Creates a planner.
     *
     * @param heapExtents about how many extents all logs together may keep in the heap
     * @param smallBytes the newest extents below this length stay in the heap, because the archiver will join them
     * @param entryBytes largest command
     */
    public PagePlanner(long heapExtents, int smallBytes, int entryBytes) {
        this.heapExtents = heapExtents;
        this.smallBytes = smallBytes;
        this.entryBytes = entryBytes;
        this.pageExtents = Math.min(
                Threshold.PAGE_EXTENTS.or(ExtentPage.MAX_EXTENTS), entryBytes / 2 / ExtentPage.MAX_EXTENT_BYTES);
    }

    /** Returns the next command, which must be applied before the next call. Empty if nothing is due. */
    public Optional<Command> next(ExtentReader reader, long nowMs) {
        LogStateMachine state = reader.state();
        if (state.version() < StateVersion.ARCHIVE_PAGES) {
            return Optional.empty();
        }
        int limit = Threshold.HEAP_EXTENTS.or(
                Math.clamp(heapExtents / Math.max(1, state.logs().size()), LEAST_IN_HEAP, MOST_IN_HEAP));
        if (Math.abs(nowMs - retriedMs) >= RETRY_MS) {
            retriedMs = nowMs;
            unreadable.clear();
            failure = Optional.empty();
        }
        if (due.isEmpty()) {
            due.addAll(state.archive().dueForPaging(nowMs, extents -> hasTooMany(extents, limit)));
        }
        var command = new Changes();
        droppedFirst = !droppedFirst; // so that neither kind of work can starve the other
        if (droppedFirst) {
            splitDropped(reader, command);
        }
        while (!due.isEmpty() && !command.isFull()) {
            long logId = due.remove();
            command.attempt(() -> splitFirst(reader, logId, nowMs, command));
            Extents extents = state.archive().extents(logId);
            if (hasTooMany(extents, limit)) {
                for (List<ArchivedRange> group : groups(pageable(extents))) {
                    command.attempt(() -> command.add(write(reader, group)));
                }
            }
        }
        if (!droppedFirst) {
            splitDropped(reader, command);
        }
        return command.build();
    }

    /** Returns why a page could not be read within the last minute. The other pages are not held up. */
    public Optional<IOException> failure() {
        return failure;
    }

    // ---- into pages

    private boolean hasTooMany(Extents extents, int limit) {
        int count = 0;
        for (ArchivedRange range : pageable(extents)) {
            count += range instanceof Extent ? 1 : 0;
        }
        return count >= limit;
    }

    /**
     * Returns the ranges that may move into pages: all but the first range of a log that is being trimmed, and the small extents at the
     * end.
     */
    private List<ArchivedRange> pageable(Extents extents) {
        List<ArchivedRange> all = extents.list();
        int from = extents.startOffset() > 0 ? 1 : 0;
        int to = all.size();
        while (to > Math.max(from, all.size() - Threshold.HEAP_EXTENTS.or(MOST_SMALL))
                && all.get(to - 1) instanceof Extent last
                && last.length() < smallBytes) {
            to--;
        }
        return all.subList(from, to);
    }

    /**
     * Groups the ranges, one group for each new page. The grouping leaves a log with few pages that are not full, and rewrites each extent
     * only a logarithmic number of times.
     */
    private List<List<ArchivedRange>> groups(List<ArchivedRange> ranges) {
        record Group(int from, int to, int count) {}
        List<Group> groups = new ArrayList<>();
        for (int from = 0; from < ranges.size(); from = groups.getLast().to) {
            int to = from + 1;
            while (to < Math.min(ranges.size(), from + pageExtents)
                    && ranges.get(from) instanceof Extent
                    && ranges.get(to) instanceof Extent) {
                to++;
            }
            boolean mergeable = !(ranges.get(from) instanceof PagedExtents paged && unreadable.contains(paged.page()));
            var last = new Group(
                    from, to, mergeable ? Math.max(to - from, ranges.get(from).count()) : pageExtents);
            while (!groups.isEmpty()
                    && groups.getLast().count <= Math.min(MERGE_RATIO * last.count, pageExtents - last.count)) {
                Group before = groups.removeLast();
                last = new Group(before.from, to, before.count + last.count);
            }
            groups.add(last);
        }
        return groups.stream()
                .map(group -> ranges.subList(group.from, group.to))
                .filter(group -> group.size() > 1 || group.getFirst() instanceof Extent)
                .toList();
    }

    private PageChange write(ExtentReader reader, List<ArchivedRange> group) throws IOException {
        List<Extent> extents = new ArrayList<>();
        for (ArchivedRange range : group) {
            extents.addAll(read(reader, range));
        }
        return PageChange.Write.of(group, extents);
    }

    private List<Extent> read(ExtentReader reader, ArchivedRange range) throws IOException {
        try {
            return reader.read(range);
        } catch (IOException e) {
            if (range instanceof PagedExtents paged) {
                unreadable.add(paged.page());
            }
            throw e;
        }
    }

    // ---- out of pages

    private void splitDropped(ExtentReader reader, Changes command) {
        for (PagedExtents dropped : reader.state().archive().pages.dropped(MOST_CHANGES, unreadable)) {
            command.attempt(() -> command.add(PageChange.Split.of(
                    dropped, read(reader, dropped), 0, Math.min(dropped.count(), pageExtents / 2))));
        }
    }

    /** Brings the extent in which a log starts, or will start after its retention, into the heap. */
    private static void splitFirst(ExtentReader reader, long logId, long nowMs, Changes command) throws IOException {
        ArchiveIndex archive = reader.state().archive();
        ArchiveIndex.ExpiringExtent first = archive.firstToSplit(logId, nowMs).orElse(null);
        if (first == null || !(first.range() instanceof PagedExtents paged)) {
            return;
        }
        long start = archive.keptExtents(logId).startOffset();
        List<Extent> all = reader.read(paged);
        long bytes = 0;
        for (int at = 0; at < all.size(); at++) {
            BatchSummary batches = all.get(at).batches();
            bytes += batches.bytes();
            if (start > paged.fromOffset()
                    ? batches.toOffset() > start
                    : batches.lastMs() >= first.cutoffMs() && bytes > first.excessBytes()) {
                command.add(PageChange.Split.of(paged, all, at, at + 1));
                return;
            }
        }
    }

    /**
     * Returns a command that brings some of these extents into the heap, where a {@link Command.Archive} can replace them. Empty if every
     * extent is already in the heap or is no longer part of its log.
     */
    public Optional<Command> takeOut(ExtentReader reader, List<Extent> extents) throws IOException {
        var command = new Changes();
        Set<Extent> wanted = new HashSet<>(extents);
        Set<PagedExtents> seen = new HashSet<>();
        for (Extent extent : extents) {
            List<ArchivedRange> ranges =
                    reader.state().archive().keptExtents(extent.logId()).from(extent.fromOffset());
            if (!command.isFull()
                    && !ranges.isEmpty()
                    && ranges.getFirst() instanceof PagedExtents paged
                    && seen.add(paged)) {
                List<Extent> all = reader.read(paged);
                IntStream.range(0, all.size())
                        .filter(at -> wanted.contains(all.get(at)))
                        .findFirst()
                        .ifPresent(from -> {
                            long adjacent = all.stream()
                                    .skip(from)
                                    .limit(pageExtents / 2)
                                    .takeWhile(wanted::contains)
                                    .count();
                            command.add(PageChange.Split.of(paged, all, from, from + (int) adjacent));
                        });
            }
        }
        return command.build();
    }

    private interface Work {
        void run() throws IOException;
    }

    /** Collects the changes of one command. No change takes more than half of an entry. */
    private final class Changes {
        private final List<PageChange> list = new ArrayList<>();
        private int bytes;

        boolean isFull() {
            return list.size() >= MOST_CHANGES || bytes >= Math.min(MOST_COMMAND_BYTES, entryBytes / 2);
        }

        void add(PageChange change) {
            list.add(change);
            bytes += change.sizeBytes();
        }

        /** Runs the work unless the command is full. A later search finds the skipped work again. */
        void attempt(Work work) {
            try {
                if (!isFull()) {
                    work.run();
                }
            } catch (IOException e) {
                failure = Optional.of(e);
            }
        }

        Optional<Command> build() {
            return list.isEmpty() ? Optional.empty() : Optional.of(new Command.ChangePages(list));
        }
    }
}
