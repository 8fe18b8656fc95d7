package io.walnut.wal.logs;

/**
 * A topic at one moment.
 *
 * @param id the id of partition 0
 */
public record KnownTopic(String name, long id, TopicState state) {
    public int partitions() {
        return state.partitions();
    }

    public String partition(int number) {
        return name + "/" + number;
    }
}
