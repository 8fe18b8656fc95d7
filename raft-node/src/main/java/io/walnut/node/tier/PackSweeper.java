package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.wal.logs.ArchiveIndex;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;

/**
 * Deletes unused packs, and the stray ones that failures have left. It deletes only below its own cluster's prefix, and only what the
 * applied state {@linkplain ArchiveIndex#mayDelete allows}. For one thread.
 */
final class PackSweeper {
    private static final int SWEEP_INTERVALS = 10;
    private static final Duration LONGEST_LIST_PAUSE = Duration.ofHours(1);
    private static final int DELETES_PER_STEP = 16;

    /** A later listing finds the objects beyond this number. */
    private static final int MAX_QUEUED = 10_000;

    private final TierMember member;
    private final PackStore store;
    private final PackPublisher publisher;
    private final TierConfig config;
    private final SequencedSet<String> deletable = new LinkedHashSet<>();

    /** When each stray object was stored, or else first listed. */
    private final Map<String, Long> straySinceMs = new HashMap<>();

    private long sweptMs;
    private long listedMs;
    private long listedTerm = -1;

    PackSweeper(TierMember member, PackStore store, PackPublisher publisher, TierConfig config) {
        this.member = member;
        this.store = store;
        this.publisher = publisher;
        this.config = config;
    }

    /** Returns whether there is more to delete. */
    boolean step(TierMember.Round round) throws IOException {
        if (round.isAfter(sweptMs, config.interval().multipliedBy(SWEEP_INTERVALS))) {
            sweptMs = round.nowMs();
            if (index().needsSweep(round.nowMs(), config.deleteDelay().toMillis())) {
                sweep(round);
            }
        }
        // Repeated, because the upload of a deposed leader may arrive at any time.
        if (round.term() != listedTerm
                || round.isAfter(listedMs, config.deleteDelay())
                || round.isAfter(listedMs, LONGEST_LIST_PAUSE)) {
            findStrays(round);
            listedTerm = round.term();
            listedMs = round.nowMs();
        }
        for (int left = DELETES_PER_STEP; left > 0 && !deletable.isEmpty(); left--) {
            String name = deletable.getFirst();
            deletable.addLast(name); // if the store refuses this one, the others come first
            store.delete(round.history(), name);
            deletable.remove(name);
        }
        return !deletable.isEmpty();
    }

    private void sweep(TierMember.Round round) {
        List<PackUsage> before = index().packsWithDeadBytes();
        member.commit(new Command.SweepPacks(round.nowMs(), config.deleteDelay().toMillis(), publisher.nextId(round)));
        before.stream()
                .map(PackUsage::pack)
                .filter(pack -> pack.history().equals(round.history()))
                .forEach(pack -> queueIfAllowed(pack.id().fileName(), pack.id()));
    }

    private void findStrays(TierMember.Round round) throws IOException {
        Map<String, PackId> unknown = new HashMap<>();
        store.list(
                round.history(),
                name -> PackId.parse(name.replaceFirst("\\.\\d+\\.tmp$", ""))
                        .filter(id -> index().pack(id).isEmpty() && unknown.size() < MAX_QUEUED)
                        .ifPresent(id -> unknown.put(name, id)));
        if (!unknown.values().stream().allMatch(index()::mayDelete)) {
            sweep(round); // bars their names
        }
        // A standby that takes over may have applied a command that this cluster never committed, and needs time to
        // copy its pack.
        straySinceMs.keySet().retainAll(unknown.keySet());
        for (String name : unknown.keySet()) {
            if (!straySinceMs.containsKey(name)) {
                straySinceMs.put(
                        name,
                        store.lastModified(round.history(), name)
                                .map(Instant::toEpochMilli)
                                .orElse(round.nowMs()));
            }
        }
        unknown.forEach((name, id) -> {
            if (round.nowMs() - straySinceMs.merge(name, round.nowMs(), Math::min)
                    >= config.deleteDelay().toMillis()) {
                queueIfAllowed(name, id);
            }
        });
    }

    private void queueIfAllowed(String fileName, PackId id) {
        if (index().mayDelete(id) && deletable.size() < MAX_QUEUED) {
            deletable.add(fileName);
        }
    }

    private ArchiveIndex index() {
        return member.index().archive();
    }
}
