package io.walnut.node.tier;

import com.google.common.collect.Lists;
import io.walnut.node.config.TierConfig;
import io.walnut.node.pack.ArchiveBlock;
import io.walnut.node.pack.ExtentWriter;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.machine.ArchiveIndex;
import io.walnut.wal.logs.machine.Batches;
import io.walnut.wal.logs.machine.ExtentSearch;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Queue;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the live extents of old packs into a new one, so that the old ones become unused. It does so for packs with removed records,
 * for damaged ones, and for those of another cluster, which could delete them. For one thread.
 */
final class PackRewriter {
    private static final Logger LOG = LoggerFactory.getLogger(PackRewriter.class);

    static final String ERASE = "erase removed records in time";

    /** A pack that is mostly dead waits for one delete delay, because retention may remove the rest. Any other waits for this many. */
    private static final int DELAYS_IF_MOSTLY_LIVE = 7;

    /** A search looks at all packs, so one is made only once in this many intervals. */
    private static final int SEARCH_INTERVALS = 30;

    private static final int PACKS_PER_SEARCH = 16_384;

    private final TierMember member;
    private final PackStore store;
    private final PackPublisher publisher;
    private final TierProblems problems;
    private final TierConfig config;
    private final ExtentPager pager;
    private final DamagedExtents damaged;

    /** The extents of each pack that is due. */
    private final Deque<List<Extent>> due = new ArrayDeque<>();

    /**
     * The extents of each pack in a group whose rewrite failed. These packs are retried one at a time, so that a pack that the store
     * refuses does not hold up the others.
     */
    private final Queue<List<Extent>> suspects = new ArrayDeque<>();

    private @Nullable ExtentSearch search;
    private long searchedMs;

    /** The next search starts after this pack, so that packs that cannot be rewritten do not hold up the others. */
    private PackId searchedTo = PackId.NONE;

    private int searchedPacks;

    PackRewriter(
            TierMember member,
            PackStore store,
            PackPublisher publisher,
            ExtentPager pager,
            TierProblems problems,
            TierConfig config) {
        this.member = member;
        this.store = store;
        this.publisher = publisher;
        this.pager = pager;
        this.problems = problems;
        this.config = config;
        this.damaged = new DamagedExtents(member::extents, problems);
    }

    /** Writes at most {@code tier.uploads} packs. Returns whether there is more to do. */
    boolean step(TierMember.Round round) throws IOException {
        if (!suspects.isEmpty()) {
            publisher.publishAll(round, () -> copy(suspects.remove()), () -> false);
            return true;
        }
        if (due.isEmpty()) {
            findDue(round);
        }
        List<List<Extent>> tried = new ArrayList<>();
        try {
            publisher.publishAll(round, () -> copy(takeExtents(tried)), () -> !due.isEmpty());
        } catch (IOException e) {
            suspects.addAll(tried);
            throw e;
        }
        if (!tried.isEmpty() && due.isEmpty()) {
            reportLatePacks(round); // ends the alarm before the next search
        }
        return !due.isEmpty();
    }

    private void findDue(TierMember.Round round) {
        if (search == null && round.isAfter(searchedMs, config.pause(SEARCH_INTERVALS))) {
            searchedMs = round.nowMs();
            reportLatePacks(round);
            search = new ExtentSearch(duePacks(member.state().archive(), round));
            searchedPacks = search.found().size();
        }
        if (search != null && search.step(member.extents())) {
            NavigableMap<PackId, List<Extent>> found = search.found();
            found.values().forEach(extents -> due.addAll(Lists.partition(extents, publisher.maxExtents())));
            searchedTo =
                    searchedPacks == PACKS_PER_SEARCH || found.size() < searchedPacks ? found.lastKey() : PackId.NONE;
            search = null;
        }
    }

    /** Copies the extents of a damaged pack without what is lost. Leaves out any extent that has lost more than was accepted. */
    void acceptLoss(TierMember.Round round, Pack pack, Predicate<PackSalvage.Loss> accepted) throws IOException {
        var salvage = new PackSalvage(store, pack);
        List<ExtentWriter> copies = new ArrayList<>();
        for (Extent extent : pager.takeOut(damaged.in(pack.id()))) {
            Batches.Span log = member.state().batches().keptSpan(extent.logId()).orElse(null);
            if (log == null || log.log().startOffset() >= extent.toOffset()) {
                continue;
            }
            long from = Math.max(log.log().startOffset(), extent.fromOffset());
            List<PackSalvage.Part> parts = salvage.read(extent);
            List<PackSalvage.Loss> losses = PackSalvage.losses(extent.logId(), parts, from);
            if (losses.stream().allMatch(accepted)) {
                losses.forEach(loss -> LOG.warn(
                        "archive: log={} from={} to={}: an operator gives up these offsets of {}",
                        log.log().name(),
                        loss.fromOffset(),
                        loss.toOffset(),
                        pack.name()));
                copies.add(
                        new ExtentWriter(extent.logId(), from, config.blockBytes()).withoutDeadRecords(member.state()));
                PackSalvage.copy(parts, log.compaction().removed(), copies.getLast());
            }
        }
        for (List<ExtentWriter> some : Lists.partition(copies, publisher.maxExtents())) {
            publisher.publishAfterLoss(round, some);
        }
    }

    /**
     * Reports a pack whose rewrite is too late for the erasure deadline. After the rewrite, the sweeper still needs a quarter of the
     * deadline, one delete delay, and a second delete delay if the leader changes.
     */
    private void reportLatePacks(TierMember.Round round) {
        if (config.eraseWithin().isPositive()) {
            long allowedMs = config.eraseWithin().toMillis() / 4 * 3
                    - 2 * config.deleteDelay().toMillis();
            problems.report(
                    ERASE,
                    member.state().archive().packsWithDeadBytes().stream()
                            .filter(usage -> !usage.isUnused()
                                    && usage.pack().history().equals(round.history())
                                    && usage.hasWaited(allowedMs, round.nowMs()))
                            .findFirst()
                            .map(late -> new IOException(late.pack().name()
                                    + " should have been rewritten by now; raise storage.erase-within if this lasts")));
        }
    }

    private List<PackId> duePacks(ArchiveIndex index, TierMember.Round round) {
        long deadlineMs = config.eraseWithin().isZero()
                ? Long.MAX_VALUE
                : config.eraseWithin().toMillis();
        long delayMs = config.deleteDelay().toMillis();
        List<PackUsage> partlyDead = index.packsWithDeadBytes().stream()
                .filter(usage -> !usage.isUnused()
                        && usage.pack().history().equals(round.history())
                        && usage.pack().id().compareTo(searchedTo) > 0)
                .filter(usage -> usage.hasWaited(
                        Math.min(
                                deadlineMs / 8,
                                delayMs * (2 * usage.liveBytes() < usage.pack().bytes() ? 1 : DELAYS_IF_MOSTLY_LIVE)),
                        round.nowMs()))
                .limit(PACKS_PER_SEARCH)
                .toList();
        return Stream.of(
                        partlyDead.stream().map(PackUsage::pack),
                        problems.damagedPacks().stream(),
                        inherited(index, round.history(), searchedTo)
                                .limit(config.copyInherited() ? PACKS_PER_SEARCH : 0))
                .flatMap(packs -> packs.map(Pack::id))
                .filter(id -> id.compareTo(searchedTo) > 0)
                .sorted()
                .distinct()
                .limit(PACKS_PER_SEARCH)
                .toList();
    }

    /** Returns the needed packs that other clusters own. They are older than all of this cluster's own. */
    static Stream<Pack> inherited(ArchiveIndex index, String history, PackId after) {
        return Stream.iterate(
                        index.neededPackAfter(after),
                        Optional::isPresent,
                        pack -> index.neededPackAfter(pack.orElseThrow().id()))
                .map(Optional::orElseThrow)
                .takeWhile(pack -> !pack.history().equals(history));
    }

    /** Returns the extents of as many due packs as fit into one, and adds those packs to {@code taken}. */
    private List<Extent> takeExtents(List<List<Extent>> taken) {
        List<Extent> extents = new ArrayList<>();
        long bytes = 0;
        while (!due.isEmpty()) {
            bytes += due.element().stream().mapToLong(Extent::length).sum();
            if (!extents.isEmpty()
                    && (bytes > config.packBytes()
                            || extents.size() + due.element().size() > publisher.maxExtents())) {
                break;
            }
            taken.add(due.remove());
            extents.addAll(taken.getLast());
        }
        return extents;
    }

    private List<ExtentWriter> copy(List<Extent> wanted) throws IOException {
        ArchiveIndex index = member.state().archive();
        List<Extent> extents = new ArrayList<>();
        for (Extent extent : wanted) {
            if (member.extents().isLive(extent)) {
                extents.add(extent);
            }
        }
        Map<Extent, List<ArchiveBlock>> intact = store.read(index, extents);
        List<ExtentWriter> copies = new ArrayList<>();
        for (Extent extent :
                pager.takeOut(extents.stream().filter(intact::containsKey).toList())) {
            List<ArchiveBlock> blocks = intact.remove(extent);
            Extents log = index.keptExtents(extent.logId());
            if (blocks != null && !log.isEmpty() && log.startOffset() < extent.toOffset()) {
                copies.add(new ExtentWriter(
                                extent.logId(), Math.max(log.startOffset(), extent.fromOffset()), config.blockBytes())
                        .withoutDeadRecords(member.state()));
                copies.getLast().addAll(blocks);
            }
        }
        // Drop the copies that would keep dead records. The old pack then stays partly dead, which raises the alarm.
        copies.removeIf(copy -> config.eraseWithin().isPositive() && copy.keepsDeadRecords());
        return copies;
    }
}
