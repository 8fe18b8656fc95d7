package io.walnut.node.service.coordinator;

import io.walnut.client.GroupState;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.TopicState;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Consumers that share their positions: workers, the members of a Kafka group, the consumers of a queue, or programs that move a cursor themselves.
 *
 * @param name the name of its cursors. That of a Kafka group begins with {@link #KAFKA_PREFIX}
 * @param positions in the logs that the caller may see, by topic and partition
 */
public record ConsumerGroup(String name, Kind kind, List<Member> members, List<Position> positions) {
    public static final String KAFKA_PREFIX = "kafka/";

    /** Begins the name of the queue of a Kafka share group. */
    public static final String SHARE_PREFIX = TopicState.SHARE_PREFIX;

    /** How the consumers keep their positions. */
    public enum Kind {
        CURSOR,
        WORKER,
        KAFKA,
        QUEUE
    }

    /**
     * A consumer.
     *
     * @param alive false for a worker whose lease has expired. Kafka's coordinator removes such a member instead
     * @param client what a Kafka client has said about itself, or empty
     */
    public record Member(String id, boolean alive, String client) {}

    /**
     * The next record of the group in one log.
     *
     * @param topic the topic of the log, or else the name of the log
     * @param lagMs the age of the oldest unread record
     * @param member the id of the member that has the log, or empty
     * @param queue null unless the position is that of a queue, whose lag is the number of its unfinished jobs
     * @param due the lag without the jobs that are not due yet
     * @param toRedeliver the part of the lag that workers are to get again
     */
    public record Position(
            String log,
            String topic,
            long offset,
            long endOffset,
            long lag,
            long lagMs,
            String member,
            @Nullable QueueInfo queue,
            long due,
            long toRedeliver,
            List<Reread> rereads) {}

    public List<QueueInfo> queues() {
        return positions.stream()
                .flatMap(position -> Stream.ofNullable(position.queue()))
                .toList();
    }

    /** Returns the state, given whether a worker cannot get past a record or there are dead letters to replay. */
    public GroupState state(boolean failing) {
        return GroupState.of(
                queues().stream().anyMatch(queue -> queue.settings().paused()),
                (kind == Kind.WORKER || kind == Kind.KAFKA) && aliveMembers() == 0,
                failing,
                positions.stream().mapToLong(Position::due).sum());
    }

    public long aliveMembers() {
        return members.stream().filter(Member::alive).count();
    }
}
