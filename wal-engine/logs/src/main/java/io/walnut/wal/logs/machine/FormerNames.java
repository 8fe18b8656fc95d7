package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.state.LogState;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * How far the logs with keys have reached that have left a name for good: they were purged, undeleted under another name, or cut off by a gap.
 * A client may still know an offset from one of them. See ADR 55. The applying thread makes changes, and any thread may read.
 *
 * <p>Only hashes of the names are stored. Once there are {@value #MAX_NAMES}, further names share {@value #SHARED_SLOTS} slots, by their common name.
 */
final class FormerNames {
    static final int MAX_NAMES = 10_000;
    static final int SHARED_SLOTS = 1_024;

    private final AppliedPosition applied;

    /** The highest end offset, by the hash of a name or the number of a shared slot. */
    private final SortedMap<Long, Long> ends = new TreeMap<>();

    FormerNames(AppliedPosition applied) {
        this.applied = applied;
    }

    /**
     * Call this while the log is still kept, so that a reader who looks at the kept logs first finds it in one of the two places.
     *
     * @param wasPartition whether calls through its common name have reached it
     */
    void add(LogState log, boolean wasPartition) {
        raise(log.name(), log);
        if (wasPartition) {
            leavesCommonName(log);
        }
    }

    /** For a partition, or for a numbered log that a new gap cuts off from its common name. */
    void leavesCommonName(LogState log) {
        raise(commonName(log.name()), log);
    }

    private synchronized void raise(String name, LogState log) {
        boolean hasHadKeys = log.policy().findsKeys() || !log.keyMetadata().equals(KeyMetadata.NONE);
        if (applied.version() >= StateVersion.KEY_VERSIONS
                && hasHadKeys
                && log.endOffset() > 0
                && !LogName.isOfRestore(log.name())) {
            long hash = hash(name);
            ends.merge(
                    ends.size() < MAX_NAMES || ends.containsKey(hash) ? hash : sharedSlot(name),
                    log.endOffset(),
                    Math::max);
        }
    }

    synchronized long end(String name) {
        return ends.isEmpty()
                ? 0
                : Math.max(ends.getOrDefault(hash(name), 0L), ends.getOrDefault(sharedSlot(name), 0L));
    }

    private static String commonName(String name) {
        return LogName.partitionNumber(name) < 0 ? name : LogName.parent(name);
    }

    private static long sharedSlot(String name) {
        return Math.floorMod(hash(commonName(name)), SHARED_SLOTS);
    }

    private static long hash(String name) {
        return KeyHash.of(StandardCharsets.UTF_8.encode(name)).high();
    }

    synchronized SortedMap<Long, Long> save() {
        return new TreeMap<>(ends);
    }

    synchronized void restore(long hash, long end) {
        ends.put(hash, end);
    }
}
