package io.walnut.client;

import io.walnut.protocol.v1.CreatePartitionsRequest;
import io.walnut.protocol.v1.CreatePartitionsResponse;
import io.walnut.protocol.v1.DeletePartitionsRequest;
import io.walnut.protocol.v1.DeletePartitionsResponse;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.WebHookRules;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A topic: the logs {@code NAME/0}, {@code NAME/1} and so on, over which records are spread by key. Kafka's Java producer puts each key into
 * the same partition. If there is no log {@code NAME/0}, the log {@code NAME} is the only partition, so the same code works for both.
 * Obtained from {@link Walnut#partitioned}.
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

    /** The leader looks for the key of a delete in every partition. */
    private static final int LOOKUPS_PER_CALL = 2_000;

    private record Cached(List<String> logs, boolean compacted, Deadline expires) {}

    private final Walnut walnut;
    private final String name;
    private final RetryingCaller caller;
    private final TopicCalls calls;
    private final AtomicInteger turn;
    private volatile @Nullable Cached cached;

    PartitionedLog(Walnut walnut, String name) {
        this.walnut = walnut;
        this.name = LogNames.check(name);
        this.caller = new RetryingCaller(walnut.cluster);
        this.calls = new TopicCalls(walnut.cluster, name, true);
        this.turn = new AtomicInteger(walnut.cluster.clock().random().nextInt());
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
        return known().logs();
    }

    private Cached known() {
        Cached known = cached;
        return known == null || known.expires().passed() ? load() : known;
    }

    /** Like {@link #logs}, but always asks the cluster. */
    List<String> refresh() {
        return load().logs();
    }

    private Cached load() {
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
        Cached loaded =
                new Cached(logs, answer.getCompactedPartitions(), Deadline.in(CACHE_TIME, walnut.cluster.clock()));
        cached = loaded;
        return loaded;
    }

    /** Returns the partition of a key, for reads and for appends with conditions. */
    public Log partition(byte[] key) {
        List<String> logs = logs();
        return walnut.log(logs.get(partitionOf(key, logs.size())));
    }

    /** Appends a record to the partition of its key, like {@link Walnut#append(String, Record...)}. Records without a key take turns. */
    public Appended append(Record record) {
        return append(AppendCondition.NONE, record);
    }

    /**
     * Appends records that belong to one partition, if a condition holds. A repeated idempotency key is also recognised after the topic
     * has grown. A condition on a key applies to the record that {@link #get} returns.
     *
     * @throws WalnutException.InvalidRequest if the keys select several partitions; use {@link #split} for those
     */
    public Appended append(AppendCondition condition, Record... records) {
        List<List<String>> routes = route(condition, List.of(records));
        long own = routes.stream().map(logs -> logs.get(0)).distinct().count();
        if (own != 1) {
            throw ClientErrors.invalid(
                    "the records belong to " + own + " partitions of topic '" + name
                            + "'; expected one. Append them one by one, or pass the result of PartitionedLog.split to appendAll");
        }
        List<LogAppend> appends = group(condition, List.of(records), routes);
        if (appends.size() > 1 && !condition.equals(AppendCondition.NONE)) {
            return walnut.appendAll(appends).get(0);
        }
        appendCopies(appends);
        return walnut.appendToLog(appends.get(0).log(), condition, records);
    }

    /** Appends a record without waiting for the result. A delete in a compacted topic blocks while the leader looks for its key. */
    public CompletableFuture<Appended> appendAsync(Record record) {
        List<LogAppend> appends = split(List.of(record));
        appendCopies(appends);
        return walnut.appendAsync(appends.get(0).log(), record);
    }

    /** The copies of a delete go first, because they would hide a newer value of the key. */
    private void appendCopies(List<LogAppend> appends) {
        if (appends.size() > 1) {
            List<Appended> unused = walnut.appendAll(appends.subList(1, appends.size()));
        }
    }

    /**
     * Groups records by partition, for {@link Walnut#appendAll} or as the results of a {@link Worker}. Records keep their order, and those
     * without a key stay together. In a compacted topic, a delete also goes to each other partition that has a value of its key.
     */
    public List<LogAppend> split(List<Record> records) {
        return split(AppendCondition.NONE, records);
    }

    /**
     * Like {@link #split(List)}, with a condition. Each partition gets the idempotency key and the writer epoch, and the partition of the
     * condition's key gets the condition on that key.
     *
     * @throws WalnutException.InvalidRequest if the condition has an end offset, and the records go to several partitions
     */
    public List<LogAppend> split(AppendCondition condition, List<Record> records) {
        return group(condition, records, route(condition, records));
    }

    /** Returns the logs of each record, its own one first. Asks the leader only where that depends on earlier records. */
    private List<List<String>> route(AppendCondition condition, List<Record> records) {
        Cached known = known();
        if (condition.endOffset() != AppendCondition.ANYWHERE
                && known.logs().size() > 1
                && records.stream().anyMatch(record -> record.key().isEmpty())) {
            throw ClientErrors.invalid(
                    "an expected offset applies to one log, but a record without a key can go to any partition; name a partition such as '"
                            + name + "/0'");
        }
        if (condition.hasKeys() && !records.isEmpty()) {
            return calls.route(condition, records);
        }
        int withoutKey = turn.getAndIncrement();
        List<Record> deletes = known.compacted() && known.logs().size() > 1
                ? records.stream().filter(Record::isDelete).toList()
                : List.of();
        Deque<List<String>> holders = new ArrayDeque<>();
        int perCall = Math.max(1, LOOKUPS_PER_CALL / known.logs().size());
        for (int done = 0; done < deletes.size(); done += perCall) {
            holders.addAll(
                    calls.route(AppendCondition.NONE, deletes.subList(done, Math.min(deletes.size(), done + perCall))));
        }
        List<List<String>> routes = new ArrayList<>();
        for (Record record : records) {
            // The own partition follows the cached count even for a delete, so that it stays in order with the other
            // records of its key.
            Set<String> logs = new LinkedHashSet<>(List.of(logOf(record, known.logs(), withoutKey)));
            logs.addAll(record.isDelete() && !deletes.isEmpty() ? holders.remove() : List.of());
            routes.add(List.copyOf(logs));
        }
        return routes;
    }

    private List<LogAppend> group(AppendCondition condition, List<Record> records, List<List<String>> routes) {
        Map<String, List<Record>> byLog = new LinkedHashMap<>();
        String conditional = routes.isEmpty() ? name : routes.get(0).get(0);
        for (int i = 0; i < records.size(); i++) {
            Record record = records.get(i);
            routes.get(i)
                    .forEach(log -> byLog.computeIfAbsent(log, unused -> new ArrayList<>())
                            .add(record));
            if (record.key()
                    .map(ByteBuffer::wrap)
                    .filter(key -> key.equals(condition.key()))
                    .isPresent()) {
                conditional = routes.get(i).get(0);
            }
        }
        if (condition.endOffset() != AppendCondition.ANYWHERE && byLog.size() > 1) {
            throw ClientErrors.invalid(
                    "an expected offset applies to one log, but the records belong to " + byLog.size()
                            + " partitions; append one key at a time, or name a partition such as '" + name + "/0'");
        }
        var withoutKey = new AppendCondition(
                AppendCondition.ANYWHERE, condition.writerEpoch(), condition.idempotencyKey(), null, -1);
        List<LogAppend> appends = new ArrayList<>();
        for (var log : byLog.entrySet()) {
            appends.add(new LogAppend(
                    log.getKey(), log.getKey().equals(conditional) ? condition : withoutKey, log.getValue()));
        }
        return appends;
    }

    private static String logOf(Record record, List<String> logs, int withoutKey) {
        return logs.get(
                record.key().map(key -> partitionOf(key, logs.size())).orElse(Math.floorMod(withoutKey, logs.size())));
    }

    /**
     * Returns the newest record of a key in a compacted topic, whichever partition has it.
     *
     * @param options as for {@link Walnut#get(String, byte[], ReadOptions)}
     * @throws WalnutException.Refused if the topic has more than 1,000 partitions, and the key is not in {@link #partition}
     */
    public Optional<TopicRecord> get(byte[] key, ReadOptions options) {
        return new AdminCalls(walnut.cluster).get(name, true, key, options);
    }

    /** Like {@link #get(byte[], ReadOptions)}, and sees everything that was acknowledged before the call. */
    public Optional<TopicRecord> get(byte[] key) {
        return get(key, ReadOptions.from(0));
    }

    /** Returns an offset for each partition, by the names of their logs. */
    public Map<String, Long> offsets(OffsetSelector at) {
        return calls.offsets(at);
    }

    /**
     * Reads the given partitions, one after the other, each up to its current end.
     *
     * @param from from {@link #offsets} or {@link #cursor}
     * @param options adds to the options of each partition, as in {@code each -> each.keyPrefix(prefix)}
     */
    public TopicReader read(Map<String, Long> from, UnaryOperator<ReadOptions> options) {
        return new TopicReader(
                this, from, false, (log, offset) -> walnut.read(log, options.apply(ReadOptions.from(offset))));
    }

    /** Reads the given partitions with the default options. */
    public TopicReader read(Map<String, Long> from) {
        return read(from, UnaryOperator.identity());
    }

    /**
     * Reads up to 1,000 partitions at the same time, and waits for new records. A partition without an offset, such as one that is added
     * later, is read from offset 0.
     */
    public TopicReader tail(Map<String, Long> from, UnaryOperator<ReadOptions> options) {
        return new TopicReader(
                this, from, true, (log, offset) -> walnut.tail(log, options.apply(ReadOptions.from(offset))));
    }

    /** Tails all partitions with the default options. */
    public TopicReader tail(Map<String, Long> from) {
        return tail(from, UnaryOperator.identity());
    }

    /** Returns the offset of a cursor in each partition, or the start of a partition that does not have the cursor. */
    public Map<String, Long> cursor(String cursor) {
        Map<String, Long> offsets = new LinkedHashMap<>();
        for (String log : refresh()) {
            LogDetails details = walnut.details(log);
            offsets.put(
                    log,
                    details.cursors()
                            .getOrDefault(
                                    LogNames.checkCursor(cursor), details.log().startOffset()));
        }
        return Collections.unmodifiableMap(offsets);
    }

    /** Sets a cursor in up to 4,096 partitions at once. */
    public void commitCursor(String cursor, Map<String, Long> offsets) {
        List<Appended> unused = walnut.appendAll(
                List.of(),
                offsets.entrySet().stream()
                        .map(each -> CursorMove.of(each.getKey(), cursor, -1, each.getValue()))
                        .toArray(CursorMove[]::new));
    }

    /** Returns the totals, the settings and the consumers of the topic. */
    public TopicDetails describe() {
        return calls.describe();
    }

    /** Changes the settings of all partitions at once, like {@link Walnut#alter}. */
    public void alter(LogSettings settings) {
        calls.alter(settings, WebHookRules.getDefaultInstance());
        cached = null;
    }

    /**
     * Adds partitions until the topic has this many. Most keys then have another partition, so a consumer can get a key's new records
     * before its older ones.
     *
     * @throws WalnutException.InvalidRequest if the topic has more partitions already
     * @throws WalnutException.Refused if the name is that of a single log
     */
    public void grow(int partitions) {
        checkCount(partitions);
        calls.grow(partitions);
        cached = null;
    }

    /**
     * Removes the records before a time or an offset from each partition.
     *
     * @throws IllegalArgumentException if the selector is relative to the end
     */
    public void trim(OffsetSelector before) {
        calls.trim(before);
    }
}
