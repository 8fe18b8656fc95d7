package io.walnut.wal.logs;

import java.util.List;
import java.util.stream.Stream;

/**
 * What a log that indexes its keys stores about them, beyond its records. Conditions need it where the records are gone. Stored from {@link
 * StateVersion#KEY_VERSIONS} on; see ADR 55.
 *
 * @param generation the LSN of the last command that has ended all versions of the log's keys. That of partition 0 also applies to its topic
 * @param forgottenLsn the LSN of the last command that may have removed the newest record of a key
 * @param forgottenEnd no compaction has removed the newest record of a key at or above this offset
 * @param homeSize the number of partitions by which {@code strayEnd} was judged, {@link #NEVER_JUDGED} or {@link #ALL_STRAY}
 * @param strayEnd each key at or above this offset has this partition as its home
 * @param deletedEnd the highest end offset with which a partition has left the topic of this log
 * @param compactionSwitches the end offsets at which compaction by key was turned on or off, in ascending order
 */
public record KeyMetadata(
        long generation,
        long forgottenLsn,
        long forgottenEnd,
        int homeSize,
        long strayEnd,
        long deletedEnd,
        List<Long> compactionSwitches) {
    public static final int NEVER_JUDGED = 0;
    public static final int ALL_STRAY = -1;

    /** Stands for a command that the state has no record of. It is older than all others. */
    public static final long UNKNOWN_LSN = 1;

    public static final int MAX_SWITCHES = 32;
    public static final KeyMetadata NONE = new KeyMetadata(0, 0, 0, NEVER_JUDGED, 0, 0, List.of());

    public KeyMetadata {
        compactionSwitches = List.copyOf(compactionSwitches);
    }

    public KeyMetadata withGeneration(long lsn) {
        return new KeyMetadata(lsn, forgottenLsn, forgottenEnd, homeSize, strayEnd, deletedEnd, compactionSwitches);
    }

    public KeyMetadata withForgotten(long lsn, long end) {
        return new KeyMetadata(
                generation, lsn, Math.max(forgottenEnd, end), homeSize, strayEnd, deletedEnd, compactionSwitches);
    }

    public KeyMetadata withStrays(int size, long end) {
        return new KeyMetadata(generation, forgottenLsn, forgottenEnd, size, end, deletedEnd, compactionSwitches);
    }

    public KeyMetadata withDeletedEnd(long end) {
        return new KeyMetadata(
                generation,
                forgottenLsn,
                forgottenEnd,
                homeSize,
                strayEnd,
                Math.max(deletedEnd, end),
                compactionSwitches);
    }

    /** Two switches without a record between them cancel each other. */
    public KeyMetadata withSwitchAt(long end) {
        List<Long> all = compactionSwitches.contains(end)
                ? compactionSwitches.subList(0, compactionSwitches.size() - 1)
                : Stream.concat(compactionSwitches.stream(), Stream.of(end)).toList();
        return new KeyMetadata(
                generation,
                forgottenLsn,
                forgottenEnd,
                homeSize,
                strayEnd,
                deletedEnd,
                all.subList(Math.max(0, all.size() - MAX_SWITCHES), all.size()));
    }

    /** Returns whether compaction is now switched the other way than when a record was appended. */
    public boolean isSwitchedSince(long offset) {
        return compactionSwitches.stream().filter(end -> end > offset).count() % 2 == 1;
    }

    /**
     * Returns the offset below which a partition may have keys whose home is another partition. The records from before {@link
     * StateVersion#KEY_VERSIONS} count as at home if their topic has never grown.
     */
    public long strayEnd(TopicState topic, long endOffset) {
        if (homeSize == topic.partitions()) {
            return strayEnd;
        }
        return homeSize == NEVER_JUDGED && topic.declared() && topic.sizes().size() == 1 ? 0 : endOffset;
    }
}
