package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.state.LogState;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * One check of the whole state: the invariants of each part, and those that connect the parts. It reads no file, and takes time linear in
 * what the heap holds. Neither a command nor a step of the maintenance may run at the same time.
 */
final class StateCheck {
    /** The maximum number of packs, and of pages, whose references are counted. The limit exists because the heap may be nearly full. */
    private static final int MOST_COUNTED = 10_000;

    private final LogStateMachine state;
    private final Violations violations;
    private final boolean unpacks;
    private final Set<LogState> withRemovals;

    // Totals of the logs that have been checked.
    private final Map<PackId, Long> liveBytes = new HashMap<>();
    private final Set<Long> pages = new HashSet<>();
    private long logs;
    private long deletedLogs;
    private long batches;
    private long openTransactions;

    /** @param unpacks whether to decode packed producers in order to check them. They stay packed in any case */
    StateCheck(LogStateMachine state, Violations violations, boolean unpacks) {
        this.state = state;
        this.violations = violations;
        this.unpacks = unpacks;
        this.withRemovals = new HashSet<>(state.index.withRemovals);
    }

    void run() {
        violations.in("the logs", _ -> checkLogs());
        violations.in(
                "the names of logs",
                _ -> state.catalog.byName.checkInvariants(
                        violations, state.byId, state.logs().namedLogs()));
        violations.in("the needed entries", _ -> state.index.needed.checkInvariants(violations));
        violations.in("the index files", _ -> state.index.files().checkInvariants(violations));
        violations.in(
                "the transactional ids", _ -> state.transactionTable.checkInvariants(violations, openTransactions));
        violations.in("the archive", _ -> checkArchive());
        violations.in("the keys", _ -> state.keyState.checkInvariants(violations));
        violations.in("the users and ACLs", _ -> state.access().checkInvariants(violations));
        violations.in("the heap's meter", _ -> state.byId.heap.checkInvariants(violations));
    }

    private void checkLogs() {
        state.byId.storedInOrder(0).forEachRemaining(log -> violations.in(log, this::checkLog));
        violations.checkEqual(state.byId.size(), logs, "the logs are counted");
        violations.checkEqual(state.deletedLogs().size(), deletedLogs, "the deleted logs are listed");
        violations.checkEqual(state.batches().inHeap(), batches, "the batches in the heap are counted");
    }

    private void checkLog(LogState log) {
        logs++;
        deletedLogs += log.deleted ? 1 : 0;
        batches += log.batchesInHeap();
        openTransactions += log.openTransactions().size();
        state.catalog.checkBounds(log, violations);
        log.checkInvariants(violations, state.index.files(), unpacks);
        state.index.needed.checkInvariants(violations, log);
        state.topics().checkInvariants(violations, log);
        state.deletedLogs().checkInvariants(violations, log);
        violations.check(
                !log.hasPendingRemovals() || withRemovals.contains(log), "the maintenance knows each pending removal");
        for (ArchivedRange range : log.archived().list()) {
            violations.checkEqual(range.logId(), log.id, "an extent belongs to its log");
            switch (range) {
                case Extent extent ->
                    checkExtent(
                            extent, log.deleted && log.deletion() == null ? 0 : extent.liveLength(log.startOffset()));
                case PagedExtents paged -> checkPage(paged);
            }
        }
    }

    private void checkExtent(Extent extent, long live) {
        PackUsage usage = state.archive().pack(extent.pack()).orElse(null);
        violations.check(
                usage != null
                        && extent.position() + extent.length() <= usage.pack().bytes(),
                "an extent lies in a known pack");
        if (liveBytes.size() < MOST_COUNTED || liveBytes.containsKey(extent.pack())) {
            liveBytes.merge(extent.pack(), live, Long::sum);
        }
    }

    private void checkPage(PagedExtents paged) {
        LogState log = state.byId.get(state.archive().pages.logId);
        violations.check(
                log != null && paged.page() < log.endOffset() && log.hasRecord(paged.page()),
                "the page of paged extents exists");
        if (pages.size() < MOST_COUNTED) {
            pages.add(paged.page());
        }
    }

    private void checkArchive() {
        ArchiveIndex archive = state.archive();
        archive.table.checkInvariants(violations);
        archive.pages.dropped(Integer.MAX_VALUE, Set.of()).forEach(this::checkPage);
        LogState log = state.byId.get(archive.pages.logId);
        if (log != null && pages.size() < MOST_COUNTED) {
            violations.check(log.name().equals(LogName.ARCHIVE_PAGES), "the pages are in their internal log");
            long stored = log.endOffset()
                    - log.startOffset()
                    - log.compaction().removed().offsets();
            violations.checkEqual(stored, pages.size(), "each page is in use");
        }
        // The count is incomplete if there are pages, because the check cannot read them.
        boolean complete = pages.isEmpty() && liveBytes.size() < MOST_COUNTED;
        for (PackUsage usage : archive.table.all()) {
            long counted = liveBytes.getOrDefault(usage.pack().id(), 0L);
            violations.checkWithin(
                    usage.liveBytes(),
                    counted,
                    complete ? counted : usage.pack().bytes(),
                    "the live bytes of a pack are those of its extents");
        }
    }
}
