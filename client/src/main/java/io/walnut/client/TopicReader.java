package io.walnut.client;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads all partitions of a topic. The records of each partition keep their order, and those from before a growth of the topic come ahead of
 * those from after it. Obtained from {@link PartitionedLog#read} or {@link PartitionedLog#tail}. For one thread, except that any thread may
 * close it.
 */
public final class TopicReader implements AutoCloseable {
    /** A tail has a thread and a call for each partition. */
    private static final int MAX_TAILED = 1_000;

    private static final Duration CHECK_SIZE_EVERY = Duration.ofSeconds(2);
    private static final int BATCH_RECORDS = 256;
    private static final int BATCH_BYTES = 256 << 10;

    /**
     * A message to the reader from a background thread. The thread of a partition sends records, a failure, or neither when it has
     * ended. The watcher sends the new list of partitions.
     */
    private record Delivery(
            String log,
            List<StoredRecord> records,
            @Nullable RuntimeException failure,
            @Nullable List<String> partitions) {
        Delivery(String log, List<StoredRecord> records, @Nullable RuntimeException failure) {
            this(log, records, failure, null);
        }
    }

    /** The reading of one partition. A read interrupts it at each boundary. Used by one thread at a time. */
    private static final class Progress {
        final ReadOptions options;
        long offset;
        long delivered;
        long gapsEnd;

        /** Asks on behalf of the partition's open reader. */
        @Nullable
        Supplier<TopicBoundaries> boundaries;

        Progress(ReadOptions options) {
            this.options = options;
            this.offset = options.from();
        }

        ReadOptions rest() {
            return options.resumedAt(offset, delivered).onGap(gap -> {
                if (gap.toOffset() > gapsEnd) { // an earlier reader may have looked ahead
                    gapsEnd = gap.toOffset();
                    options.onGap.accept(gap);
                }
            });
        }
    }

    private final Walnut walnut;
    private final PartitionedLog topic;
    private final boolean tail;
    private final Function<String, ReadOptions> options;
    private final ReadOrder order;
    private final SameTopicCheck sameTopic;

    /** The partitions that the caller has named. */
    private final Set<String> chosen;

    private final Map<String, Progress> opened = new HashMap<>();
    private final Map<String, Long> offsets;
    private final Deque<String> unopened;
    private final Map<LogReader, Thread> running = new ConcurrentHashMap<>();
    private final BlockingQueue<Delivery> deliveries = new ArrayBlockingQueue<>(4, true);
    private final Deque<TopicRecord> received = new ArrayDeque<>();
    private int unfinished;
    private volatile int topicSize;
    private volatile @Nullable Thread watcher;
    private @Nullable RuntimeException failure;
    private volatile boolean closed;
    private volatile boolean ended;

    TopicReader(
            Walnut walnut,
            PartitionedLog topic,
            Map<String, Long> from,
            boolean tail,
            Function<String, ReadOptions> options) {
        this.walnut = walnut;
        this.topic = topic;
        this.tail = tail;
        this.options = options;
        this.offsets = new LinkedHashMap<>(from);
        this.unopened = new ArrayDeque<>(tail ? from.keySet() : List.of());
        this.chosen = Set.copyOf(from.keySet());
        this.order = new ReadOrder(topic.name(), tail);
        this.sameTopic = new SameTopicCheck(walnut.cluster, topic.name());
        order.add(from.keySet());
    }

    /** Returns the offset of the next record in each partition, for {@link PartitionedLog#commitCursor} or another reader. */
    public Map<String, Long> offsets() {
        return Collections.unmodifiableMap(new LinkedHashMap<>(offsets));
    }

    /** Returns the next record, or null at the end. A tail waits, and ends when all partitions are sealed or it is closed. */
    public @Nullable TopicRecord next() {
        return poll(Duration.ofDays(36_500));
    }

    /**
     * Returns the next record, or null at the end or after the timeout.
     *
     * @throws WalnutException as {@link LogReader#poll} does for any of the partitions. Later calls throw it again
     */
    public @Nullable TopicRecord poll(Duration timeout) {
        if (received.isEmpty()) {
            receive(Deadline.in(timeout, ClientClock.SYSTEM));
        }
        TopicRecord next = closed ? null : received.poll();
        if (next != null) {
            offsets.put(next.log(), next.record().offset() + 1);
        }
        return next;
    }

    /** Returns whether no further record will come. */
    public boolean isAtEnd() {
        return closed || (received.isEmpty() && unfinished == 0 && (tail ? unopened.isEmpty() : order.next() == null));
    }

    private void receive(Deadline end) {
        while (received.isEmpty() && !closed) {
            if (failure != null) {
                throw failure;
            }
            if (tail && (watcher == null || isAtEnd())) {
                List<String> logs = topic.refresh();
                addNewPartitions(logs);
                startWatcher(logs.size());
            }
            while (!unopened.isEmpty()) {
                start(unopened.remove());
            }
            if (!tail
                    && unfinished
                            == 0) { // one partition after the other, so that only one of them has records in memory
                Optional.ofNullable(order.next()).ifPresent(this::start);
            }
            if (isAtEnd()) {
                ended = true;
                return;
            }
            Delivery delivery = take(end.remainingNanos());
            if (delivery != null && delivery.partitions != null) {
                addNewPartitions(delivery.partitions);
            } else if (delivery != null) {
                failure = delivery.failure;
                unfinished -= delivery.records.isEmpty() && failure == null ? 1 : 0;
                delivery.records.forEach(record -> received.add(new TopicRecord(delivery.log, record)));
            } else if (end.passed()) {
                return;
            }
        }
    }

    private @Nullable Delivery take(long timeoutNanos) {
        try {
            return deliveries.poll(timeoutNanos, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ClientErrors.interrupted("read topic '" + topic.name() + "'", false, null);
        }
    }

    private void startWatcher(int known) {
        if (watcher == null) {

            Thread thread = ClientThreads.light("walnut-partitions-" + topic.name(), () -> watch(known));
            watcher = thread;
            thread.start();
        }
    }

    /**
     * Watches for new partitions. Ignores retryable failures, because the readers of the partitions decide when the cluster has been
     * unreachable for too long.
     */
    private void watch(int known) {
        try {
            for (int size = known; !closed && !ended; ) {
                Deadline next = Deadline.in(CHECK_SIZE_EVERY, ClientClock.SYSTEM);
                List<String> logs = List.of();
                try {
                    logs = topic.routing.refresh(CHECK_SIZE_EVERY, size);
                } catch (WalnutException e) {
                    if (!e.retryable() && !closed) {
                        deliveries.put(new Delivery(topic.name(), List.of(), e));
                        return;
                    }
                }
                if (logs.size() > size) {
                    size = logs.size();
                    deliveries.put(new Delivery(topic.name(), List.of(), null, logs));
                } else {
                    TimeUnit.NANOSECONDS.sleep(next.remainingNanos()); // an older node answers at once
                }
            }
        } catch (InterruptedException | IllegalStateException e) { // the reader or its client has been closed
            Thread.currentThread().interrupt();
        }
    }

    private void addNewPartitions(List<String> logs) {
        if (logs.size() > MAX_TAILED) {
            throw ClientErrors.invalid("topic '" + topic.name() + "' has " + logs.size()
                    + " partitions; expected at most " + MAX_TAILED + " for one tail, so tail single partitions");
        }
        for (String log : logs) {
            if (offsets.putIfAbsent(log, 0L) == null) {
                unopened.add(log);
            }
        }
        order.add(logs);
    }

    private void start(String log) {
        Progress progress = opened.get(log);
        if (progress == null) {
            progress = new Progress(options.apply(log));
            opened.put(log, progress);
            offsets.put(log, progress.offset);
        }
        start(log, progress);
    }

    /** Asks for the size of the topic once. If that grows later, the next read gets the originals of the skipped deletes. */
    private boolean readsWholeTopic(Supplier<TopicBoundaries> fetch) {
        int known = topicSize == 0 && !tail ? fetch.get().size() : topicSize;
        topicSize = known;
        return tail
                || IntStream.range(0, Math.max(1, known))
                        .allMatch(number -> chosen.contains(topic.name() + "/" + number));
    }

    private Supplier<TopicBoundaries> boundariesOf(String log, LogReader reader, ReadOptions given) {
        return () -> TopicBoundaries.fetchFor(walnut.cluster, log, given, reader.lastSender(), reader.lastBoundary());
    }

    private void start(String log, Progress progress) {
        order.advance(log, progress.offset);
        ReadOptions rest = progress.rest()
                .asPartOfTopic(() ->
                        !log.equals(topic.name()) && readsWholeTopic(Objects.requireNonNull(progress.boundaries)));
        LogReader reader = tail ? walnut.tail(log, rest) : walnut.read(log, rest);
        progress.boundaries = boundariesOf(log, reader, progress.options);
        Thread thread = ClientThreads.light("walnut-reader-" + log, () -> forward(log, reader, progress));
        running.put(reader, thread);
        unfinished++;
        thread.start();
    }

    private void forward(String log, LogReader reader, Progress progress) {
        try (reader) {
            RuntimeException failed = null;
            try {
                forwardAll(log, reader, progress);
            } catch (RuntimeException e) {
                failed = e;
            }
            if (!closed) {
                deliveries.put(new Delivery(log, List.of(), failed));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            running.remove(reader);
        }
    }

    /** Returns at the end of the partition, or when a read must continue with another one. */
    private void forwardAll(String log, LogReader reader, Progress progress) throws InterruptedException {
        long known = order.lastBoundary();
        while (!reader.isAtEnd() && !closed) {
            List<StoredRecord> records = new ArrayList<>();
            RuntimeException failed = null;
            try {
                reader.takeArrived(records, BATCH_RECORDS, BATCH_BYTES, Long.MAX_VALUE);
            } catch (RuntimeException e) {
                failed = e;
            }
            if (!tail && reader.logId() != 0) { // a tail has all partitions open, and fails when they are deleted
                sameTopic.check(log, reader);
            }
            if (!deliver(log, records, reader.lastBoundary(), progress)) {
                return;
            }
            if (failed != null) {
                throw failed;
            }
            progress.offset = reader.nextOffset();
            order.advance(log, progress.offset);
        }
        if (progress.delivered == progress.options.maxRecords()) {
            order.advance(log, TopicBoundaries.FUTURE); // the caller does not want the rest
        }
        order.ended(log, known);
    }

    /** Returns false if a read has come to a boundary before the last of the records. */
    private boolean deliver(String log, List<StoredRecord> records, long lastBoundary, Progress progress)
            throws InterruptedException {
        Supplier<TopicBoundaries> fetch = Objects.requireNonNull(progress.boundaries);
        for (List<StoredRecord> rest = records; !rest.isEmpty(); ) {
            order.learn(lastBoundary, fetch);
            progress.offset = rest.get(0).offset();
            List<StoredRecord> part = TopicBoundaries.below(order.limit(log, progress.offset, fetch), rest);
            if (part.isEmpty()) {
                return false;
            }
            deliveries.put(new Delivery(log, part, null));
            progress.delivered += part.size();
            rest = rest.subList(part.size(), rest.size());
        }
        return true;
    }

    /** Ends the calls and threads of this reader. Idempotent. */
    @Override
    public void close() {
        closed = true;
        Optional.ofNullable(watcher).ifPresent(Thread::interrupt);
        running.forEach((reader, thread) -> {
            reader.close();
            thread.interrupt();
        });
        boolean unused = deliveries.offer(new Delivery(topic.name(), List.of(), null)); // wakes a caller that waits
    }
}
