package io.walnut.simulation.operator;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.protobuf.ByteString;
import io.walnut.node.config.TierConfig;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.simulation.cluster.SimulatedStore;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Knows every pack of a cluster. It judges each commit of a pack and each request to delete one; see "When records move" and "When
 * objects are deleted" in docs/operate/tiered-storage.md. {@link PackDeadlines} demands that packs go in time.
 */
public final class PackLedger {
    final TierConfig config;

    /** The packs whose loss an operator has accepted. */
    final Set<PackId> givenUp = new HashSet<>();

    private final Scene scene;
    private final SimulatedStore store;
    private final NavigableMap<PackId, ArchivedPack> packs = new TreeMap<>();
    private final Map<PackId, Long> unusedSinceMs = new HashMap<>();

    /** For each log, the shortest time for which any of its settings has kept records local. */
    private final Map<Long, Long> shortestLocalMs = new HashMap<>();

    private final Map<PackId, Long> delayBeganMs = new HashMap<>();
    private final Set<String> deletionsAsked = new HashSet<>();
    private Set<PackId> needed;
    private long sweptMs;

    /** How many of the next packs the leader may have written before the switch to version 4 of the state. */
    private int olderUploads;

    public PackLedger(Scene scene) {
        this.scene = scene;
        this.store = scene.group.store;
        this.config = scene.group.nodes.getFirst().config.tier();
        for (long index = 0; index <= scene.model.index(); index++) {
            if (command(index) instanceof Command.Archive archive) {
                add(archive, index, true);
            }
        }
        this.needed = neededNow();
        noteSettings();
        scene.group.afterCommit.add(this::committed);
        store.onDelete = name -> {
            try {
                deletionsAsked.add(name);
                judgeDeletion(name);
            } catch (BrokenRule e) {
                scene.scheduler.fail(e);
            }
        };
    }

    Collection<ArchivedPack> all() {
        return packs.values();
    }

    Optional<ArchivedPack> find(String name) {
        return PackId.parse(name.substring(name.lastIndexOf('/') + 1)).map(packs::get);
    }

    /** The object is still there if the request went to an empty mount point. */
    boolean wasAskedToDelete(String name) {
        return deletionsAsked.contains(name);
    }

    /** Empty while a log needs the pack. */
    Optional<Long> unusedSinceMs(ArchivedPack pack) {
        return Optional.ofNullable(unusedSinceMs.get(pack.id()));
    }

    /** Returns the packs with a record that the store has damaged at some time. */
    Stream<PackId> damagedPacks(long logId, long offset) {
        return packs.values().stream()
                .filter(pack -> store.wasDamaged(pack.id().fileName()) && pack.covers(logId, offset))
                .map(ArchivedPack::id);
    }

    private void committed() {
        long index = scene.model.index();
        Command command = command(index);
        if (command instanceof Command.SweepPacks sweep) {
            swept(sweep);
        }
        if (command instanceof Command.Archive archive
                && scene.model.archive().pack(archive.pack().id()).isPresent()
                && !packs.containsKey(archive.pack().id())) {
            ArchivedPack pack = add(archive, index, olderUploads-- > 0);
            needed.add(pack.id());
            check(
                    store.isIntact(archive.pack().name()),
                    "members release only what the store has returned intact",
                    () -> pack + " is missing or altered");
            archive.extents().forEach(this::judgeAge);
            judgeRecords(pack, store.original(archive.pack().name()).orElseThrow());
        }
        Set<PackId> before = needed;
        needed = neededNow();
        before.stream()
                .filter(id -> !needed.contains(id))
                .forEach(id -> unusedSinceMs.put(id, scene.scheduler.millis()));
        noteSettings();
    }

    /** The delay begins when the leader proposes this command, which can be before a removal that precedes it is committed. */
    private void swept(Command.SweepPacks sweep) {
        long proposedMs = Math.max(sweep.timestampMs(), sweptMs);
        unusedSinceMs.forEach((id, ms) -> delayBeganMs.putIfAbsent(id, Math.min(ms, proposedMs)));
        sweptMs = scene.scheduler.millis();
    }

    private ArchivedPack add(Command.Archive archive, long index, boolean mayKeepRemoved) {
        return packs.computeIfAbsent(
                archive.pack().id(), id -> new ArchivedPack(id, index, archive.extents(), mayKeepRemoved));
    }

    private Set<PackId> neededNow() {
        return scene.model.archive().neededPacks().stream().map(Pack::id).collect(Collectors.toSet());
    }

    private void noteSettings() {
        if (scene.model.version() < StateVersion.REDUCED_ENTRIES) {
            olderUploads = config.uploads();
        }
        for (ModelLog log : scene.model.logs()) {
            if (log.setting(Setting.KEEP_LOCAL_BYTES) > 0) {
                shortestLocalMs.put(log.id, 0L);
            } else if (log.setting(Setting.KEEP_LOCAL_MS) > 0) {
                shortestLocalMs.merge(log.id, log.setting(Setting.KEEP_LOCAL_MS), Math::min);
            }
        }
    }

    /** The settings may have changed since the leader chose the records, so any setting that the log has had counts. */
    private void judgeAge(Extent extent) {
        ModelLog log = scene.model.log(extent.logId());
        ModelRecord newest = log.records.lowerEntry(extent.toOffset()).getValue();
        Long localMs = shortestLocalMs.get(log.id);
        check(
                packs.headMap(extent.pack()).values().stream().anyMatch(pack -> pack.covers(log.id, newest.offset))
                        || (localMs != null && hasPassed(newest.appendedMs + localMs, newest.appendedIndex)),
                "a record stays local for keep-local",
                newest::toString);
    }

    /** A pack's id contains the term of the leader that wrote it, and that leader knew the removals of all earlier terms. */
    private void judgeRecords(ArchivedPack pack, ByteString content) {
        for (ArchivedPack.Block block : pack.blocks(content)) {
            block.records().forEach((offset, payload) -> {
                ModelRecord record =
                        scene.model.log(block.extent().logId()).records.get(offset);
                check(
                        record != null && record.payload.equals(payload),
                        "records are unaltered",
                        () -> pack + " has " + payload + " for " + record);
                // upgrades.md: "A pack from before version 4 can keep records that had been removed". Bug:
                // pack-keeps-removed-records.
                check(
                        record.isLive()
                                || config.eraseWithin().isZero()
                                || pack.mayKeepRemoved()
                                || scene.group.entry(record.removedIndex).term()
                                        >= pack.id().term(),
                        "a new pack has no removed record",
                        () -> pack + " has " + record);
            });
        }
    }

    private void judgeDeletion(String name) {
        if (!name.endsWith(".pack")) {
            return;
        }
        check(name.startsWith(Pack.prefix(scene.group.history)), "a cluster deletes only its own packs", () -> name);
        long delayMs = config.deleteDelay().toMillis();
        find(name)
                .ifPresentOrElse(
                        pack -> check(
                                !needed.contains(pack.id())
                                        && unusedSinceMs(pack).stream()
                                                .allMatch(ms -> hasPassed(
                                                        delayBeganMs.getOrDefault(pack.id(), ms) + delayMs,
                                                        pack.index())),
                                "an unused pack stays for tier.delete-delay",
                                () -> "a node deletes " + pack
                                        + unusedSinceMs(pack)
                                                .map(ms -> " after " + (scene.scheduler.millis() - ms) + " ms")
                                                .orElse(", which a log needs")),
                        () -> store.verifiedUploadMs(name)
                                .ifPresent(uploadMs -> check(
                                        hasPassed(Math.min(uploadMs, nextLeaderMs(name)) + delayMs, -1),
                                        "a pack that was left behind stays for tier.delete-delay",
                                        () -> name)));
    }

    /** Returns when the successor of a pack's writer was elected. */
    private long nextLeaderMs(String name) {
        long term = PackId.parse(name.substring(name.lastIndexOf('/') + 1))
                .orElseThrow()
                .term();
        return LongStream.rangeClosed(0, scene.model.index())
                .mapToObj(scene.group::entry)
                .filter(entry -> entry.term() > term)
                .mapToLong(entry -> entry.timeMs())
                .findFirst()
                .orElse(Long.MAX_VALUE);
    }

    private boolean hasPassed(long timeMs, long sinceIndex) {
        return scene.scheduler.millis() + scene.model.clocks.slackSince(sinceIndex) >= timeMs;
    }

    private Command command(long index) {
        ByteBuffer encoded = scene.group.entry(index).command();
        try {
            return encoded == null ? null : Command.decode(encoded.duplicate());
        } catch (MalformedException e) {
            throw new IllegalStateException(e);
        }
    }
}
