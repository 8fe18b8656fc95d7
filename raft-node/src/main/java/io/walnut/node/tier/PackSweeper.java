package io.walnut.node.tier;

import com.google.common.collect.Comparators;
import io.walnut.node.config.TierConfig;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.ArchiveIndex;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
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
    private static final Duration LIST_PAUSE = Duration.ofHours(1);

    /** A larger folder is listed in another thread, while archiving goes on. */
    private static final int PACKS_LISTED_AT_ONCE = 2_000;

    /** The deletions per step, multiplied by {@code tier.uploads} so that deletions outpace uploads and rewrites together. */
    private static final int DELETES_PER_STEP = 16;

    private static final String DELETE_IN_TIME = "delete unused packs in time";

    /** A later listing finds the objects beyond this number. */
    private static final int MAX_QUEUED = PackListing.MAX_NAMES;

    /** Release 0.3.0 writes no lineage, and its last leader may have been stopped during an upload. */
    private static final int TOLERATED_PACKS = 1;

    private final TierMember member;
    private final PackStore store;
    private final LineageWriter lineages;
    private final TierProblems problems;
    private final TierConfig config;

    /** The file names of the packs to delete, each with the reason for its deletion. */
    private final SequencedMap<String, String> deletable = new LinkedHashMap<>();

    // When the delete delay began.
    private final Map<String, Long> straySinceMs = new HashMap<>();
    private final Map<String, Long> abandonedSinceMs = new HashMap<>();

    private long sweptMs;
    private long listedMs;
    private long queueEmptyMs;
    private long listedTerm = -1;
    private boolean hasMoreStrays;
    private @Nullable Future<PackListing> listing;
    private long listingTerm;

    /** The packs that the last sweep has retired, and that are not in {@link #deletable} yet. */
    private Iterator<Pack> retired = Collections.emptyIterator();

    PackSweeper(TierMember member, PackStore store, LineageWriter lineages, TierProblems problems, TierConfig config) {
        this.member = member;
        this.store = store;
        this.lineages = lineages;
        this.problems = problems;
        this.config = config;
    }

    /** Returns whether there is more to delete. */
    boolean step(TierMember.Round round) throws IOException {
        reportLatePacks(round);
        list(round);
        if (round.term() != listedTerm) {
            return false; // the listing may show a copy of the cluster
        }
        if (!retired.hasNext() && round.isAfter(sweptMs, config.pause(SWEEP_INTERVALS))) {
            long delayMs = config.deleteDelay().toMillis();
            if ((index().needsSweep(round.nowMs(), delayMs)
                            || member.state().deletedLogs().needsSweep(round.nowMs(), delayMs))
                    && isOnlyUser(round)) {
                sweep();
            }
            sweptMs = round.nowMs();
        }
        queueRetired(round);
        if (!deletable.isEmpty() && !isOnlyUser(round)) {
            deletable.clear();
            hasMoreStrays = false;
        }
        for (int left = DELETES_PER_STEP * config.uploads(); left > 0 && !deletable.isEmpty(); left--) {
            var next = deletable.pollFirstEntry();
            deletable.put(next.getKey(), next.getValue()); // if the store refuses this one, the others come first
            store.delete(Pack.prefix(round.history()) + next.getKey(), next.getValue());
            deletable.remove(next.getKey());
        }
        return !deletable.isEmpty();
    }

    private void reportLatePacks(TierMember.Round round) {
        long allowedMs = config.eraseWithin().toMillis() / 8;
        if ((deletable.isEmpty() && !hasMoreStrays) || round.term() != listedTerm) {
            queueEmptyMs = round.nowMs();
        }
        if (allowedMs > 0
                && (round.nowMs() - queueEmptyMs > allowedMs
                        || index().expiredPacks(
                                        round.nowMs(), config.deleteDelay().toMillis() + allowedMs)
                                .findAny()
                                .isPresent())) {
            problems.failed(
                    DELETE_IN_TIME, new IOException("deletions are behind; raise storage.erase-within if this lasts"));
        } else {
            problems.ended(DELETE_IN_TIME);
        }
    }

    private void cancelListing() {
        if (listing != null) {
            listing.cancel(true);
            listing = null;
        }
    }

    /** Leaves the alarm to the next leader, which lists the store before it deletes. */
    void resign() {
        cancelListing();
        problems.ended(DELETE_IN_TIME);
        listedTerm = -1;
        problems.foreignMark("");
        problems.foreignPack("");
    }

    /** Gives up the copies of this cluster that have written to the store so far. */
    void claim(TierMember.Round round) throws IOException {
        Lineage lineage = lineages.read(round);
        var listed = new PackListing(store, index(), round.history(), lineage);
        lineage.foreignMarks().forEach(listed::addForeign);
        lineages.confirmLeadership(round);
        if (!listed.missing.isEmpty()) {
            throw new IOException(
                    "the store lacks packs that this cluster needs, so this may be the outdated copy; start the newest"
                            + " data directories, or first run 'walnut cluster scrub' and 'walnut cluster accept-loss'");
        }
        for (PackId last : listed.lastForeignByRun.values()) {
            store.putEmpty(Lineage.folder(round.history()) + Lineage.abandonedName(last));
            LOG.warn("archive: an operator has given up the copy of this cluster that wrote up to {}", last.fileName());
        }
        findStrays(round, listed);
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

    /**
     * Returns whether the delete delay has passed for {@code name}. The delay counts from the modification time of the lineage object
     * {@code event}, which survives a restart. If there is no such object, it counts from the first call.
     */
    private boolean hasWaited(TierMember.Round round, Map<String, Long> sinceMs, String name, Optional<String> event)
            throws IOException {
        if (!sinceMs.containsKey(name) && event.isPresent()) {
            store.lastModified(Lineage.folder(round.history()) + event.get())
                    .ifPresent(time -> sinceMs.put(name, time.toEpochMilli()));
        }
        long nowMs = member.nowMs();
        return nowMs - sinceMs.merge(name, nowMs, Math::min)
                >= config.deleteDelay().toMillis();
    }

    private void sweep() {
        long nowMs = member.nowMs();
        long delayMs = config.deleteDelay().toMillis();
        // Set this before the commit, because a commit that fails may still take effect.
        retired = index().expiredPacks(nowMs, delayMs).iterator();
        member.commit(new Command.SweepPacks(nowMs, delayMs, PackId.NONE));
    }

    private void queueRetired(TierMember.Round round) {
        while (retired.hasNext() && deletable.size() < MAX_QUEUED) {
            Pack pack = retired.next();
            if (pack.history().equals(round.history()) && index().mayDelete(pack.id())) {
                queue(pack.id().fileName(), "no log has needed it for tier.delete-delay");
            }
        }
    }

    /** Lists the folder in each term, and again from time to time, because the upload of a deposed leader may arrive at any time. */
    private void list(TierMember.Round round) throws IOException {
        if (listingTerm != round.term()) {
            cancelListing();
        }
        if (listing == null
                && (round.term() != listedTerm
                        || round.isAfter(listedMs, listPause())
                        || (hasMoreStrays && deletable.isEmpty()))) {
            Lineage lineage = lineages.read(round);
            ArchiveIndex index = index();
            listingTerm = round.term();
            listing = index.packCount() < PACKS_LISTED_AT_ONCE
                    ? CompletableFuture.completedFuture(new PackListing(store, index, round.history(), lineage))
                    : store.inBackground(() -> new PackListing(store, index, round.history(), lineage));
        }
        Future<PackListing> running = listing;
        if (running != null && running.isDone()) {
            listing = null;
            findStrays(round, PackStore.await(running));
            listedTerm = round.term();
            listedMs = round.nowMs();
        }
    }

    /** Returns the pause between listings. It grows with a large archive, so that listings cost about one request per 100 seconds. */
    private Duration listPause() {
        Duration usual = Comparators.min(config.deleteDelay(), LIST_PAUSE);
        Duration pause = index().packCount() < PACKS_LISTED_AT_ONCE
                ? usual
                : Comparators.max(usual, Duration.ofMillis(100L * index().packCount()));
        return config.eraseWithin().isZero()
                ? pause
                : Comparators.min(pause, config.eraseWithin().dividedBy(16));
    }

    /** Judges by the present state and lineage, because packs may have been added during the listing. */
    private void findStrays(TierMember.Round round, PackListing listed) throws IOException {
        Lineage lineage = lineages.read(round);
        listed.missing.forEach(problems::suspect);
        hasMoreStrays = false;
        Map<String, PackId> strays = new HashMap<>(listed.unknown);
        strays.values().removeIf(id -> index().pack(id).isPresent());
        List<PackId> foreignPacks =
                strays.values().stream().filter(lineage::isForeign).toList();
        strays.values().removeIf(lineage::isForeign);
        String foreign = "";
        if (!foreignPacks.isEmpty()) {
            lineages.confirmLeadership(round);
            foreign =
                    Pack.prefix(round.history()) + Collections.max(foreignPacks).fileName();
            LOG.warn("archive: packs={} last={}: keeping packs of unknown origin", foreignPacks.size(), foreign);
        }
        problems.foreignPack(foreignPacks.size() > TOLERATED_PACKS ? foreign : "");
        straySinceMs.keySet().retainAll(strays.keySet());
        if (problems.sharing().isPresent()) {
            return;
        }
        if (strays.isEmpty()) {
            lineages.deleteOldLinks(round, lineage);
        } else if (index().packCount() == 0) {
            // Bar the ids of the strays. In a cluster that has packs, this happens automatically.
            lineages.update(round);
        }
        for (var stray : strays.entrySet()) {
            PackId id = stray.getValue();
            // Our own strays wait for the delete delay: a standby that takes over may have a command that was never
            // committed, and needs time to copy that command's pack.
            if (!lineage.isOwn(id)) {
                queue(stray.getKey(), "an operator has given up the copy of this cluster that wrote it");
            } else if (hasWaited(
                            round,
                            straySinceMs,
                            stray.getKey(),
                            lineage.linksAfter(id).findFirst())
                    && index().mayDelete(id)) {
                queue(stray.getKey(), "a leader of this cluster has left it behind, and its id is barred");
            }
        }
        hasMoreStrays = listed.hasMoreStrays() && deletable.size() > MAX_QUEUED / 2;
    }

    private void queue(String fileName, String reason) {
        if (deletable.size() < MAX_QUEUED) {
            deletable.put(fileName, reason);
        }
    }

    private ArchiveIndex index() {
        return member.state().archive();
    }
}
