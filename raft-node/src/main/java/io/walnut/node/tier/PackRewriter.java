package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.node.pack.ArchiveBlock;
import io.walnut.node.pack.ExtentWriter;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.machine.ArchiveIndex;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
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

    private final TierMember member;
    private final PackStore store;
    private final PackPublisher publisher;
    private final TierProblems problems;
    private final TierConfig config;
    private final SequencedSet<PackId> due = new LinkedHashSet<>();
    private long searchedMs;

    /** The packs of a group that has failed. Each is tried alone, so that one which the store refuses does not hold up the others. */
    private final Queue<PackId> suspects = new ArrayDeque<>();

    PackRewriter(
            TierMember member, PackStore store, PackPublisher publisher, TierProblems problems, TierConfig config) {
        this.member = member;
        this.store = store;
        this.publisher = publisher;
        this.problems = problems;
        this.config = config;
    }

    /** Writes at most one pack. Returns whether there is more to do. */
    boolean step(TierMember.Round round) throws IOException {
        ArchiveIndex index = member.index().archive();
        if (!suspects.isEmpty()) {
            rewrite(index, round, takeExtents(index, Set.of(suspects.remove())));
            return true;
        }
        if (due.isEmpty() && round.isAfter(searchedMs, config.pause(SEARCH_INTERVALS))) {
            searchedMs = round.nowMs();
            search(index, round);
        }
        Set<PackId> packs = new HashSet<>();
        for (long bytes = 0; !due.isEmpty() && bytes < config.packBytes(); ) {
            PackId next = due.removeFirst();
            packs.add(next);
            bytes += index.pack(next).map(PackUsage::liveBytes).orElse(0L);
        }
        try {
            rewrite(index, round, packs.isEmpty() ? List.of() : takeExtents(index, packs));
        } catch (IOException e) {
            suspects.addAll(packs);
            throw e;
        }
        return !due.isEmpty();
    }

    /** Copies the extents of a damaged pack without what is lost. Leaves out any extent that has lost more than was accepted. */
    void acceptLoss(TierMember.Round round, Pack pack, Predicate<PackSalvage.Loss> accepted) throws IOException {
        var salvage = new PackSalvage(store, pack);
        List<ExtentWriter> copies = new ArrayList<>();
        for (Extent extent : member.index().archive().extentsIn(Set.of(pack.id()))) {
            LogStateMachine.Span log = member.index().span(extent.logId(), 0, 0).orElse(null);
            if (log == null
                    || log.log().startOffset() >= extent.toOffset()
                    || copies.size() == publisher.maxExtents()) {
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
                        new ExtentWriter(extent.logId(), from, config.blockBytes()).withoutDeadRecords(member.index()));
                PackSalvage.copy(parts, log.compaction().removed(), copies.getLast());
            }
        }
        if (!copies.isEmpty()) {
            publisher.publishAfterLoss(round, copies);
        }
    }

    private void search(ArchiveIndex index, TierMember.Round round) {
        // A quarter of the deadline is for waiting, a quarter for rewriting, and the rest for the delete delay.
        long longestWaitMs = (config.eraseWithin().isZero()
                        ? Long.MAX_VALUE
                        : config.eraseWithin().toMillis())
                / 4;
        Optional<IOException> late = Optional.empty();
        for (PackUsage usage : index.packsWithDeadBytes()) {
            int delays = 2 * usage.liveBytes() < usage.pack().bytes() ? 1 : DELAYS_IF_MOSTLY_LIVE;
            if (!usage.isUnused()
                    && usage.pack().history().equals(round.history())
                    && usage.hasWaited(
                            Math.min(
                                    longestWaitMs, delays * config.deleteDelay().toMillis()),
                            round.nowMs())) {
                due.add(usage.pack().id());
                if (late.isEmpty()
                        && usage.hasWaited(
                                4 * longestWaitMs - config.deleteDelay().toMillis(), round.nowMs())) {
                    late = Optional.of(new IOException(usage.pack().name()
                            + " should have been rewritten by now; raise storage.erase-within if this lasts"));
                }
            }
        }
        problems.report(ERASE, late);
        problems.damagedPacks().forEach(pack -> due.add(pack.id()));
        if (config.copyInherited()) {
            inherited(index, round.history()).forEach(pack -> due.add(pack.id()));
        }
    }

    /** Returns the needed packs that other clusters own. They are older than all of this cluster's own. */
    static Stream<Pack> inherited(ArchiveIndex index, String history) {
        return Stream.iterate(
                        index.neededPackAfter(PackId.NONE),
                        Optional::isPresent,
                        pack -> index.neededPackAfter(pack.orElseThrow().id()))
                .map(Optional::orElseThrow)
                .takeWhile(pack -> !pack.history().equals(history));
    }

    /** Returns as many extents of these packs as fit into one. The packs of the others stay due. */
    private List<Extent> takeExtents(ArchiveIndex index, Set<PackId> packs) {
        List<Extent> all = new ArrayList<>(index.extentsIn(packs));
        all.sort(Comparator.comparing(Extent::pack));
        List<Extent> taken = new ArrayList<>();
        long bytes = 0;
        for (Extent extent : all) {
            // The first pack never stays due, so that the rewriter comes to an end even if no extent can be read.
            boolean first = extent.pack().equals(all.getFirst().pack());
            bytes += extent.length();
            if (taken.size() < publisher.maxExtents() && (first || bytes <= config.packBytes())) {
                taken.add(extent);
            } else if (!first) {
                due.addFirst(extent.pack());
            }
        }
        return taken;
    }

    private void rewrite(ArchiveIndex index, TierMember.Round round, List<Extent> extents) throws IOException {
        Map<Extent, List<ArchiveBlock>> intact = store.read(index, extents);
        List<ExtentWriter> copies = new ArrayList<>();
        for (Extent extent : extents) {
            List<ArchiveBlock> blocks = intact.remove(extent);
            Extents log = index.extents(extent.logId());
            if (blocks != null && !log.isEmpty() && log.startOffset() < extent.toOffset()) {
                copies.add(new ExtentWriter(
                                extent.logId(), Math.max(log.startOffset(), extent.fromOffset()), config.blockBytes())
                        .withoutDeadRecords(member.index()));
                copies.getLast().addAll(blocks);
            }
        }
        publisher.publish(round, copies);
    }
}
