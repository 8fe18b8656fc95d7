package io.walnut.wal.logs;

import io.walnut.wal.logs.LogPolicy.Setting;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What the state stores about the logs {@code NAME/0}, {@code NAME/1} and so on, as a whole. It is kept with partition 0, next to the
 * {@link LogAttributes}, so an image writes it only when that log has changed.
 *
 * @param declared whether the logs were created as a topic. Logs that merely have numbers share only their name, keys, queues and cursors
 * @param sizes the current number of partitions, followed by the earlier ones from the newest on
 * @param settings the settings for a new partition of a declared topic, without the defaults
 * @param writerEpoch the minimum writer epoch of all partitions
 * @param cursors the cursors that every partition has, apart from the queues
 * @param queues the queues that every partition has, with the settings for a new partition
 */
public record TopicState(
        boolean declared,
        List<Integer> sizes,
        Map<Setting, Long> settings,
        long writerEpoch,
        Set<String> cursors,
        Map<String, QueueSettings> queues) {
    /** The state of a log {@code NAME/0} that was created on its own, and has no successor. It takes no memory. */
    public static final TopicState SINGLE = new TopicState(false, List.of(1), Map.of(), 0, Set.of(), Map.of());

    /** The maximum length of {@code sizes}: the current size and 32 earlier ones. */
    public static final int MAX_SIZES = 33;

    /**
     * The maximum number of partitions of a topic with a queue, because a take examines every partition. Kafka's share groups name their
     * partitions, so the limit does not apply to them.
     */
    public static final int MAX_QUEUE_PARTITIONS = 1_000;

    /** The name prefix of the queues of Kafka's share groups. */
    public static final String SHARE_PREFIX = "share/";

    public TopicState {
        sizes = List.copyOf(sizes);
        settings = Map.copyOf(settings.entrySet().stream()
                .filter(setting -> setting.getValue() != 0)
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue)));
        cursors = Set.copyOf(cursors);
        queues = Map.copyOf(queues);
    }

    public int partitions() {
        return sizes.getFirst();
    }

    /** Returns the first queue that keeps the topic from having this many partitions. */
    public Optional<String> queueAgainst(int partitions) {
        return queues.keySet().stream()
                .filter(name -> partitions > MAX_QUEUE_PARTITIONS && !name.startsWith(SHARE_PREFIX))
                .min(Comparator.naturalOrder());
    }

    public TopicState withPartitions(int count) {
        List<Integer> next = Stream.concat(Stream.of(count), sizes.stream().filter(size -> size < count))
                .limit(MAX_SIZES)
                .toList();
        return new TopicState(declared, next, settings, writerEpoch, cursors, queues);
    }

    public TopicState withDeclared(boolean isTopic, Map<Setting, Long> itsSettings) {
        return new TopicState(isTopic, sizes, isTopic ? itsSettings : Map.of(), writerEpoch, cursors, queues);
    }

    public TopicState withSettings(Map<Setting, Long> changes) {
        Map<Setting, Long> changed = new HashMap<>(settings);
        changed.putAll(changes);
        return withDeclared(declared, changed);
    }

    public TopicState withWriterEpoch(long epoch) {
        return new TopicState(declared, sizes, settings, epoch, cursors, queues);
    }

    public TopicState withCursor(String name) {
        Set<String> more = new HashSet<>(cursors);
        more.add(name);
        return queues.containsKey(name) ? this : new TopicState(declared, sizes, settings, writerEpoch, more, queues);
    }

    public TopicState withQueue(String name, QueueSettings queue) {
        Map<String, QueueSettings> more = new HashMap<>(queues);
        more.put(name, queue);
        return new TopicState(declared, sizes, settings, writerEpoch, without(name).cursors, more);
    }

    /** Returns the state without the cursor or the queue of a name. */
    public TopicState without(String name) {
        Set<String> otherCursors = new HashSet<>(cursors);
        Map<String, QueueSettings> otherQueues = new HashMap<>(queues);
        otherCursors.remove(name);
        otherQueues.remove(name);
        return new TopicState(declared, sizes, settings, writerEpoch, otherCursors, otherQueues);
    }
}
