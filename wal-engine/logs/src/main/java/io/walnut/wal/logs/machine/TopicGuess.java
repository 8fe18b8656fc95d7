package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/**
 * Infers topics from the names, attributes and creation times of logs, for the states before {@link StateVersion#STORED_TOPICS}. The
 * switch to that version stores the result, so the rules of {@link #atSwitch} must never change. Thread-safe.
 */
final class TopicGuess {
    /** The partition count of a topic below this size is recomputed on every call. Larger counts are cached. */
    private static final int SMALL = 32;

    private static final int MAX_CACHED = 10_000;

    private record Count(long catalogVersion, int partitions) {}

    private final Catalog catalog;
    private final Map<String, Count> large = new ConcurrentHashMap<>();

    TopicGuess(Catalog catalog) {
        this.catalog = catalog;
    }

    int count(String name) {
        long version = catalog.catalogVersion();
        int count = probe(name, SMALL);
        if (count < SMALL) {
            return count;
        }
        Count known = large.get(name);
        if (known == null || known.catalogVersion != version) {
            known = new Count(version, probe(name, LogSeries.MAX_LOGS));
            if (large.size() >= MAX_CACHED) {
                large.clear();
            }
            large.put(name, known);
        }
        return known.partitions;
    }

    private int probe(String name, int limit) {
        int count = 0;
        while (count < limit && catalog.log(name + "/" + count) != null) {
            count++;
        }
        return count;
    }

    /** Infers the state of a topic, without its queues, to answer a request. Also uses what this member remembers of recent creations. */
    TopicState recent(String name, LogState first) {
        return guess(
                name,
                first,
                Math.max(1, count(name)),
                catalog.creations.requestOf(first.id).isEmpty());
    }

    /** Infers the state that is stored for a topic at the version switch. The result is the same on every member. */
    TopicState atSwitch(String name, LogState first) {
        TopicState topic = guess(name, first, Math.max(1, probe(name, LogSeries.MAX_LOGS)), true);
        // Logs that were declared by hand may have been created one by one, so that their creation times are no history
        // of growth.
        boolean hasGrown = topic.declared()
                && LogAttributes.decode(first.attributes()).declared().isEmpty();
        Map<String, QueueSettings> queues = new TreeMap<>();
        synchronized (first) {
            first.queues().forEach((queue, jobs) -> queues.put(queue, jobs.settings()));
        }
        for (var queue : queues.entrySet()) {
            // A queue that covers exactly an earlier size of the topic was not extended when the topic grew. Any other
            // incomplete queue was meant for individual partitions.
            long covered = IntStream.range(0, topic.partitions())
                    .mapToObj(number -> catalog.log(name + "/" + number))
                    .takeWhile(log -> log != null && log.queues().containsKey(queue.getKey()))
                    .count();
            if (covered == topic.partitions() || (hasGrown && topic.sizes().contains((int) covered))) {
                topic = topic.withQueue(queue.getKey(), queue.getValue());
            }
        }
        return topic;
    }

    private TopicState guess(String name, LogState first, int count, boolean mayBeOneCommand) {
        List<Integer> sizes = sizes(name, count);
        LogAttributes attributes = LogAttributes.decode(first.attributes());
        // Settings for web hooks do not indicate a topic, because any log can have them. Conversely, a topic of version
        // 3 may have no attributes at all.
        boolean declared = attributes
                .declared()
                .orElseGet(() -> !attributes.withWebHook(Map.of()).equals(LogAttributes.NONE)
                        || (mayBeOneCommand && count > 1 && sizes.size() == 1 && haveAdjacentIds(name, first, count)));
        return new TopicState(false, sizes, Map.of(), 0, Set.of(), Map.of())
                .withDeclared(declared, first.policy().values(first.settings()));
    }

    private boolean haveAdjacentIds(String name, LogState first, int count) {
        return IntStream.range(1, count).allMatch(number -> {
            LogState log = catalog.log(name + "/" + number);
            return log != null && log.id == first.id + number;
        });
    }

    /** Partitions that were added together have one creation time. */
    private List<Integer> sizes(String name, int count) {
        List<Integer> sizes = new ArrayList<>();
        int size = count;
        while (size > 0 && sizes.size() < TopicState.MAX_SIZES) {
            sizes.add(size);
            long createdMs = createdMs(name, --size);
            for (int low = 0; low < size; ) {
                int middle = (low + size) >>> 1;
                if (createdMs(name, middle) == createdMs) {
                    size = middle;
                } else {
                    low = middle + 1;
                }
            }
        }
        return sizes;
    }

    private long createdMs(String name, int number) {
        LogState log = catalog.log(name + "/" + number);
        return log == null ? -1 : log.createdMs();
    }
}
