package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.ArchiveIndex;
import java.io.IOException;
import java.time.Duration;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes packs below its own cluster's prefix, each with one of three proofs: a committed sweep has retired it; it is from this
 * cluster's {@link Lineage} and {@linkplain ArchiveIndex#mayDelete barred}; or an operator has given up the copy that wrote it. While
 * there are signs of a copy of the cluster, which may need any pack, it deletes nothing. For one thread.
 */
final class PackSweeper {
    private static final Logger LOG = LoggerFactory.getLogger(PackSweeper.class);
    private static final int SWEEP_INTERVALS = 10;
    private static final Duration LONGEST_LIST_PAUSE = Duration.ofHours(1);
    private static final int DELETES_PER_STEP = 16;

    /** A later listing finds the objects beyond this number. */
    private static final int MAX_QUEUED = 10_000;

    /** Release 0.3.0 writes no lineage, and its last leader may have been stopped during an upload. */
    private static final int TOLERATED_PACKS = 1;

    private final TierMember member;
    private final PackStore store;
    private final LineageWriter lineages;
    private final TierProblems problems;
    private final TierConfig config;

    /** The reason for each file name. */
    private final SequencedMap<String, String> deletable = new LinkedHashMap<>();

    // When the delete delay began.
    private final Map<String, Long> straySinceMs = new HashMap<>();
    private final Map<String, Long> abandonedSinceMs = new HashMap<>();

    private long sweptMs;
    private long listedMs;
    private long listedTerm = -1;

    PackSweeper(TierMember member, PackStore store, LineageWriter lineages, TierProblems problems, TierConfig config) {
        this.member = member;
        this.store = store;
        this.lineages = lineages;
        this.problems = problems;
        this.config = config;
    }

    /** Returns whether there is more to delete. */
    boolean step(TierMember.Round round) throws IOException {
        // Repeated, because the upload of a deposed leader may arrive at any time.
        if (round.term() != listedTerm
                || round.isAfter(listedMs, config.deleteDelay())
                || round.isAfter(listedMs, LONGEST_LIST_PAUSE)) {
            findStrays(round);
            listedTerm = round.term();
            listedMs = round.nowMs();
        }
        if (round.isAfter(sweptMs, config.pause(SWEEP_INTERVALS))) {
            if (index().needsSweep(round.nowMs(), config.deleteDelay().toMillis()) && isOnlyUser(round)) {
                sweep(round);
            }
            sweptMs = round.nowMs();
        }
        if (!deletable.isEmpty() && !isOnlyUser(round)) {
            deletable.clear();
        }
        for (int left = DELETES_PER_STEP; left > 0 && !deletable.isEmpty(); left--) {
            var next = deletable.pollFirstEntry();
            deletable.put(next.getKey(), next.getValue()); // if the store refuses this one, the others come first
            store.delete(Pack.prefix(round.history()) + next.getKey(), next.getValue());
            deletable.remove(next.getKey());
        }
        return !deletable.isEmpty();
    }

    /** Leaves the alarm to the next leader, which lists the store before it deletes. */
    void resign() {
        listedTerm = -1;
        problems.foreignMark("");
        problems.foreignPack("");
    }

    /** Gives up the copies of this cluster that have written to the store so far. */
    void claim(TierMember.Round round) throws IOException {
        var listing = new Listing(round);
        listing.lineage.foreignMarks().forEach(listing::addForeign);
        lineages.confirmLeadership(round);
        if (listing.missing().findAny().isPresent()) {
            throw new IOException(
                    "the store lacks packs that this cluster needs, so this may be the outdated copy; start the newest"
                            + " data directories, or first run 'walnut cluster scrub' and 'walnut cluster accept-loss'");
        }
        for (PackId last : listing.lastForeignByRun.values()) {
            store.putEmpty(Lineage.folder(round.history()) + Lineage.abandonedName(last));
            LOG.warn("archive: an operator has given up the copy of this cluster that wrote up to {}", last.fileName());
        }
        findStrays(round);
    }

    /** An abandoned copy that still runs gets one delay in which to leave another mark. */
    private boolean isOnlyUser(TierMember.Round round) throws IOException {
        if (problems.sharing().isPresent()) {
            return false;
        }
        boolean waited = true;
        for (String name : lineages.read(round).abandonedNames()) {
            waited &= hasWaited(round, abandonedSinceMs, name, Optional.of(name));
        }
        return waited && problems.sharing().isEmpty();
    }

    /** Counts from the time of an object of the lineage, which outlasts a restart, or else from the first call. */
    private boolean hasWaited(TierMember.Round round, Map<String, Long> sinceMs, String name, Optional<String> event)
            throws IOException {
        if (!sinceMs.containsKey(name) && event.isPresent()) {
            store.lastModified(Lineage.folder(round.history()) + event.get())
                    .ifPresent(time -> sinceMs.put(name, time.toEpochMilli()));
        }
        return round.nowMs() - sinceMs.merge(name, round.nowMs(), Math::min)
                >= config.deleteDelay().toMillis();
    }

    private void sweep(TierMember.Round round) {
        List<PackUsage> before = index().packsWithDeadBytes();
        member.commit(new Command.SweepPacks(round.nowMs(), config.deleteDelay().toMillis(), PackId.NONE));
        before.stream()
                .map(PackUsage::pack)
                .filter(pack -> pack.history().equals(round.history()) && index().mayDelete(pack.id()))
                .forEach(pack -> queue(pack.id().fileName(), "no log has needed it for tier.delete-delay"));
    }

    private void findStrays(TierMember.Round round) throws IOException {
        var listing = new Listing(round);
        listing.missing().forEach(problems::suspect);
        String foreign = "";
        if (listing.foreignPacks > 0) {
            lineages.confirmLeadership(round);
            foreign = Pack.prefix(round.history())
                    + Collections.max(listing.lastForeignByRun.values()).fileName();
            LOG.warn("archive: packs={} last={}: keeping packs of unknown origin", listing.foreignPacks, foreign);
        }
        problems.foreignPack(listing.foreignPacks > TOLERATED_PACKS ? foreign : "");
        straySinceMs.keySet().retainAll(listing.strays.keySet());
        if (problems.sharing().isPresent()) {
            return;
        }
        if (listing.strays.isEmpty()) {
            lineages.deleteOldLinks(round, listing.lineage);
        } else if (index().packCount() == 0) {
            lineages.update(round); // bars their ids, which happens by itself in a cluster that has packs
        }
        for (var stray : listing.strays.entrySet()) {
            PackId id = stray.getValue();
            // A standby that takes over may have a command that was never committed, and needs time to copy its pack.
            if (!listing.lineage.isOwn(id)) {
                queue(stray.getKey(), "an operator has given up the copy of this cluster that wrote it");
            } else if (hasWaited(
                            round,
                            straySinceMs,
                            stray.getKey(),
                            listing.lineage.linksAfter(id).findFirst())
                    && index().mayDelete(id)) {
                queue(stray.getKey(), "a leader of this cluster has left it behind, and its id is barred");
            }
        }
    }

    private void queue(String fileName, String reason) {
        if (deletable.size() < MAX_QUEUED) {
            deletable.put(fileName, reason);
        }
    }

    private ArchiveIndex index() {
        return member.index().archive();
    }

    /** How the packs in the store differ from those in the state. */
    private final class Listing {
        final Lineage lineage;

        /** The objects of this cluster and of abandoned copies that the state does not have. */
        final Map<String, PackId> strays = new HashMap<>();

        final Map<PackId, PackId> lastForeignByRun = new HashMap<>();
        long foreignPacks;
        private final List<Pack> needed;
        private final BitSet found = new BitSet();

        Listing(TierMember.Round round) throws IOException {
            lineage = lineages.read(round);
            needed = index().neededPacks().stream()
                    .filter(pack -> pack.history().equals(round.history()))
                    .toList();
            store.list(
                    Pack.prefix(round.history()),
                    name -> PackId.parse(name.replaceFirst("\\.\\d+\\.tmp$", ""))
                            .ifPresent(id -> add(name, id)));
        }

        private void add(String name, PackId id) {
            Optional<PackUsage> known = index().pack(id);
            if (known.isPresent()) {
                int at = Collections.binarySearch(needed, known.get().pack(), Comparator.comparing(Pack::id));
                if (at >= 0) {
                    found.set(at);
                }
            } else if (!lineage.isOwn(id) && !lineage.isAbandoned(id)) {
                foreignPacks++;
                addForeign(id);
            } else if (strays.size() < MAX_QUEUED) {
                strays.put(name, id);
            }
        }

        void addForeign(PackId id) {
            lastForeignByRun.merge(Lineage.runOf(id), id, (one, other) -> one.compareTo(other) > 0 ? one : other);
        }

        Stream<Pack> missing() {
            return IntStream.range(0, needed.size())
                    .filter(at -> !found.get(at))
                    .mapToObj(needed::get);
        }
    }
}
