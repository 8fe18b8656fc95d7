package io.walnut.wal.logs.state;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.stream.Stream;

/**
 * The packs that the logs need, or needed until recently. The applying thread changes it, and any thread may read it. The lists that it
 * returns never change, and copy no pack.
 *
 * <p>Invariant: no pack with an id up to {@code barred} is ever added. So if such a pack is not in the table, no later state needs it, and even
 * a member that lags may delete it.
 */
public final class PackTable {
    private final List<PackChunk> chunks = new ArrayList<>();
    private PackId barred = PackId.NONE;
    private long storedBytes;

    private int size;
    private volatile long heapBytes; // each append reads it

    /** The state of the archive that an image stores separately from the logs. */
    public record Saved(PackId barred, List<PackUsage> packs, List<PagedExtents> dropped) {}

    /** Collects packs, oldest first, in as little heap as a table takes. */
    public static final class Builder {
        private final List<PackChunk> chunks = new ArrayList<>();
        private final List<PackUsage> open = new ArrayList<>();

        public void add(PackUsage usage) {
            if (!open.isEmpty()
                    && !PackChunk.fits(
                            open.getFirst().pack().id(), open.getFirst().pack().history(), open.size(), usage.pack())) {
                finishChunk();
            }
            open.add(usage);
        }

        private void finishChunk() {
            if (!open.isEmpty()) {
                chunks.add(PackChunk.of(open));
                open.clear();
            }
        }

        public List<PackUsage> build() {
            finishChunk();
            return listOf(chunks);
        }
    }

    /** The packs must come from a {@link Builder} or a table. */
    public synchronized void restore(Saved saved) {
        barred = saved.barred;
        ((PackList<?>) saved.packs).chunks.forEach(this::append);
    }

    /** Adds a pack whose id is not barred, with all its bytes live, and bars all ids up to its own. */
    public synchronized void add(Pack pack) {
        barred = pack.id();
        PackChunk last = chunks.isEmpty() ? null : chunks.getLast();
        if (last != null && PackChunk.fits(last.first, last.history, last.size(), pack)) {
            set(chunks.size() - 1, last.plus(pack));
        } else {
            append(PackChunk.of(List.of(new PackUsage(pack, pack.bytes(), PackUsage.NOT_SWEPT))));
        }
    }

    /** Does nothing if the table lacks the pack. */
    public synchronized void addLiveBytes(PackId id, long bytes) {
        int number = chunkOf(id);
        int at = number < 0 ? -1 : chunks.get(number).find(id);
        if (at >= 0 && bytes != 0) {
            set(number, chunks.get(number).plusLiveBytes(at, bytes));
        }
    }

    public synchronized void sweep(Command.SweepPacks sweep) {
        if (sweep.barred().compareTo(barred) > 0) {
            barred = sweep.barred();
        }
        for (int i = 0; i < chunks.size(); i++) {
            if (chunks.get(i).needsSweep(sweep.timestampMs(), sweep.delayMs())) {
                set(i, chunks.get(i).swept(sweep.timestampMs(), sweep.delayMs()));
            }
        }
        chunks.removeIf(chunk -> chunk.size() == 0);
    }

    public synchronized void adopt(String history) {
        chunks.replaceAll(chunk -> chunk.ownedBy(history));
    }

    private void append(PackChunk chunk) {
        chunks.add(chunk);
        count(chunk, 1);
    }

    private void set(int number, PackChunk chunk) {
        count(chunk, 1);
        count(chunks.set(number, chunk), -1);
    }

    private synchronized void count(PackChunk chunk, int sign) {
        size += sign * chunk.size();
        storedBytes += sign * chunk.storedBytes;
        heapBytes += chunk.size() == 0 ? 0 : sign * chunk.heapBytes();
    }

    /** Returns the last chunk that begins at or before an id, or -1. */
    private int chunkOf(PackId id) {
        int low = 0;
        int high = chunks.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (chunks.get(middle).first.compareTo(id) > 0) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low - 1;
    }

    // ---- reading

    private synchronized List<PackChunk> chunks() {
        return List.copyOf(chunks);
    }

    public List<PackUsage> all() {
        return listOf(chunks());
    }

    private static List<PackUsage> listOf(List<PackChunk> chunks) {
        return new PackList<>(chunks, PackChunk::size, (_, _) -> true, usage -> usage);
    }

    public List<Pack> used() {
        return new PackList<>(chunks(), chunk -> chunk.used, PackChunk::isUsed, PackUsage::pack);
    }

    public List<PackUsage> withDeadBytes() {
        return new PackList<>(chunks(), chunk -> chunk.withDeadBytes, PackChunk::hasDeadBytes, usage -> usage);
    }

    /** Returns the number and the size of the used packs of each history, oldest first. */
    public SequencedMap<String, HeapUsage.Amount> usedByHistory() {
        SequencedMap<String, HeapUsage.Amount> totals = new LinkedHashMap<>();
        chunks().stream()
                .filter(chunk -> chunk.used > 0)
                .forEach(chunk -> totals.merge(
                        chunk.history,
                        new HeapUsage.Amount(chunk.used, chunk.usedBytes),
                        (one, other) ->
                                new HeapUsage.Amount(one.count() + other.count(), one.bytes() + other.bytes())));
        return totals;
    }

    public boolean needsSweep(long nowMs, long delayMs) {
        return chunks().stream().anyMatch(chunk -> chunk.needsSweep(nowMs, delayMs));
    }

    /** Returns the packs that a sweep with these values would forget now. The stream stays valid after the sweep. */
    public Stream<Pack> expired(long nowMs, long delayMs) {
        return chunks().stream()
                .filter(chunk -> chunk.needsSweep(nowMs, delayMs))
                .flatMap(chunk -> chunk.expired(nowMs, delayMs)
                        .mapToObj(at -> chunk.get(at).pack()));
    }

    public synchronized Optional<PackUsage> get(PackId id) {
        int number = chunkOf(id);
        int at = number < 0 ? -1 : chunks.get(number).find(id);
        return at < 0 ? Optional.empty() : Optional.of(chunks.get(number).get(at));
    }

    public synchronized Optional<Pack> usedAfter(PackId id) {
        for (PackChunk chunk : chunks.subList(Math.max(0, chunkOf(id)), chunks.size())) {
            int from = chunk.first.compareTo(id) > 0 ? 0 : Math.abs(chunk.find(id) + 1);
            for (int at = from; chunk.used > 0 && at < chunk.size(); at++) {
                if (chunk.isUsed(at)) {
                    return Optional.of(chunk.get(at).pack());
                }
            }
        }
        return Optional.empty();
    }

    public synchronized PackId barred() {
        return barred;
    }

    public synchronized boolean mayDelete(PackId id) {
        return id.compareTo(barred) <= 0 && get(id).isEmpty();
    }

    public synchronized long storedBytes() {
        return storedBytes;
    }

    public synchronized int size() {
        return size;
    }

    public long heapBytes() {
        return heapBytes;
    }

    public synchronized void checkInvariants(Violations violations) {
        PackId last = PackId.NONE;
        long packs = 0;
        long stored = 0;
        long heap = 0;
        for (PackChunk chunk : chunks) {
            for (int at = 0; at < chunk.size(); at++) {
                Pack pack = chunk.get(at).pack();
                violations.check(
                        pack.id().compareTo(last) > 0 && pack.id().compareTo(barred) <= 0,
                        "the ids of packs are sorted and barred");
                last = pack.id();
                packs++;
                stored += pack.bytes();
            }
            heap += chunk.heapBytes();
        }
        violations.checkEqual(size, packs, "the packs are counted");
        violations.checkEqual(storedBytes, stored, "the packs are counted");
        violations.checkEqual(heapBytes, heap, "the heap of packs is counted");
    }
}
