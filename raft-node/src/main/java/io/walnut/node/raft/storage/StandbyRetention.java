package io.walnut.node.raft.storage;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.ratis.protocol.RaftPeerId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which entries a leader keeps for its standbys. A standby that misses purged entries needs a snapshot, which sends all records
 * over the slow link again. The leader therefore keeps the entries through an outage, but not at the cost of its own disk. Not
 * thread-safe.
 */
public final class StandbyRetention {
    private static final Logger LOG = LoggerFactory.getLogger(StandbyRetention.class);

    /** Kept entries may hold records that were trimmed, and those must leave the disk in bounded time. */
    static final Duration MAX_LAG = Duration.ofHours(6);

    /** Appends are refused below one free segment, and freeing space takes a while. */
    private static final int MIN_FREE_SEGMENTS = 4;

    /** A standby, with the last entry that it is known to have. */
    public record Standby(String id, long index, Duration lag) {}

    /**
     * The leader's log and disk.
     *
     * @param firstIndex the first entry that has not been purged
     * @param unneededBytes the size of the segments that no named log needs
     */
    public record LeaderLog(long firstIndex, long snapshotIndex, long freeBytes, long unneededBytes) {}

    private final FollowerRetention retention;
    private final long segmentBytes;

    /** The standbys for which entries were kept at the last poll. */
    private Set<String> kept = Set.of();

    public StandbyRetention(FollowerRetention retention, long segmentBytes) {
        this.retention = retention;
        this.segmentBytes = segmentBytes;
    }

    /** Call this about every second; without standbys unless this member leads. */
    public void poll(List<Standby> standbys, LeaderLog log) {
        boolean needsSpace = log.freeBytes < Math.max(MIN_FREE_SEGMENTS * segmentBytes, log.unneededBytes);
        Map<String, Long> keep = new HashMap<>();
        for (Standby standby : standbys) {
            boolean cancelled = needsSpace && retention.cancelBefore(RaftPeerId.valueOf(standby.id), log.snapshotIndex);
            if (needsSpace || standby.lag.compareTo(MAX_LAG) > 0) {
                if (cancelled || kept.contains(standby.id)) {
                    LOG.warn(
                            "standby={}: no longer keeping the entries that it lacks, because {}; it may need a new snapshot",
                            standby.id,
                            needsSpace
                                    ? "this node is short of disk space"
                                    : "it is over " + MAX_LAG.toHours() + " hours behind");
                }
            } else if (standby.index + 1 >= log.firstIndex) {
                keep.put(standby.id, standby.index);
            }
        }
        kept = keep.keySet();
        retention.keepForStandbys(keep.values());
    }
}
