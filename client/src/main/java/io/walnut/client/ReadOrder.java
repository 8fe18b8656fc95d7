package io.walnut.client;

import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides which partitions of a {@link TopicReader} may deliver records: those whose next boundary is the first one that the reader has not
 * reached everywhere. See {@link TopicBoundaries}. Thread-safe.
 */
final class ReadOrder {
    /** How often a tail asks again while it waits for a partition that it has not opened, and that may have been deleted. */
    private static final Duration RECHECK = Duration.ofSeconds(2);

    /** The position in one partition. Its place in {@code unfinished} depends on the mutable fields. */
    private static final class Position {
        final String log;
        final int rank;
        long offset;
        long nextBoundary = TopicBoundaries.FUTURE;

        /** Whether a read has reached the end of the partition. */
        boolean hasEnded;

        /** Whether it has done so before the next boundary, although it began after that. An open transaction is the usual reason. */
        boolean isStuck;

        Position(String log, int rank) {
            this.log = log;
            this.rank = rank;
        }
    }

    private final String name;
    private final boolean tail;
    private final ReentrantLock lock = new ReentrantLock();
    private final ReentrantLock fetching = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final Map<String, Position> positions = new HashMap<>();
    private final NavigableSet<Position> unfinished =
            new TreeSet<>(Comparator.<Position>comparingLong(each -> each.nextBoundary)
                    .thenComparing(each -> each.isStuck)
                    .thenComparingInt(each -> each.rank));
    private TopicBoundaries boundaries = TopicBoundaries.NONE;

    /** The first boundary of the partitions that a tail has yet to discover. */
    private long firstOfUnknown = TopicBoundaries.FUTURE;

    private volatile long lastBoundary;

    /** @param name that of a topic, or of a single log, which may be a partition */
    ReadOrder(String name, boolean tail) {
        this.name = name;
        this.tail = tail;
    }

    /** Adds partitions, at their starts until {@link #advance} is called. */
    void add(Collection<String> logs) {
        lock.lock();
        try {
            logs.forEach(log -> positions.putIfAbsent(log, new Position(log, positions.size())));
            sort();
        } finally {
            lock.unlock();
        }
    }

    /** Returns a value for {@link #ended}. */
    long lastBoundary() {
        return lastBoundary;
    }

    /** Fetches the boundaries, unless they have been fetched since a reader saw this one. */
    void learn(long seen, Supplier<TopicBoundaries> fetch) {
        if (seen > lastBoundary) {
            update(seen, seen, fetch);
        }
    }

    private void update(long seen, long wanted, Supplier<TopicBoundaries> fetch) {
        fetching.lock();
        try {
            if (wanted > lastBoundary) {
                TopicBoundaries fetched = fetch.get();
                lock.lock();
                try {
                    boundaries = fetched;
                    lastBoundary = Math.max(lastBoundary, seen);
                    sort();
                } finally {
                    lock.unlock();
                }
            }
        } finally {
            fetching.unlock();
        }
    }

    private void sort() {
        positions.values().forEach(each -> move(each, each.offset));
        firstOfUnknown = boundaries.partitions().values().stream()
                .filter(partition ->
                        tail && partition.getLog().startsWith(name + "/") && !positions.containsKey(partition.getLog()))
                .mapToLong(partition -> partition.getNumbers(0))
                .min()
                .orElse(TopicBoundaries.FUTURE);
        changed.signalAll();
    }

    private void move(Position position, long offset) {
        unfinished.remove(position);
        long before = position.nextBoundary;
        position.offset = offset;
        position.nextBoundary = boundaries.numberAfter(position.log, offset);
        if (!position.hasEnded || position.nextBoundary != TopicBoundaries.FUTURE) {
            unfinished.add(position);
        }
        if (position.nextBoundary != before) {
            changed.signalAll();
        }
    }

    /** Notes that the records of a partition below an offset have been delivered. */
    void advance(String log, long offset) {
        lock.lock();
        try {
            move(position(log), offset);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Notes that the reader of a partition has reached its end. A read returns to the partition if it has records before a boundary then.
     *
     * @param opened {@link #lastBoundary} when that reader was opened
     */
    void ended(String log, long opened) {
        lock.lock();
        try {
            Position position = position(log);
            unfinished.remove(position);
            position.hasEnded = true;
            position.isStuck =
                    opened == lastBoundary && boundaries.numberAfter(log, position.offset) != TopicBoundaries.FUTURE;
            move(position, position.offset);
        } finally {
            lock.unlock();
        }
    }

    /** Returns the partition with which a read continues, or null if it is complete. */
    @Nullable
    String next() {
        lock.lock();
        try {
            return unfinished.isEmpty() || unfinished.first().isStuck ? null : unfinished.first().log;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Advances a partition to its next record, and returns the offset up to which it may deliver. If other partitions come first, a tail
     * waits for them, and a read gets {@code offset}.
     */
    long limit(String log, long offset, Supplier<TopicBoundaries> fetch) throws InterruptedException {
        while (true) {
            lock.lockInterruptibly();
            try {
                Position position = position(log);
                move(position, offset);
                while (tail && mustYield(position)) {
                    changed.await();
                }
                if (mustYield(position)) {
                    return offset;
                }
                if (position.nextBoundary <= firstOfUnknown) {
                    return boundaries.offsetAfter(log, offset);
                }
                if (changed.await(RECHECK.toNanos(), TimeUnit.NANOSECONDS)) {
                    continue;
                }
            } finally {
                lock.unlock();
            }
            update(0, Long.MAX_VALUE, fetch);
        }
    }

    private boolean mustYield(Position position) {
        return !unfinished.isEmpty() && unfinished.first().nextBoundary < position.nextBoundary;
    }

    private Position position(String log) {
        return Objects.requireNonNull(positions.get(log));
    }
}
