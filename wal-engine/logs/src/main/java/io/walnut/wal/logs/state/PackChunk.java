package io.walnut.wal.logs.state;

import static io.walnut.wal.logs.archive.PackUsage.NOT_SWEPT;

import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.check.Threshold;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A run of packs with nearby ids and the same term and history. A pack takes 10 bytes, or 22 if any pack in the chunk has dead bytes.
 * Immutable.
 */
final class PackChunk {
    private static final int MAX_PACKS = 256;
    private static final int OVERHEAD_BYTES = 240;

    final PackId first;
    final String history;
    private final char[] distances; // each pack's number minus that of the first id
    private final int[] bytes;
    private final int[] checksums;

    // Both are empty if no pack has dead bytes.
    private final int[] deadBytes;
    private final long[] sinceMs;

    final int used;
    final long usedBytes;
    final long storedBytes;
    final int withDeadBytes;

    /** The highest {@code sinceMs} of the packs with dead bytes, or {@link Long#MAX_VALUE} if one of them has no time yet. */
    private final long latestMs;

    private final long earliestUnusedMs;

    private PackChunk(
            PackId first,
            String history,
            char[] distances,
            int[] bytes,
            int[] checksums,
            int[] deadBytes,
            long[] sinceMs) {
        int unused = 0;
        long sum = 0;
        long stored = 0;
        int dirty = 0;
        boolean whole = true;
        long latest = Long.MIN_VALUE;
        long earliest = Long.MAX_VALUE;
        for (int i = 0; i < bytes.length; i++) {
            int dead = deadBytes.length == 0 ? 0 : deadBytes[i];
            stored += bytes[i];
            whole &= dead == 0;
            if (dead > 0) {
                dirty++;
                latest = Math.max(latest, sinceMs[i] == NOT_SWEPT ? Long.MAX_VALUE : sinceMs[i]);
            }
            if (dead == bytes[i]) {
                unused++;
                earliest = Math.min(earliest, sinceMs[i]);
            } else {
                sum += bytes[i];
            }
        }

        this.first = first;
        this.history = history;
        this.distances = distances;
        this.bytes = bytes;
        this.checksums = checksums;
        this.deadBytes = whole ? new int[0] : deadBytes;
        this.sinceMs = whole ? new long[0] : sinceMs;
        this.used = bytes.length - unused;
        this.usedBytes = sum;
        this.storedBytes = stored;
        this.withDeadBytes = dirty;
        this.latestMs = latest;
        this.earliestUnusedMs = earliest;
    }

    /** @param packs in order, each of which {@link #fits} */
    static PackChunk of(List<PackUsage> packs) {
        Pack first = packs.getFirst().pack();
        char[] distances = new char[packs.size()];
        for (int i = 0; i < distances.length; i++) {
            distances[i] =
                    (char) (packs.get(i).pack().id().number() - first.id().number());
        }
        return new PackChunk(
                first.id(),
                first.history(),
                distances,
                packs.stream().mapToInt(usage -> usage.pack().bytes()).toArray(),
                packs.stream().mapToInt(usage -> usage.pack().crc32c()).toArray(),
                packs.stream()
                        .mapToInt(usage -> (int) (usage.pack().bytes() - usage.liveBytes()))
                        .toArray(),
                packs.stream().mapToLong(PackUsage::sinceMs).toArray());
    }

    /** Whether a pack can follow {@code size} others that begin with {@code first}. */
    static boolean fits(PackId first, String history, int size, Pack next) {
        return size < Threshold.CHUNK_PACKS.or(MAX_PACKS)
                && next.id().term() == first.term()
                && next.history().equals(history)
                && next.id().number() - first.number() <= Character.MAX_VALUE;
    }

    int size() {
        return bytes.length;
    }

    /** Returns the position of an id, as {@link Arrays#binarySearch} does. The id must not be below {@code first}. */
    int find(PackId id) {
        long distance = id.number() - first.number();
        return id.term() != first.term() || distance > Character.MAX_VALUE
                ? -size() - 1
                : Arrays.binarySearch(distances, (char) distance);
    }

    PackUsage get(int at) {
        return new PackUsage(
                new Pack(new PackId(first.term(), first.number() + distances[at]), history, bytes[at], checksums[at]),
                (long) bytes[at] - dead(at),
                sinceMs.length == 0 ? NOT_SWEPT : sinceMs[at]);
    }

    private int dead(int at) {
        return deadBytes.length == 0 ? 0 : deadBytes[at];
    }

    boolean isUsed(int at) {
        return dead(at) != bytes[at];
    }

    boolean hasDeadBytes(int at) {
        return dead(at) > 0;
    }

    /** Adds a pack that {@link #fits}. */
    PackChunk plus(Pack pack) {
        int at = size();
        char[] moreDistances = Arrays.copyOf(distances, at + 1);
        int[] moreBytes = Arrays.copyOf(bytes, at + 1);
        int[] moreChecksums = Arrays.copyOf(checksums, at + 1);
        int[] dead = Arrays.copyOf(deadBytes, at + 1);
        moreDistances[at] = (char) (pack.id().number() - first.number());
        moreBytes[at] = pack.bytes();
        moreChecksums[at] = pack.crc32c();

        return new PackChunk(first, history, moreDistances, moreBytes, moreChecksums, dead, copyOfTimes(at + 1));
    }

    /** Returns a copy in which one pack has {@code more} additional live bytes. If the pack becomes unused, its time is reset. */
    PackChunk plusLiveBytes(int at, long more) {
        int[] dead = Arrays.copyOf(deadBytes, size());
        dead[at] -= (int) more;
        long[] times = sinceMs;
        if (times.length == 0 || dead[at] == bytes[at]) {
            times = copyOfTimes(size());
            times[at] = NOT_SWEPT;
        }
        return new PackChunk(first, history, distances, bytes, checksums, dead, times);
    }

    private long[] copyOfTimes(int length) {
        long[] times = Arrays.copyOf(sinceMs, length);
        Arrays.fill(times, sinceMs.length, length, NOT_SWEPT);
        return times;
    }

    PackChunk ownedBy(String other) {
        return new PackChunk(first, other, distances, bytes, checksums, deadBytes, sinceMs);
    }

    /** Returns whether a sweep would change this chunk. A time in the future comes from a clock that was ahead, and counts as unset. */
    boolean needsSweep(long nowMs, long delayMs) {
        return latestMs > nowMs || (used < size() && nowMs - earliestUnusedMs >= delayMs);
    }

    /** Returns the positions of the packs that a sweep forgets. */
    IntStream expired(long nowMs, long delayMs) {
        return IntStream.range(0, used < size() ? size() : 0).filter(at -> isExpired(at, nowMs, delayMs));
    }

    private boolean isExpired(int at, long nowMs, long delayMs) {
        return !isUsed(at) && sinceMs[at] != NOT_SWEPT && nowMs - sinceMs[at] >= delayMs;
    }

    /** Returns the result of sweeping a chunk that {@link #needsSweep}. The result may be empty, and has the same {@link #first}. */
    PackChunk swept(long nowMs, long delayMs) {
        int size = size() - (int) expired(nowMs, delayMs).count();
        if (size == size()) {
            long[] times = new long[size];
            Arrays.setAll(times, at -> sweptSinceMs(at, nowMs));
            return new PackChunk(first, history, distances, bytes, checksums, deadBytes, times);
        }
        char[] keptDistances = new char[size];
        int[] keptBytes = new int[size];
        int[] keptChecksums = new int[size];
        int[] dead = new int[size];
        long[] times = new long[size];
        for (int from = 0, to = 0; to < size; from++) {
            if (!isExpired(from, nowMs, delayMs)) {
                keptDistances[to] = distances[from];
                keptBytes[to] = bytes[from];
                keptChecksums[to] = checksums[from];
                dead[to] = deadBytes[from];
                times[to++] = sweptSinceMs(from, nowMs);
            }
        }
        return new PackChunk(first, history, keptDistances, keptBytes, keptChecksums, dead, times);
    }

    private long sweptSinceMs(int at, long nowMs) {
        return hasDeadBytes(at) && (sinceMs[at] == NOT_SWEPT || sinceMs[at] > nowMs) ? nowMs : sinceMs[at];
    }

    long heapBytes() {
        return OVERHEAD_BYTES + 10L * size() + 12L * deadBytes.length;
    }
}
