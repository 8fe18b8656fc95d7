package io.walnut.client;

import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.CreatePartitionsRequest;
import io.walnut.protocol.v1.CreatePartitionsResponse;
import io.walnut.protocol.v1.DeletePartitionsRequest;
import io.walnut.protocol.v1.DeletePartitionsResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.WebHookRules;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;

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
    private final Walnut walnut;
    private final String name;
    private final RetryingCaller caller;
    private final TopicCalls calls;
    final TopicRouting routing;

    PartitionedLog(Walnut walnut, String name) {
        this.walnut = walnut;
        this.name = LogNames.check(name);
        this.caller = new RetryingCaller(walnut.cluster);
        this.calls = new TopicCalls(walnut.cluster, name, true);
        this.routing = new TopicRouting(walnut.cluster, name, calls);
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
        routing.forget();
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
        routing.forget();
    }

    /** Returns the names of the partitions, in the order of their numbers. */
    public List<String> logs() {
        return routing.logs();
    }

    /** Like {@link #logs}, but always asks the cluster. */
    List<String> refresh() {
        return routing.refresh(Duration.ZERO, 0);
    }

    /** Returns the partition of a key, for reads and for appends with conditions. */
    public Log partition(byte[] key) {
        List<String> logs = logs();
        String log = logs.get(partitionOf(key, logs.size()));
        if (!log.equals(name)) { // an append there must not overtake those that went by another number
            CompletableFuture<?> unused = walnut.pipelines.switches.before(log, logs.size());
        }
        return walnut.log(log);
    }

    /** Appends a record to the partition of its key, like {@link Walnut#append(String, Record...)}. Records without a key take turns. */
    public Appended append(Record record) {
        return append(AppendCondition.NONE, record);
    }

    /**
     * Appends records that belong to one partition, if a condition holds. An idempotency key, a condition on a key and a writer epoch apply
     * to the whole topic.
     *
     * @throws WalnutException.InvalidRequest if the keys select several partitions; use {@link #appendAll} for those
     */
    public Appended append(AppendCondition condition, Record... records) {
        return TopicAppends.rerouting(() -> {
            List<TopicRouting.Part> parts = routing.split(condition, List.of(records), true);
            long own = parts.stream().filter(TopicRouting.Part::hasOwnRecords).count();
            if (own != 1) {
                throw ClientErrors.invalid("the records belong to " + own + " partitions of topic '" + name
                        + "'; expected one. Append them one by one, or with appendAll");
            }
            TopicRouting.Part first = parts.get(0);
            if (parts.size() > 1 || condition.hasKeys()) {
                return send(parts).get(0);
            }
            return walnut.appendToLog(first.append().log(), condition, first.route(), records);
        });
    }

    /** Appends records to their partitions, all or none, like {@link #append(AppendCondition, Record...)}. Returns the offsets by partition. */
    public Map<String, Appended> appendAll(AppendCondition condition, List<Record> records) {
        return TopicAppends.rerouting(() -> {
            List<TopicRouting.Part> parts = routing.split(condition, records, true);
            List<Appended> answers = send(parts);
            Map<String, Appended> byLog = new LinkedHashMap<>();
            for (int i = 0; i < parts.size(); i++) {
                TopicRouting.Part part = parts.get(i);
                if (part.hasOwnRecords()) {
                    byLog.put(
                            part.append().log(), answers.get(i).withoutLast(part.scope() == null ? 0 : part.copies()));
                }
            }
            return Collections.unmodifiableMap(byLog);
        });
    }

    private List<Appended> send(List<TopicRouting.Part> parts) {
        walnut.versions.checkDueTimes(
                parts.stream().map(TopicRouting.Part::append).toList());
        // An atomic append bypasses the pipelines, and could overtake the asynchronous appends in flight.
        routing.awaitInFlight();
        var request = AppendAllRequest.newBuilder();
        parts.forEach(part -> request.addAppends(part.request()));
        return walnut.atomicAppends.append(request.build());
    }

    /**
     * Appends a record without waiting for the result. Records with the same key are stored in the order of the calls. For a delete in a
     * compacted topic, the call blocks while the leader looks up the key. If another partition has a value for that key, it also blocks
     * until the delete is stored.
     */
    public CompletableFuture<Appended> appendAsync(Record record) {
        List<TopicRouting.Part> parts = routing.split(AppendCondition.NONE, List.of(record), true);
        if (parts.size() > 1) {
            try {
                return CompletableFuture.completedFuture(send(parts).get(0));
            } catch (WalnutException e) {
                return CompletableFuture.failedFuture(e);
            }
        }
        walnut.versions.checkDueTime(record);
        String log = parts.get(0).append().log();
        PendingBatch batch = walnut.pipelines.append(
                log,
                BatchEncoder.encode(record),
                AppendCondition.NONE,
                parts.get(0).route());
        routing.noteInFlight(batch);
        return batch.future;
    }

    /**
     * Groups records by partition. Records keep their order, and those
     * without a key stay together. In a compacted topic, a delete also goes to each other partition that has a value of its key. Pass
     * the result to {@link Walnut#appendAll}, or return it from a handler, so that the keys keep their order if the topic has grown meanwhile.
     */
    public List<LogAppend> split(List<Record> records) {
        return split(AppendCondition.NONE, records);
    }

    /**
     * Like {@link #split(List)}, with a condition. Each partition gets the idempotency key and the writer epoch, and the partition of the
     * condition's key gets the condition on that key. They then apply to each partition alone. To make them apply to the whole topic,
     * use {@link #appendAll}, or give its name to {@link Walnut#appendAll}.
     *
     * @throws WalnutException.InvalidRequest if the condition has an end offset, and the records go to several partitions
     */
    public List<LogAppend> split(AppendCondition condition, List<Record> records) {
        return routing.split(condition, records, false).stream()
                .map(TopicRouting.Part::append)
                .toList();
    }

    /**
     * Returns the newest record of a key in a topic that is compacted or indexes its keys, whichever partition has it.
     *
     * @param options as for {@link Walnut#get(String, byte[], ReadOptions)}
     */
    public Optional<TopicRecord> get(byte[] key, ReadOptions options) {
        return getVersioned(key, options).newest();
    }

    /** Like {@link #get(byte[], ReadOptions)}, and also returns the key's version for {@link AppendCondition#keyUnchanged(String...)}. */
    public VersionedValue getVersioned(byte[] key, ReadOptions options) {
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
     * Reads the given partitions, one after the other, each up to its current end. If the topic has grown, it first reads them all up to
     * the growth.
     *
     * @param from from {@link #offsets} or {@link #cursor}
     * @param options adds to the options of each partition, as in {@code each -> each.keyPrefix(prefix)}
     */
    public TopicReader read(Map<String, Long> from, UnaryOperator<ReadOptions> options) {
        return new TopicReader(walnut, this, from, false, startingAt(from, options));
    }

    /**
     * Like {@link #read(Map, UnaryOperator)}, with a start and options of its own for each partition.
     *
     * @param options called with the name of a partition when the reader first gets to it. Until then, the reader's offset there is 0
     */
    public TopicReader readEach(List<String> partitions, Function<String, ReadOptions> options) {
        Map<String, Long> from = new LinkedHashMap<>();
        partitions.forEach(log -> from.put(log, 0L));
        return new TopicReader(walnut, this, from, false, options);
    }

    private static Function<String, ReadOptions> startingAt(
            Map<String, Long> from, UnaryOperator<ReadOptions> options) {
        Map<String, Long> offsets = Map.copyOf(from);
        return log -> options.apply(ReadOptions.from(offsets.getOrDefault(log, 0L)));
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
        return new TopicReader(walnut, this, from, true, startingAt(from, options));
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

    /**
     * Sets a cursor in up to 4,096 partitions atomically. If the offsets cover all partitions, a partition that is added later gets the
     * cursor at offset 0.
     */
    public void commitCursor(String cursor, Map<String, Long> offsets) {
        CursorMove[] moves = offsets.entrySet().stream()
                .sorted(Map.Entry.comparingByKey(
                        Comparator.comparingInt(String::length).thenComparing(Comparator.naturalOrder())))
                .map(each -> CursorMove.of(each.getKey(), cursor, -1, each.getValue()))
                .toArray(CursorMove[]::new);
        List<Appended> unused = walnut.atomicAppends.append(AtomicAppends.request(List.of(), moves).toBuilder()
                .setTopic(name)
                .build());
    }

    /** Removes a cursor from all partitions. Has no effect if there is none. */
    public void removeCursor(String cursor) {
        calls.removeCursor(cursor);
    }

    /** Makes all partitions, including later ones, refuse appends with a lower writer epoch or none. See {@link Walnut#fence}. */
    public void fence(long writerEpoch) {
        calls.fence(writerEpoch);
    }

    /**
     * Declares whether the logs {@code NAME/0}, {@code NAME/1} and so on form a topic. Logs that were created individually do not: their
     * numbers can have gaps, they can be deleted individually, and a new one does not inherit the settings and the writer epoch of the
     * others.
     */
    public void declare(boolean isTopic) {
        calls.declare(isTopic);
    }

    /** Returns the totals, the settings and the consumers of the topic. */
    public TopicDetails describe() {
        return calls.describe();
    }

    /** Changes the settings of all partitions at once, like {@link Walnut#alter}. */
    public void alter(LogSettings settings) {
        calls.alter(settings, WebHookRules.getDefaultInstance());
        routing.forget();
    }

    /**
     * Adds partitions until the topic has this many. Most keys then have another partition. Workers and readers of the topic still
     * get the records from before the growth first, but Kafka's consumers do not.
     *
     * @throws WalnutException.InvalidRequest if the topic has more partitions already
     * @throws WalnutException.Refused if the name is that of a single log
     */
    public void grow(int partitions) {
        checkCount(partitions);
        calls.grow(partitions);
        routing.forget();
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
