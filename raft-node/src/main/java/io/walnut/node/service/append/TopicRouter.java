package io.walnut.node.service.append;

import com.google.common.collect.Maps;
import com.google.common.primitives.Ints;
import io.walnut.node.keys.KeyPartitions;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.key.KeyLookups;
import io.walnut.node.service.key.TopicKeys;
import io.walnut.node.service.key.UnstableValues;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;

/** Finds the partitions for the records and keys of a topic. The methods also take the name of a single log. See ADR 48. Thread-safe. */
public final class TopicRouter {
    /** As many empty records as the default {@code limits.entry-size} has room for. */
    private static final int MAX_ROUTED = 2 << 20;

    /** The heap needed for one record's partition number, in a {@link TopicRoute} and in the response to a client. */
    private static final int ROUTED_BYTES = 12;

    /** Many deletes of one key that has values in many partitions could otherwise multiply a batch. */
    private static final int MAX_COPIED_BYTES = 4 << 20;

    /** The heap that a copy takes. */
    private static final int COPY_BYTES = 32;

    /** A route changes when a concurrent attempt is applied first, and again when its key expires. */
    private static final int MAX_ROUTINGS = 3;

    private final LogReplica replica;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final AppendOperations appends;
    private final TopicKeys keys;
    private final AtomicInteger turn = new AtomicInteger();

    /** The batch that one log has appended. */
    public record Appended(String log, AppendReceipt receipt) {}

    /**
     * The parameters that determine the partition of each record. The state stores them with an idempotency key.
     *
     * @param size the partition count used to compute each key's home partition; 0 if all records go to {@code partition}
     * @param partition the partition for the key of the condition, or -1 to use that key's home partition
     */
    private record Placement(int size, int partition) {
        static Placement decode(long encoded) {
            return new Placement((int) encoded, (int) (encoded >> Integer.SIZE));
        }

        long encode() {
            return (long) partition << Integer.SIZE | size;
        }
    }

    public TopicRouter(LogReplica replica, LogLookup lookup, BoundedWait wait, AppendOperations appends) {
        this.replica = replica;
        this.lookup = lookup;
        this.wait = wait;
        this.appends = appends;
        this.keys = appends.keys.topics;
    }

    /** Appends the records of a batch without a producer to their partitions, all or nothing. Blocks until the outcome is known. */
    public List<Appended> append(CallContext call, NewBatch batch) throws ServiceException {
        return rerouting(() -> appendParts(call, partition(call, batch)));
    }

    /** Repeats a change that routes its records with {@link #partition}, if it was refused only because they must be routed again. */
    public static <T> T rerouting(CallRunner.Work<T> change) throws ServiceException {
        for (int attempt = 1; ; attempt++) {
            try {
                return change.run();
            } catch (ServiceException.Rejected e) {
                if (e.reason != Reason.ROUTE_CHANGED) {
                    throw e;
                }
                if (attempt == MAX_ROUTINGS) {
                    throw ServiceException.unavailable(e.getMessage() + "; try again");
                }
            }
        }
    }

    private List<Appended> appendParts(CallContext call, List<NewBatch> parts) throws ServiceException {
        if (parts.size() == 1) {
            try {
                // The wait is bounded by append.timeout.
                return List.of(new Appended(
                        parts.getFirst().log(),
                        appends.append(call, parts.getFirst()).join()));
            } catch (CompletionException e) {
                throw ServiceException.from(e);
            }
        }
        List<AppendReceipt> receipts = appends.appendAll(call, parts, List.of());
        List<Appended> appended = new ArrayList<>();
        for (NewBatch part : parts) {
            appended.add(new Appended(part.log(), receipts.get(appended.size())));
        }
        return Collections.unmodifiableList(appended);
    }

    /** Returns the batches that {@link #append} would append. */
    public List<NewBatch> partition(CallContext call, NewBatch batch) throws ServiceException {
        try {
            LogSeries series = open(call, TopicName.of(batch.log()));
            if (series.count() == 0) {
                return List.of(batch);
            }
            RecordItems items = RecordItems.of(batch.records());
            return route(call, series, batch, items, true).split(batch, items);
        } catch (ServiceException e) {
            if (e.code() != ServiceException.Code.NOT_LEADER) { // the request goes on to the leader
                appends.countError();
            }
            throw e;
        }
    }

    /**
     * Returns where {@link #append} would put the records of a batch, for a client that appends them with its own producers.
     *
     * @param scoped whether the client passes the scope of the route on, which those of release 0.4.0 do not
     */
    public TopicRoute route(CallContext call, TopicName name, NewBatch batch, boolean scoped) throws ServiceException {
        LogSeries series = open(call, name);
        RecordItems items = RecordItems.of(batch.records());
        if (items.count() > MAX_ROUTED) {
            throw ServiceException.tooLarge("the batch has " + items.count() + " records; the limit for routing is "
                    + MAX_ROUTED + ": send fewer at once");
        }
        call.reserve((long) ROUTED_BYTES * items.count());
        TopicRoute route = route(call, series, batch, items, scoped);
        int _ = route.conditionalPartition(batch, items);
        var used = new BitSet();
        route.partitions().forEach(used::set);
        route.copies().forEach(copy -> used.set(copy.partition()));
        for (int partition : used.stream().toArray()) {
            call.authorize(ServiceOperation.APPEND, series.logName(partition));
        }
        return route;
    }

    private LogSeries open(CallContext call, TopicName name) throws ServiceException {
        call.authorize(ServiceOperation.APPEND, name.authorizedAs(call, ServiceOperation.APPEND));
        return lookup.resolveAtLeader(call, name);
    }

    private TopicRoute route(CallContext call, LogSeries series, NewBatch batch, RecordItems items, boolean asked)
            throws ServiceException {
        if (series.count() == 0) {
            return new TopicRoute(series, Collections.nCopies(items.count(), 0), List.of(), null);
        }
        boolean stored = replica.topics().areStored();
        NewBatch.TopicPart scope = asked && stored ? new NewBatch.TopicPart(0, null) : null;
        boolean deletes =
                items.hasDeletes() && replica.logs().policy(series.firstLogId()).compactByKey();
        if (!batch.hasKeys() && !deletes) {
            return new TopicRoute(
                    series, partitions(batch, items, new Placement(series.count(), -1)), List.of(), scope);
        }
        KnownTopic topic = keys.topic(series);
        var current = new LogSeries(topic.name(), topic.id(), topic.partitions());
        long deadlineNanos = wait.lookupDeadlineNanos(call);
        if (batch.keys().conditionKey() != null && topic.partitions() > 1) {
            LogCatalog.authorize(call, ServiceOperation.READ, current, 0);
        }
        boolean hasId = batch.keys().idempotencyKey() != null;
        long hash = hasId ? KeyLookups.contentHash(batch.keys(), batch.records(), items.count()) : 0;
        if (hasId && stored) { // before the lookup of a condition, which can be refused
            FirstAppend first = appends.keys.first(call, topic, batch).orElse(null);
            if (first != null && first.contentHash() != hash) {
                throw ServiceException.rejected(new Result.Rejection(
                        Reason.IDEMPOTENCY_CONFLICT,
                        "in topic '" + topic.name() + "', this idempotency key was used for other records",
                        0,
                        0,
                        0));
            }
            if (first != null) {
                var routed = new NewBatch.RoutedKey(hash, first.firstOffset(), true);
                return new TopicRoute(
                        current,
                        partitions(batch, items, Placement.decode(first.firstOffset())),
                        List.of(),
                        scope == null ? null : new NewBatch.TopicPart(0, routed));
            }
        }
        var placement = new Placement(
                topic.partitions(), partitionOfCondition(call, topic, batch, scope != null, deadlineNanos));
        if (hasId) {
            Optional<TopicRoute> earlier =
                    repeatByPartitions(call, topic, batch, items, placement.partition, deletes, deadlineNanos);
            if (earlier.isPresent()) {
                return earlier.get();
            }
            Set<Integer> used = new HashSet<>(partitions(batch, items, placement));
            placement = used.size() == 1 ? new Placement(0, used.iterator().next()) : placement;
            scope = scope == null
                    ? null
                    : new NewBatch.TopicPart(0, new NewBatch.RoutedKey(hash, placement.encode(), false));
        }
        var route = new TopicRoute(current, partitions(batch, items, placement), List.of(), scope);
        boolean repeatable = scope == null && hasId;
        return deletes ? withCopies(topic, route, items, _ -> true, repeatable, deadlineNanos) : route;
    }

    /**
     * Returns the partition for the key of the batch's condition, or -1 for its home partition. A conditional change keeps the key in its
     * current partition, so that successive changes have distinct offsets.
     */
    private int partitionOfCondition(
            CallContext call, KnownTopic topic, NewBatch batch, boolean scoped, long deadlineNanos)
            throws ServiceException {
        ByteBuffer key = batch.keys().conditionKey();
        if (key == null || topic.partitions() == 1) {
            return -1;
        }
        List<TopicKeys.Write> writes;
        try {
            writes = keys.writes(topic, key, deadlineNanos);
        } catch (ServiceException e) {
            throw lookup.confirmed(call, e);
        }
        if (writes.isEmpty()) {
            return -1;
        }
        TopicKeys.Write newest = writes.getFirst();
        if (!scoped
                && newest.offset() == batch.keys().keyOffset()
                && replica.keys().isSuperseded(newest.log().id(), newest.offset())) {
            // The client would send its condition to that partition alone, where it still holds.
            ServiceException absent = ServiceException.rejected(new Result.Rejection(
                    Reason.KEY_MISMATCH,
                    "in topic '" + topic.name() + "', the key is absent; the append expected it to be at offset "
                            + newest.offset(),
                    newest.log().startOffset(),
                    newest.log().endOffset(),
                    KeyChecks.ABSENT));
            throw lookup.confirmed(call, absent.dueToState());
        }
        if (!scoped
                && batch.keys().keyLog() == null
                && newest.live()
                && newest.offset() == batch.keys().keyOffset()
                && keys.isAmbiguous(topic, writes, key)) {
            throw TopicKeys.ambiguous(newest.log().name(), newest.offset());
        }
        return newest.partition();
    }

    /** Records without a key stay together. They follow the idempotency key, so that a repeat goes to the same partition. */
    private List<Integer> partitions(NewBatch batch, RecordItems items, Placement placement) throws ServiceException {
        if (placement.size == 0 || (placement.size == 1 && placement.partition < 0)) {
            return Collections.nCopies(items.count(), Math.max(0, placement.partition));
        }
        String id = batch.keys().idempotencyKey();
        int withoutKey = id == null
                ? Math.floorMod(turn.getAndIncrement(), placement.size)
                : KeyPartitions.home(StandardCharsets.UTF_8.encode(id), placement.size);
        int[] partitions = new int[items.count()];
        items.each((record, _) -> {
            ByteBuffer key = record.key();
            partitions[record.ordinal()] = key == null
                    ? withoutKey
                    : placement.partition >= 0 && key.equals(batch.keys().conditionKey())
                            ? placement.partition
                            : KeyPartitions.home(key, placement.size);
        });
        return Ints.asList(partitions);
    }

    /**
     * Looks for a first attempt whose idempotency key is stored only in the partitions, and not for the topic. Such an attempt was made
     * under an older version of the state, or by a client that splits its records itself.
     */
    private Optional<TopicRoute> repeatByPartitions(
            CallContext call,
            KnownTopic topic,
            NewBatch batch,
            RecordItems items,
            int conditional,
            boolean deletes,
            long deadlineNanos)
            throws ServiceException {
        var series = new LogSeries(topic.name(), topic.id(), topic.partitions());
        NewBatch plain = batch.withKeys(batch.keys().withoutCondition())
                .withConditions(OptionalLong.empty(), batch.writerEpoch());
        for (int size : topic.state().sizes()) {
            var route =
                    new TopicRoute(series, partitions(batch, items, new Placement(size, conditional)), List.of(), null);
            if (isRepeat(call, route.split(plain, items))) {
                return Optional.of(route);
            }
            if (deletes) {
                route = withCopies(
                        topic, route, items, new HashSet<>(route.partitions())::contains, true, deadlineNanos);
                if (!route.copies().isEmpty() && isRepeat(call, route.split(plain, items))) {
                    return Optional.of(route);
                }
            }
        }
        return Optional.empty();
    }

    private boolean isRepeat(CallContext call, List<NewBatch> parts) throws ServiceException {
        for (NewBatch part : parts) {
            if (!appends.keys.isRepeat(call, lookup.atLeader(call, part.log(), Command.ANY_LOG), part)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Copies each delete to the compacted partitions that have a value of its key, so that their readers see it and the value is removed.
     *
     * @param repeatable whether a partition that gets records of the batch also gets the copy if its value is already deleted. A repeat
     *     then sends that partition the same records as the first attempt
     */
    private TopicRoute withCopies(
            KnownTopic topic,
            TopicRoute route,
            RecordItems items,
            IntPredicate searched,
            boolean repeatable,
            long deadlineNanos)
            throws ServiceException {
        Set<Integer> always = repeatable ? new HashSet<>(route.partitions()) : Set.of();
        List<TopicRoute.Copy> copies = new ArrayList<>();
        long[] bytes = {0};
        Map<Integer, Set<ByteBuffer>> unstable = unstableValues(topic, route, items, deadlineNanos);
        items.each((record, _) -> {
            ByteBuffer key = record.key();
            if (!record.deletes() || key == null) {
                return;
            }
            for (int partition = 0; partition < topic.partitions(); partition++) {
                if (partition != route.partitions().get(record.ordinal())
                        && searched.test(partition)
                        && replica.logs()
                                .policy(keys.partition(topic, partition).id())
                                .compactByKey()
                        && needsCopy(topic, partition, key, always.contains(partition), unstable, deadlineNanos)) {
                    copies.add(new TopicRoute.Copy(record.ordinal(), partition));
                    bytes[0] += Math.max(COPY_BYTES, record.size());
                }
            }
            if (bytes[0] > MAX_COPIED_BYTES) {
                throw ServiceException.tooLarge(
                        "the deletes of this batch must be copied to other partitions, which takes more than "
                                + MAX_COPIED_BYTES + " bytes; send fewer at once");
            }
        });
        return route.withCopies(copies);
    }

    private boolean needsCopy(
            KnownTopic topic,
            int partition,
            ByteBuffer key,
            boolean evenIfDeleted,
            Map<Integer, Set<ByteBuffer>> unstable,
            long deadlineNanos)
            throws ServiceException {
        if (keys.write(topic, partition, key, deadlineNanos)
                .filter(write -> evenIfDeleted || write.live())
                .isPresent()) {
            return true;
        }
        boolean hidden = unstable.getOrDefault(partition, Set.of()).contains(key);
        // After a growth, the append decides whether consumers skip the copy.
        if (hidden && replica.logs().boundaries(topic.id()).last() == 0) {
            throw UnstableValues.undecided(topic.partition(partition));
        }
        return hidden;
    }

    /** Returns the deleted keys that have a value behind an open transaction, by partition. Leaves out the partition of each delete. */
    private Map<Integer, Set<ByteBuffer>> unstableValues(
            KnownTopic topic, TopicRoute route, RecordItems items, long deadlineNanos) throws ServiceException {
        Map<ByteBuffer, Integer> deleted = new HashMap<>();
        items.each((record, _) -> {
            ByteBuffer key = record.key();
            if (record.deletes() && key != null) {
                deleted.put(key, route.partitions().get(record.ordinal()));
            }
        });
        Map<Integer, Set<ByteBuffer>> found = new HashMap<>();
        for (int partition = 0; topic.partitions() > 1 && partition < topic.partitions(); partition++) {
            LogInfo log = keys.partition(topic, partition);
            if (replica.stableOffset(log) < log.endOffset()) {
                int number = partition;
                Set<ByteBuffer> others = Set.copyOf(
                        Maps.filterValues(deleted, own -> own != number).keySet());
                found.put(partition, UnstableValues.keysWithValue(replica, log, 0, others, deadlineNanos));
            }
        }
        return found;
    }
}
