package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.index.RecordTimeSearch;
import io.walnut.wal.logs.index.SearchKey;
import io.walnut.wal.logs.state.DueLogs;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.PackTable;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The part of a {@link LogStateMachine} that says which records are in an object store, and which are due to go there. It never accesses the
 * store. Thread-safe. See ADR 42.
 */
public final class ArchiveIndex {
    final PackTable table = new PackTable();
    final ArchivePages pages;
    private final StateClock clock;
    private final Catalog catalog;
    private final Schedules schedules;
    private final IndexState index;

    ArchiveIndex(AppliedPosition applied, StateClock clock, Catalog catalog, Schedules schedules, IndexState index) {
        this.clock = clock;
        this.catalog = catalog;
        this.schedules = schedules;
        this.index = index;
        this.pages = new ArchivePages(applied, clock, catalog, index, table);
    }

    // ---- for the applying thread

    Result apply(Command.Archive archive) {
        if (archive.pack().id().compareTo(table.barred()) <= 0) {
            return Results.rejected(
                    Result.Reason.MALFORMED,
                    "the pack " + archive.pack().name() + " is barred, and may have been deleted");
        }
        Map<PackId, Long> changes = new TreeMap<>();
        // Add the pack first, because a reader that finds an extent must also find its pack.
        table.add(archive.pack());
        changes.put(archive.pack().id(), (long) -archive.pack().bytes());
        for (Extent extent : archive.extents()) {
            LogState log = catalog.byId.recoverableForChange(extent.logId());
            if (log != null
                    && log.accepts(extent)
                    && (!log.deleted || extent.toOffset() <= log.archived().endOffset())) {
                long start = log.startOffset();
                changes.merge(extent.pack(), extent.liveLength(start), Long::sum);
                pages.release(
                        log.archived().overlapping(extent.fromOffset(), extent.toOffset()),
                        start,
                        Long.MAX_VALUE,
                        changes);
                index.afterRemoval(log, log.archive(extent, index::dropped));
            }
        }
        changes.forEach(table::addLiveBytes);
        return Result.applied();
    }

    /** Accounts for a log that had these extents, and starts at this offset now. */
    void trimmed(Extents before, long startOffset) {
        if (!before.isEmpty()) {
            Map<PackId, Long> changes = new TreeMap<>();
            pages.release(before.overlapping(0, startOffset), before.startOffset(), startOffset, changes);
            changes.forEach(table::addLiveBytes);
        }
    }

    PackTable.Saved save() {
        return new PackTable.Saved(table.barred(), table.all(), pages.dropped(Integer.MAX_VALUE, Set.of()));
    }

    void restore(PackTable.Saved saved) {
        table.restore(saved);
        saved.dropped().forEach(pages::drop);
    }

    // ---- packs

    /** Returns the packs in which some log has an extent, oldest first. Works on a loaded image even without its index files. */
    public List<Pack> neededPacks() {
        return table.used();
    }

    /** Returns the number and the size of the {@link #neededPacks} for each history id, oldest first. */
    public SequencedMap<String, HeapUsage.Amount> neededByHistory() {
        return table.usedByHistory();
    }

    /** Returns the packs that a {@link Command.SweepPacks} with these values would forget. The stream stays valid after that command. */
    public Stream<Pack> expiredPacks(long nowMs, long delayMs) {
        return table.expired(nowMs, delayMs);
    }

    /** Returns the first of the {@link #neededPacks} with a higher id. */
    public Optional<Pack> neededPackAfter(PackId id) {
        return table.usedAfter(id);
    }

    /** Returns the last of the {@link #neededPacks}. */
    public Optional<Pack> newestNeededPack() {
        List<Pack> needed = neededPacks();
        return needed.isEmpty() ? Optional.empty() : Optional.of(needed.getLast());
    }

    /** Returns a pack, unless a sweep has forgotten it. */
    public Optional<PackUsage> pack(PackId id) {
        return table.get(id);
    }

    /** Returns the packs that are partly dead or unused, oldest first. */
    public List<PackUsage> packsWithDeadBytes() {
        return table.withDeadBytes();
    }

    /** Returns whether a {@link Command.SweepPacks} with these values would change a pack or a deleted log. */
    public boolean needsSweep(long nowMs, long delayMs) {
        return table.needsSweep(nowMs, delayMs);
    }

    /** Returns the highest pack id that a command has used or barred. No pack with an id up to this one can be added. */
    public PackId barred() {
        return table.barred();
    }

    /** Returns whether neither this state nor any later one has the pack. */
    public boolean mayDelete(PackId id) {
        return table.mayDelete(id);
    }

    /** Returns the number of packs, including the unused ones that wait for their deletion. */
    public int packCount() {
        return table.size();
    }

    /** Returns the total size of the packs that {@link #packCount} counts. */
    public long packBytes() {
        return table.storedBytes();
    }

    // ---- extents

    /** Returns the archived part of a log; none if the log does not exist. */
    public Extents extents(long logId) {
        LogState log = catalog.byId.get(logId);
        return log == null ? Extents.NONE : log.archived();
    }

    /** Like {@link #extents}, but also for a log whose deletion can be undone. */
    public Extents keptExtents(long logId) {
        LogState log = catalog.byId.recoverable(logId);
        return log == null ? Extents.NONE : log.archived();
    }

    /** Calls {@code action} for each range whose extents are in one of these pages. Scans all logs. */
    public void eachInPages(Set<Long> numbers, BiConsumer<LogInfo, PagedExtents> action) {
        catalog.byId.inOrder().forEachRemaining(log -> {
            for (ArchivedRange range : log.archived().list()) {
                if (range instanceof PagedExtents paged && numbers.contains(paged.page())) {
                    action.accept(log.info(), paged);
                }
            }
        });
    }

    /** Converts the stored time of an archived batch to the time that users see. */
    public BatchLocation visible(BatchLocation stored) {
        return clock.rewinds().visible(stored);
    }

    /** Returns the lowest stored time that users see as this time or a later one. */
    public long storedTime(long visibleMs) {
        return clock.storedTime(visibleMs);
    }

    /** Returns a time that no record of these batches exceeds. */
    public long highestRecordTime(BatchSummary batches) {
        return RecordTimeSearch.highestMs(batches, clock.rewinds());
    }

    // ---- what is due

    /** A log that has about this many local bytes more than its settings allow, the oldest of them at this LSN. */
    public record Backlog(long logId, long bytes, long firstLsn) {}

    /** The oldest local batches of a log, with their stored times. Its local part begins at {@code fromOffset}. */
    public record LocalBatches(long fromOffset, List<BatchLocation> batches) {}

    /** The oldest local batches of a log, which are in packs that have not been committed yet. */
    public record Uploading(long endOffset, long bytes) {
        public static final Uploading NONE = new Uploading(0, 0);
    }

    /** Returns the logs that have batches to archive at a time. */
    public List<Backlog> backlogs(long nowMs) {
        Rewinds times = clock.rewinds();
        List<Backlog> found = new ArrayList<>();
        for (long id : schedules.archiving.search(nowMs, times, log -> log.archiveDueMs(times))) {
            readIfIntact(
                            id,
                            log -> new Backlog(
                                    id, dueBytes(log, nowMs), log.index().firstLsn()))
                    .filter(backlog -> backlog.bytes > 0)
                    .ifPresent(found::add);
        }
        return found;
    }

    /** Assumes that all records have the same size, because the exact figure would need every batch in each round. */
    private long dueBytes(LogBatches log, long nowMs) {
        LogPolicy policy = catalog.policy(log.info().id());
        long from = log.index().localOffset();
        long bytes = log.localBytes();
        double perOffset = (double) Math.max(1, bytes) / Math.max(1, log.info().endOffset() - from);
        double byAge = policy.keepLocalMs() > 0 ? perOffset * (log.localOffsetAt(cutoffMs(policy, nowMs)) - from) : 0;
        double bySize = policy.keepLocalBytes() > 0 ? (double) (bytes - policy.keepLocalBytes()) : 0;
        return (long) Math.ceil(Math.min(Math.max(byAge, bySize), perOffset * (log.stableOffset() - from)));
    }

    private long cutoffMs(LogPolicy policy, long nowMs) {
        return policy.keepLocalMs() > 0 ? storedTime(nowMs - policy.keepLocalMs()) : Long.MIN_VALUE;
    }

    /** Returns the batches of a log that are due, up to the one that reaches a limit. Empty if none is due. */
    public Optional<LocalBatches> dueBatches(
            long logId, long nowMs, long maxBytes, int maxBatches, Uploading uploading) {
        LogPolicy policy = catalog.policy(logId);
        long cutoffMs = cutoffMs(policy, nowMs);
        return readIfIntact(logId, log -> {
                    long excess = policy.keepLocalBytes() > 0
                            ? log.localBytes() - uploading.bytes - policy.keepLocalBytes()
                            : 0;
                    List<BatchLocation> batches = new ArrayList<>();
                    long[] bytes = {0};
                    log.visit(SearchKey.OFFSET, uploading.endOffset, batch -> {
                        if (batch.endOffset > log.stableOffset()
                                || (bytes[0] >= excess && batch.timestampMs >= cutoffMs)) {
                            return false;
                        }
                        batches.add(batch.batch());
                        bytes[0] += batch.bytes;
                        return bytes[0] < maxBytes && batches.size() < maxBatches;
                    });
                    return new LocalBatches(
                            Math.max(uploading.endOffset, log.index().localOffset()), batches);
                })
                .filter(found -> !found.batches.isEmpty());
    }

    /**
     * The limits of retention, as they apply to the first extent of a log. {@link Retention#expiry} removes only whole extents, because
     * it does not know their batches.
     *
     * @param cutoffMs as in {@link Command.Retain.Due}
     * @param excessBytes how many of the extent's bytes exceed {@code maxBytes}
     * @param hasNewestBatch whether its last batch is the newest of the log, which the limit on bytes never removes
     */
    public record ExpiringExtent(
            ArchivedRange range, long cutoffMs, long maxBytes, long excessBytes, boolean hasNewestBatch) {}

    /** Returns the first extents of which retention may remove a part at a time. */
    public List<ExpiringExtent> expiringExtents(long nowMs) {
        List<ExpiringExtent> found = new ArrayList<>();
        catalog.byId.inOrder().forEachRemaining(log -> {
            if (!log.archived().isEmpty() && log.retentionDueMs(clock.rewinds()) <= nowMs) {
                readIfIntact(log.id, batches -> expiring(batches, nowMs))
                        .flatMap(Function.identity())
                        .ifPresent(found::add);
            }
        });
        return found;
    }

    /** Returns the logs that have too many extents in the heap, or for which there is a {@link #firstToSplit}. */
    List<Long> dueForPaging(long nowMs, Predicate<Extents> hasTooMany) {
        return schedules.paging.search(
                nowMs, clock.rewinds(), log -> hasTooMany.test(log.archived()) ? Long.MIN_VALUE : splitDueMs(log));
    }

    /** Returns the first range of a log if that range is paged, and either a trim has reached it or retention may reach it. */
    Optional<ExpiringExtent> firstToSplit(long logId, long nowMs) {
        LogState log = catalog.byId.get(logId);
        return log == null || splitDueMs(log) > nowMs
                ? Optional.empty()
                : readIfIntact(logId, batches -> expiring(batches, nowMs)).flatMap(Function.identity());
    }

    private long splitDueMs(LogState log) {
        Extents archived = log.archived();
        if (archived.isEmpty() || !(archived.list().getFirst() instanceof PagedExtents first)) {
            return DueLogs.NEVER;
        }
        return first.fromOffset() < archived.startOffset() ? Long.MIN_VALUE : log.retentionDueMs(clock.rewinds());
    }

    private Optional<ExpiringExtent> expiring(LogBatches log, long nowMs) {
        long maxBytes = log.settings().maxBytes();
        long bytes = log.archived().storedBytes() + log.stableLocalBytes();
        long cutoffMs = Retention.cutoffMs(log.settings(), nowMs, clock.rewinds());
        return log.archived().list().stream()
                .findFirst()
                .map(first -> new ExpiringExtent(
                        first,
                        cutoffMs,
                        maxBytes,
                        maxBytes > 0 ? bytes - maxBytes : 0,
                        bytes == first.batches().bytes()));
    }

    private <T> Optional<T> readIfIntact(long logId, Function<LogBatches, T> query) {
        try {
            return index.read(logId, query);
        } catch (UncheckedIOException e) {
            return Optional.empty(); // the maintenance reports the file, and the other logs go on
        }
    }
}
