package io.walnut.wal.logs.state;

/**
 * A deletion that can be undone. All partitions of a topic have the same one.
 *
 * @param timestampMs a stored time
 * @param id the id of the log, or of partition 0 of the topic
 * @param partitions 0 for a single log
 * @param inTopic whether the logs were partitions. That also holds for a partition that was deleted on its own, and does not hold for numbered
 *     logs whose common name belonged to another log
 */
public record Deletion(long timestampMs, long id, int partitions, boolean inTopic) implements Comparable<Deletion> {
    /** The usual case, and the only one before version 6 of the state: the logs were partitions unless a single one was deleted. */
    public Deletion(long timestampMs, long id, int partitions) {
        this(timestampMs, id, partitions, partitions > 0);
    }

    @Override
    public int compareTo(Deletion other) {
        return timestampMs != other.timestampMs
                ? Long.compare(timestampMs, other.timestampMs)
                : Long.compare(id, other.id);
    }
}
