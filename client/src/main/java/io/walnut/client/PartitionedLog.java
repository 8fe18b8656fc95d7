package io.walnut.client;

import io.walnut.protocol.v1.CreatePartitionsRequest;
import io.walnut.protocol.v1.CreatePartitionsResponse;
import io.walnut.protocol.v1.DeletePartitionsRequest;
import io.walnut.protocol.v1.DeletePartitionsResponse;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadConsistency;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The logs {@code NAME/0}, {@code NAME/1} and so on, over which records are spread by key. Kafka's clients see them as the topic
 * {@code NAME}, and Kafka's Java producer puts each key into the same partition. If there is no log {@code NAME/0}, the log {@code NAME}
 * is the only partition. Obtained from {@link Walnut#partitioned}.
 *
 * <pre>{@code
 * PartitionedLog orders = walnut.partitioned("orders");
 * orders.createIfAbsent(8, LogSettings.KEEP_ALL);
 * orders.append(Record.of(customer, order));
 * }</pre>
 *
 * <p>An instance caches the number of partitions for 30 seconds. A method that finds no cached number blocks while it asks the cluster,
 * and throws {@link WalnutException.LogNotFound} if there is no partition. Thread-safe, and holds no resources.
 */
public final class PartitionedLog {
    private static final Duration CACHE_TIME = Duration.ofSeconds(30);

    private record Cached(List<String> logs, Deadline expires) {}

    private final Walnut walnut;
    private final String name;
    private final RetryingCaller caller;
    private final AtomicInteger turn =
            new AtomicInteger(ThreadLocalRandom.current().nextInt());
    private volatile @Nullable Cached cached;

    PartitionedLog(Walnut walnut, String name) {
        this.walnut = walnut;
        this.name = LogNames.check(name);
        this.caller = new RetryingCaller(walnut.cluster);
    }

    /** Returns the number of a key's partition, from 0 to {@code partitions - 1}. */
    public static int partitionOf(byte[] key, int partitions) {
        checkCount(partitions);
        return (Murmur2.hash(key) & Integer.MAX_VALUE) % partitions;
    }

    private static void checkCount(int partitions) {
        if (partitions < 1) {
            throw new IllegalArgumentException("the number of partitions is " + partitions + "; expected 1 or more");
        }
    }

    /** Returns the name, without the number of a partition. */
    public String name() {
        return name;
    }

    /**
     * Creates all partitions in one atomic step.
     *
     * @param partitions 1 to 100,000
     * @param settings of each partition
     * @throws WalnutException.LogExists if a partition or the log {@code NAME} exists
     */
    public void create(int partitions, LogSettings settings) {
        checkCount(partitions);
        CreatePartitionsResponse unused = caller.call(
                LogServiceGrpc.getCreatePartitionsMethod(),
                CreatePartitionsRequest.newBuilder()
                        .setName(name)
                        .setPartitions(partitions)
                        .setRequestId(AdminCalls.newRequestId())
                        .setSettings(settings.protocol())
                        .build());
        cached = null;
    }

    /**
     * Creates the partitions unless there are some, which then keep their number and their settings.
     *
     * @throws WalnutException.LogExists if {@code NAME/0} does not exist, but another partition or the log {@code NAME} does
     */
    public void createIfAbsent(int partitions, LogSettings settings) {
        try {
            create(partitions, settings);
        } catch (WalnutException.LogExists exists) {
            try {
                if (refresh().contains(name)) {
                    throw exists;
                }
            } catch (WalnutException.LogNotFound e) {
                exists.addSuppressed(e);
                throw exists;
            }
        }
    }

    /** Deletes the numbered logs and their records in one atomic step. Never deletes the log {@code NAME}. */
    public void delete() {
        DeletePartitionsRequest request = DeletePartitionsRequest.newBuilder()
                .setName(name)
                .setFirstLogId(walnut.describe(name + "/0").id())
                .build();
        DeletePartitionsResponse unused = caller.call(
                LogServiceGrpc.getDeletePartitionsMethod(),
                request,
                walnut.cluster.newDeadline(),
                failure -> failure instanceof WalnutException.LogNotFound
                        ? DeletePartitionsResponse.getDefaultInstance()
                        : null);
        cached = null;
    }

    /** Returns the names of the partitions, in the order of their numbers. */
    public List<String> logs() {
        Cached known = cached;
        return known == null || known.expires().passed() ? refresh() : known.logs();
    }

    /** Like {@link #logs}, but always asks the cluster. */
    List<String> refresh() {
        DescribeLogResponse answer = caller.call(
                LogServiceGrpc.getDescribeLogMethod(),
                DescribeLogRequest.newBuilder()
                        .setName(name)
                        .setCountPartitions(true)
                        .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE)
                        .build());
        List<String> logs = answer.getPartitions() == 0
                ? List.of(name)
                : IntStream.range(0, answer.getPartitions())
                        .mapToObj(number -> name + "/" + number)
                        .toList();
        cached = new Cached(logs, Deadline.in(CACHE_TIME, walnut.cluster.clock()));
        return logs;
    }

    /** Returns the partition of a key, for reads and for appends with conditions. */
    public Log partition(byte[] key) {
        List<String> logs = logs();
        return walnut.log(logs.get(partitionOf(key, logs.size())));
    }

    /** Appends a record to the partition of its key. Records without a key go to each partition in turn. */
    public Appended append(Record record) {
        return walnut.append(logOf(record, logs(), turn.getAndIncrement()), record);
    }

    /** Appends a record like {@link #append}, without waiting for the disk. Each partition keeps the order of the calls. */
    public CompletableFuture<Appended> appendAsync(Record record) {
        return walnut.appendAsync(logOf(record, logs(), turn.getAndIncrement()), record);
    }

    /**
     * Groups records by partition, for {@link Walnut#appendAll} or as the results of a {@link Worker}. Each partition keeps their order.
     * All records without a key go to one partition, which changes with each call.
     */
    public List<LogAppend> split(List<Record> records) {
        List<String> logs = logs();
        int withoutKey = turn.getAndIncrement();
        Map<String, List<Record>> byLog = new LinkedHashMap<>();
        for (Record record : records) {
            byLog.computeIfAbsent(logOf(record, logs, withoutKey), log -> new ArrayList<>())
                    .add(record);
        }
        return byLog.entrySet().stream()
                .map(log -> new LogAppend(log.getKey(), AppendCondition.NONE, log.getValue()))
                .toList();
    }

    private static String logOf(Record record, List<String> logs, int withoutKey) {
        return logs.get(
                record.key().map(key -> partitionOf(key, logs.size())).orElse(Math.floorMod(withoutKey, logs.size())));
    }
}
