package io.walnut.simulation.model;

import com.google.common.base.Splitter;
import java.util.List;
import java.util.stream.Stream;

/** A fault of the product that a rule would find. Whoever fixes it deletes its constant, which switches the rule on. */
public enum KnownFault {
    /** A get compares the timestamps of a key's records. If two partitions have the same one, it returns the older record, or is refused. */
    KEYS_ARE_ORDERED_BY_TIME,

    /** When a compaction has removed an expired value, an older one in another partition counts again. */
    OLD_VALUE_RETURNS_AFTER_EXPIRY,

    /**
     * A delete misses a value that arrives after the delete was routed. The Java client also copies no delete while it knows only one
     * partition, and can stop between the copies and the delete itself.
     */
    DELETE_MISSES_A_PARTITION,

    /** A condition on a key names no partition. For a key that has moved, it is refused although it holds, or passes although it does not. */
    CONDITIONS_KNOW_ONLY_OFFSETS,

    /** If no record has the key of a condition, the Java client has it checked in the partition of the first record. HTTP refuses that. */
    CLIENT_CHECKS_A_KEY_ELSEWHERE,

    /**
     * The leader looks for an idempotency key only where it guesses that the first attempt went. A repeat can be stored twice or refused if
     * the topic has grown, if the key of its condition has moved, or if its deletes need other copies than before.
     */
    IDEMPOTENCY_KEYS_ARE_PER_PARTITION,

    /** An append with a delete is refused if only some partitions of its topic are compacted. */
    DELETE_NEEDS_EQUAL_PARTITIONS,

    /** A new partition lacks the writer epoch of the others. */
    NEW_PARTITION_IS_NOT_FENCED,

    /** A partition that is created by its own name lacks the settings of its topic. */
    ADDED_PARTITION_LACKS_THE_SETTINGS,

    /** In a new partition, the queue of a share group lacks the dead-letter log of the others. */
    SHARE_GROUP_DROPS_JOBS_OF_NEW_PARTITIONS,

    /** The cleaner drops entries without records, which a restore to a point between two backups needs. */
    QUEUE_TRAFFIC_DEFEATS_RESTORE_LOG,

    /** {@code restore --allow-incomplete} passes over a missing pack of a backup, but not over a damaged one. */
    ONE_DAMAGED_PACK_BLOCKS_EVERY_RESTORE;

    /** Returns false, unless {@code -Dwalnut.fixed} lists this fault. */
    public boolean isFixed() {
        return listed().contains(name());
    }

    /** Throws if {@code -Dwalnut.fixed} has a name that is not that of a fault. */
    public static void checkListed() {
        List<String> names = Stream.of(values()).map(Enum::name).toList();
        for (String name : listed()) {
            if (!names.contains(name)) {
                throw new IllegalArgumentException("walnut.fixed has '" + name + "', expected some of " + names);
            }
        }
    }

    private static List<String> listed() {
        return Splitter.on(',').omitEmptyStrings().splitToList(System.getProperty("walnut.fixed", ""));
    }
}
