package io.walnut.client;

import io.walnut.protocol.v1.FindBoundariesResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds the partitions of a {@link Worker} at a boundary of their topic, until the group's cursors have reached it in the other partitions.
 * The cursors are the only link between the members of a group. Thread-safe.
 */
final class GroupProgress {
    private static final long FIRST_PAUSE_MS = 5;
    private static final long LONGEST_PAUSE_MS = 500;

    private record Fetched(long beganNanos, TopicBoundaries boundaries) {}

    private final ClusterAccess cluster;
    private final String group;
    private final Set<String> names;
    private final Duration patience;
    private final IntConsumer onResize;
    private final ReentrantLock lock = new ReentrantLock();

    /** By topic. The partitions share it, so that the number of calls does not grow with theirs. Guarded by the lock. */
    private final Map<String, Fetched> latest = new HashMap<>();

    /**
     * @param names the logs and topics that the group reads. It waits for no others
     * @param patience after this time, a wait behind a cursor that does not move is reported
     * @param onResize gets the number of partitions of a topic that the group reads whole, when it is first seen and whenever it changes
     */
    GroupProgress(ClusterAccess cluster, String group, Set<String> names, Duration patience, IntConsumer onResize) {
        this.cluster = cluster;
        this.group = group;
        this.names = names;
        this.patience = patience;
        this.onResize = onResize;
    }

    /**
     * Waits until the record at the cursor of a partition may be processed.
     *
     * @return the offset up to which the records may be processed, or {@code offset} if the work was stopped
     */
    long awaitTurn(String log, long offset, CountDownLatch stopped, Consumer<Throwable> onFailure)
            throws InterruptedException {
        FindBoundariesResponse.Partition reported = null;
        Deadline report = Deadline.in(patience, ClientClock.SYSTEM);
        long sinceNanos = System.nanoTime();
        for (long pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
            TopicBoundaries boundaries = fetchedSince(sinceNanos, log);
            FindBoundariesResponse.Partition behind = furthestBehind(boundaries, log, offset);
            if (behind == null) {
                return boundaries.offsetAfter(log, offset);
            }
            if (!behind.equals(reported)) {
                reported = behind;
                report = Deadline.in(patience, ClientClock.SYSTEM);
            } else if (report.passed()) {
                onFailure.accept(stalled(log, behind));
                report = Deadline.in(patience, ClientClock.SYSTEM);
            }
            sinceNanos = System.nanoTime();
            if (stopped.await(pauseMs, TimeUnit.MILLISECONDS)) {
                return offset;
            }
        }
    }

    private TopicBoundaries fetchedSince(long nanos, String log) {
        lock.lock();
        try {
            Fetched known = latest.get(LogNames.parent(log));
            if (known == null || known.beganNanos - nanos <= 0) {
                int sizeBefore = known == null ? 0 : known.boundaries.size();
                known = new Fetched(System.nanoTime(), TopicBoundaries.fetch(cluster, log, group, null));
                latest.put(LogNames.parent(log), known);
                if (known.boundaries.size() != sizeBefore && readsWholeTopicOf(log)) {
                    onResize.accept(known.boundaries.size());
                }
            }
            return known.boundaries;
        } finally {
            lock.unlock();
        }
    }

    /** Returns the partition with the oldest record that must be processed first, if there is one. */
    private FindBoundariesResponse.@Nullable Partition furthestBehind(
            TopicBoundaries boundaries, String log, long offset) {
        FindBoundariesResponse.Partition behind = null;
        long first = boundaries.numberAfter(log, offset);
        boolean readsAll = readsWholeTopicOf(log);
        for (FindBoundariesResponse.Partition other : boundaries.partitions().values()) {
            if (other.getNumbers(0) < first
                    && !other.getLog().equals(log)
                    && (readsAll || names.contains(other.getLog()))) {
                behind = other;
                first = other.getNumbers(0);
            }
        }
        return behind;
    }

    boolean readsWholeTopicOf(String log) {
        return names.contains(LogNames.parent(log));
    }

    /** Asks the cluster, because the topic may have grown beyond the rights of this client. */
    boolean mayReadWholeTopicOf(String log) {
        return !fetchedSince(System.nanoTime(), log).partial();
    }

    private WalnutException stalled(String log, FindBoundariesResponse.Partition behind) {
        return ClientErrors.unavailable(
                "log '" + log + "' waits for older records of its keys: group '" + group + "' must reach offset "
                        + behind.getEndOffsets(0) + " in '" + behind.getLog() + "', but stays at " + behind.getOffset()
                        + ". Find out what holds it up there, with 'walnut group describe " + group + "'",
                null);
    }
}
