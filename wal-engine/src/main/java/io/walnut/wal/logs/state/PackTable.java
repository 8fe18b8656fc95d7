package io.walnut.wal.logs.state;

import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.command.Command;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The packs that the logs need, or needed until recently. The applying thread changes it, and any thread may read it.
 *
 * <p>Invariant: no pack with an id up to {@code barred} is ever added. So if such a pack is not in the table, no later state needs it,
 * and even a member that lags may delete it.
 */
public final class PackTable {
    private static final int PACK_HEAP_BYTES = 136;

    private final NavigableMap<PackId, PackUsage> packs = new TreeMap<>();
    private final Set<PackId> withDeadBytes = new TreeSet<>();
    private PackId barred = PackId.NONE;
    private long storedBytes;
    private volatile int size; // each append reads it

    /** The content of the table, for an image. */
    public record Saved(PackId barred, List<PackUsage> packs) {}

    public synchronized Saved save() {
        return new Saved(barred, List.copyOf(packs.values()));
    }

    public synchronized void restore(Saved saved) {
        barred = saved.barred;
        saved.packs.forEach(this::put);
    }

    /** Adds a pack without live bytes, and bars all ids up to its own. Returns false if that was barred already. */
    public synchronized boolean add(Pack pack) {
        if (pack.id().compareTo(barred) <= 0) {
            return false;
        }
        barred = pack.id();
        put(new PackUsage(pack, 0, PackUsage.NOT_SWEPT));
        return true;
    }

    public synchronized void addLiveBytes(PackId id, long bytes) {
        PackUsage old = Objects.requireNonNull(packs.get(id));
        long live = old.liveBytes() + bytes;
        put(new PackUsage(old.pack(), live, live == 0 ? PackUsage.NOT_SWEPT : old.sinceMs()));
    }

    private void put(PackUsage usage) {
        PackId id = usage.pack().id();
        if (packs.put(id, usage) == null) {
            storedBytes += usage.pack().bytes();
            size = packs.size();
        }
        if (usage.hasDeadBytes()) {
            withDeadBytes.add(id);
        } else {
            withDeadBytes.remove(id);
        }
    }

    public synchronized void sweep(Command.SweepPacks sweep) {
        if (sweep.barred().compareTo(barred) > 0) {
            barred = sweep.barred();
        }
        for (PackUsage usage : withDeadBytes()) {
            if (lacksTime(usage, sweep.timestampMs())) {
                put(new PackUsage(usage.pack(), usage.liveBytes(), sweep.timestampMs()));
            } else if (usage.isUnused() && usage.hasWaited(sweep.delayMs(), sweep.timestampMs())) {
                packs.remove(usage.pack().id());
                withDeadBytes.remove(usage.pack().id());
                storedBytes -= usage.pack().bytes();
            }
        }
        size = packs.size();
    }

    public boolean needsSweep(long nowMs, long delayMs) {
        return withDeadBytes().stream()
                .anyMatch(usage -> lacksTime(usage, nowMs) || (usage.isUnused() && usage.hasWaited(delayMs, nowMs)));
    }

    /** A time in the future comes from a clock that was ahead. */
    private static boolean lacksTime(PackUsage usage, long nowMs) {
        return usage.sinceMs() == PackUsage.NOT_SWEPT || usage.sinceMs() > nowMs;
    }

    public synchronized void adopt(String history) {
        packs.replaceAll(
                (_, usage) -> new PackUsage(usage.pack().ownedBy(history), usage.liveBytes(), usage.sinceMs()));
    }

    public synchronized List<PackUsage> withDeadBytes() {
        return withDeadBytes.stream()
                .map(id -> Objects.requireNonNull(packs.get(id)))
                .toList();
    }

    public synchronized Optional<PackUsage> get(PackId id) {
        return Optional.ofNullable(packs.get(id));
    }

    public synchronized Optional<Pack> usedAfter(PackId id) {
        return firstUsed(packs.tailMap(id, false));
    }

    public synchronized Optional<Pack> newestUsed() {
        return firstUsed(packs.descendingMap());
    }

    private static Optional<Pack> firstUsed(Map<PackId, PackUsage> some) {
        for (PackUsage usage : some.values()) {
            if (!usage.isUnused()) {
                return Optional.of(usage.pack());
            }
        }
        return Optional.empty();
    }

    public synchronized PackId barred() {
        return barred;
    }

    public synchronized boolean mayDelete(PackId id) {
        return id.compareTo(barred) <= 0 && !packs.containsKey(id);
    }

    public synchronized long storedBytes() {
        return storedBytes;
    }

    public int size() {
        return size;
    }

    public long heapBytes() {
        return (long) PACK_HEAP_BYTES * size;
    }
}
