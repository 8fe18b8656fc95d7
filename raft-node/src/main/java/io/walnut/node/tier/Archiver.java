package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.node.pack.ArchiveBlock;
import io.walnut.node.pack.ExtentWriter;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.archive.ArchivedRange;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.machine.ArchiveIndex;
import io.walnut.wal.logs.machine.Batches;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the batches that are due from the WAL into packs. Each extent costs state and requests for as long as it lives, so the archiver waits for
 * large ones while it can, and joins small ones. For one thread.
 */
final class Archiver {
    private static final Logger LOG = LoggerFactory.getLogger(Archiver.class);

    /** A log is archived by itself once this part of a pack is due. */
    private static final int LARGE_DIVISOR = 8;

    /** All logs are archived once this many packs are due. */
    private static final int MAX_BACKLOG_PACKS = 4;

    /** Bounds the heap for the locations of tiny batches to about the size of a pack. */
    private static final int LOCATION_BYTES = 128;

    /** The number of intervals for which a log is left out after one of its batches could not be read. */
    private static final int RETRY_INTERVALS = 10;

    private static final long NOTHING_DUE = -1;

    private final TierMember member;
    private final PackStore store;
    private final PackPublisher publisher;
    private final TierConfig config;

    private final Queue<ArchiveIndex.Backlog> plan = new ArrayDeque<>();
    private final Map<Long, Stall> stalled = new HashMap<>();
    private boolean planHasAll;
    private long dueSinceMs = NOTHING_DUE;
    private volatile long backlogBytes;

    private record Stall(long sinceMs, long offset, IOException cause) {}

    /** What one log adds to a pack: new batches, and the small extents before them. */
    private record Share(long logId, ArchiveIndex.LocalBatches local, List<Extent> joined) {}

    Archiver(TierMember member, PackStore store, PackPublisher publisher, TierConfig config) {
        this.member = member;
        this.store = store;
        this.publisher = publisher;
        this.config = config;
    }

    /** Writes at most {@code tier.uploads} packs. Returns whether there may be more to do at once. */
    boolean step(TierMember.Round round) throws IOException {
        stalled.entrySet().removeIf(stall -> !isLocal(stall.getKey(), stall.getValue().offset));
        if (plan.isEmpty()) {
            plan(round);
        }
        try {
            Map<Long, ArchiveIndex.Uploading> uploading = new HashMap<>();
            publisher.publishAll(round, () -> encode(round, takeShares(round, uploading)), () -> !plan.isEmpty());
            if (planHasAll && plan.isEmpty()) {
                dueSinceMs = NOTHING_DUE;
            }
            return !plan.isEmpty() || (!uploading.isEmpty() && backlogBytes >= config.packBytes() / 2);
        } catch (IOException | RuntimeException e) {
            plan.clear();
            throw e;
        }
    }

    /** Forgets the plan, which other leaders will outdate. */
    void resign() {
        plan.clear();
    }

    /** Returns about how many bytes were due when the current packs were planned. For any thread. */
    long backlogBytes() {
        return backlogBytes;
    }

    /** Returns why some log cannot be archived although the store works. */
    Optional<IOException> stall() {
        return stalled.values().stream().map(Stall::cause).findAny();
    }

    private boolean isLocal(long logId, long offset) {
        LogStateMachine state = member.state();
        return state.logs().policy(logId).archives()
                && offset >= state.archive().extents(logId).endOffset()
                && state.logs()
                        .describe(logId)
                        .filter(log -> offset >= log.startOffset())
                        .isPresent();
    }

    private void plan(TierMember.Round round) {
        List<ArchiveIndex.Backlog> all =
                new ArrayList<>(member.state().archive().backlogs(round.nowMs()));
        backlogBytes = bytes(all);
        all.removeIf(log -> stalled.containsKey(log.logId())
                && !round.isAfter(
                        stalled.get(log.logId()).sinceMs, config.interval().multipliedBy(RETRY_INTERVALS)));
        all.sort(Comparator.comparingLong(ArchiveIndex.Backlog::firstLsn));
        if (all.isEmpty() || dueSinceMs == NOTHING_DUE) {
            dueSinceMs = all.isEmpty() ? NOTHING_DUE : round.nowMs();
        }
        // Each command takes some of the space that a full disk has left, so it must free much more than that.
        planHasAll = round.isAfter(dueSinceMs, config.maxDelay())
                || bytes(all) >= (long) MAX_BACKLOG_PACKS * config.packBytes()
                || (bytes(all) >= config.blockBytes() && member.isShortOfSpace());
        all.removeIf(log -> !isWorthAnExtent(log.bytes()));
        if (planHasAll || bytes(all) >= config.packBytes() / 2) {
            plan.addAll(all);
        }
    }

    private boolean isWorthAnExtent(long bytes) {
        return bytes > (planHasAll ? 0 : config.packBytes() / LARGE_DIVISOR);
    }

    private static long bytes(List<ArchiveIndex.Backlog> logs) {
        return logs.stream().mapToLong(ArchiveIndex.Backlog::bytes).sum();
    }

    /** Fills a pack from the plan. A log that does not fit goes to the end of the plan with its rest. */
    private List<Share> takeShares(TierMember.Round round, Map<Long, ArchiveIndex.Uploading> uploading) {
        ArchiveIndex index = member.state().archive();
        List<Share> shares = new ArrayList<>();
        long bytesLeft = config.packBytes();
        int batchesLeft = config.packBytes() / LOCATION_BYTES;
        while (!plan.isEmpty()
                && bytesLeft > config.packBytes() / LARGE_DIVISOR
                && batchesLeft > 0
                && shares.size() < publisher.maxExtents()) {
            ArchiveIndex.Backlog log = plan.remove();
            ArchiveIndex.Uploading earlier = uploading.getOrDefault(log.logId(), ArchiveIndex.Uploading.NONE);
            ArchiveIndex.LocalBatches local = index.dueBatches(
                            log.logId(), round.nowMs(), bytesLeft, batchesLeft, earlier)
                    .orElse(null);
            if (local == null) {
                continue;
            }
            long bytes =
                    local.batches().stream().mapToLong(BatchLocation::bytes).sum();
            List<Extent> joined = smallTail(index.extents(log.logId()), local.fromOffset(), bytes);
            shares.add(new Share(log.logId(), local, joined));
            uploading.put(
                    log.logId(),
                    new ArchiveIndex.Uploading(local.batches().getLast().endOffset(), earlier.bytes() + bytes));
            bytesLeft -= bytes + joined.stream().mapToLong(Extent::length).sum();
            batchesLeft -= local.batches().size();
            if ((bytesLeft <= 0 || batchesLeft <= 0) && isWorthAnExtent(log.bytes() - bytes)) {
                plan.add(new ArchiveIndex.Backlog(log.logId(), log.bytes() - bytes, log.firstLsn()));
            }
        }
        return shares;
    }

    /**
     * Returns the last extents that are smaller than a block, and at most twice as large as all that follows them. Always joining the
     * last one would upload the records of a slow log hundreds of times; with this rule, the number grows with a logarithm.
     */
    private List<Extent> smallTail(Extents archived, long localOffset, long newBytes) {
        List<ArchivedRange> list = archived.endOffset() == localOffset ? archived.list() : List.of();
        int from = list.size();
        for (long bytes = newBytes; from > 0 && bytes < 4L * config.blockBytes() + newBytes; from--) {
            if (!(list.get(from - 1) instanceof Extent before)
                    || before.length() >= config.blockBytes()
                    || before.batches().bytes() > 2 * bytes) {
                break;
            }
            bytes += before.batches().bytes();
        }
        return list.subList(from, list.size()).stream().map(Extent.class::cast).toList();
    }

    /** Joining is optional, so an old extent that the store refuses must not keep new records on the disks. */
    private Map<Extent, List<ArchiveBlock>> readJoined(ArchiveIndex index, List<Share> shares) {
        try {
            return store.read(
                    index,
                    shares.stream().flatMap(share -> share.joined.stream()).toList());
        } catch (IOException e) {
            LOG.debug("archive: cannot join small extents", e);
            return new HashMap<>();
        }
    }

    private List<ExtentWriter> encode(TierMember.Round round, List<Share> shares) {
        LogStateMachine state = member.state();
        Map<Extent, List<ArchiveBlock>> old = readJoined(state.archive(), shares);
        var copier = new BatchCopier(member);
        for (Share share : shares) {
            Batches.Span log = state.batches().span(share.logId, 0, 0).orElse(null);
            if (log != null) {
                List<Extent> joined = old.keySet().containsAll(share.joined) ? share.joined : List.of();
                long from = joined.isEmpty()
                        ? share.local.fromOffset()
                        : joined.getFirst().fromOffset();
                var extent = new ExtentWriter(
                                share.logId, Math.max(from, log.log().startOffset()), config.blockBytes())
                        .withoutDeadRecords(state);
                joined.forEach(each -> extent.addAll(Objects.requireNonNull(old.remove(each))));
                copier.add(extent, share.local.batches(), log.compaction().removed());
            }
        }
        return copier.copy((extent, failure) -> {
            plan.removeIf(log -> log.logId() == extent.logId());
            if (isLocal(extent.logId(), extent.endOffset())) { // otherwise a trim has removed the batch
                stalled.put(
                        extent.logId(),
                        new Stall(
                                round.nowMs(),
                                extent.endOffset(),
                                new IOException(
                                        "offset " + extent.endOffset() + " of the log with the id " + extent.logId()
                                                + ": " + failure.getMessage(),
                                        failure)));
            }
        });
    }
}
