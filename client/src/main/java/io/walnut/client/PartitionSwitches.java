package io.walnut.client;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Keeps the order of a key when a client switches to a new number of partitions. The next record of the key may go to another pipeline, which
 * must hold it back until the batches from before the switch have left theirs. No caller waits. Thread-safe.
 *
 * <p>Invariant: a batch waits only for batches that were submitted before it, so there is no cycle.
 */
final class PartitionSwitches {
    static final CompletableFuture<?> NOTHING = CompletableFuture.completedFuture(null);

    /** Forgetting a topic is safe, because its next batch then counts as a switch. */
    private static final int MAX_TOPICS = 10_000;

    private record Switch(int partitions, CompletableFuture<?> earlier) {}

    private final Function<String, List<PendingBatch>> pendingByTopic;

    /** Guarded by this. */
    private final Map<String, Switch> byTopic = new HashMap<>();

    /** Done while no topic has a batch to wait for. Written under the lock. */
    private volatile CompletableFuture<?> all = NOTHING;

    PartitionSwitches(Function<String, List<PendingBatch>> pendingByTopic) {
        this.pendingByTopic = pendingByTopic;
    }

    /**
     * Returns what must be done before a batch may be sent to a log.
     *
     * @param routedBy the number of partitions by which its keys were routed, or 0 if the caller has chosen the log
     */
    CompletableFuture<?> before(String log, int routedBy) {
        if (routedBy == 0 && all.isDone()) {
            return NOTHING;
        }
        String topic = LogNames.parent(log);
        synchronized (this) {
            Switch known = byTopic.get(topic);
            if (routedBy == 0 || (known != null && known.partitions == routedBy)) {
                return known == null ? NOTHING : known.earlier;
            }
            if (byTopic.size() >= MAX_TOPICS) {
                byTopic.clear();
            }
            return note(
                    topic,
                    routedBy,
                    pendingByTopic.apply(topic).stream()
                            .map(batch -> batch.left)
                            .toArray(CompletableFuture<?>[]::new));
        }
    }

    /** Called when a pipeline has taken a batch, because another thread may have switched since {@link #before}. */
    void submitted(String log, int routedBy, PendingBatch batch) {
        if (routedBy != 0) {
            String topic = LogNames.parent(log);
            synchronized (this) {
                Switch known = byTopic.get(topic);
                if (known != null && known.partitions != routedBy) {
                    CompletableFuture<?> unused = note(topic, known.partitions, known.earlier, batch.left);
                }
            }
        }
    }

    private CompletableFuture<?> note(String topic, int partitions, CompletableFuture<?>... earlier) {
        var next = new Switch(partitions, CompletableFuture.allOf(earlier));
        byTopic.put(topic, next);
        all = CompletableFuture.allOf(all, next.earlier);
        return next.earlier;
    }
}
