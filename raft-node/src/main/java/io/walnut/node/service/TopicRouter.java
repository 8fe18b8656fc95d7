package io.walnut.node.service;

import static java.util.Objects.requireNonNull;

import com.google.common.primitives.Ints;
import io.walnut.client.PartitionedLog;
import io.walnut.node.batch.RecordPage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * Finds the partitions for the records and keys of a topic. The methods also take the name of a single log. Thread-safe.
 *
 * <p>The <i>home</i> of a key is the partition that Kafka's Java producer chooses. A key can also have records elsewhere, because other
 * clients have other partitioners, and because homes change when a topic grows. The record that was appended last counts.
 */
public final class TopicRouter {
    /** In a larger topic, only the home of a key is searched. */
    public static final int MAX_SEARCHED = 1_000;

    /** As many empty records as the default {@code limits.entry-size} has room for. */
    private static final int MAX_ROUTED = 2 << 20;

    /** The partition of a record, in a {@link Route} and in the response to a client. */
    private static final int ROUTED_BYTES = 12;

    /** Many deletes of one key that has values in many partitions could otherwise multiply a batch. */
    private static final int MAX_COPIED_BYTES = 4 << 20;

    /** The heap that a {@link Copy} takes. */
    private static final int COPY_BYTES = 32;

    /** The repeat of an append is recognised across this many additions of partitions. */
    private static final int MAX_GROWTH_STEPS = 32;

    private final LogReplica replica;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final AppendOperations appends;
    private final AtomicInteger turn = new AtomicInteger();

    /** The batch that one log has appended. */
    public record Appended(String log, AppendReceipt receipt) {}

    /** The newest record of a key, and its log. */
    public record Found(String log, RecordPage.Run record) {}

    /**
     * Where the records of a batch go.
     *
     * @param partitions for each record
     * @param copies the further partitions that need a delete, because they have a value of its key
     */
    public record Route(LogSeries series, List<Integer> partitions, List<Copy> copies) {}

    /** A further partition for a record, which is counted from 0. */
    public record Copy(int record, int partition) {}

    private record Write(int partition, LogReplica.KeyWrite write) {
        long timestampMs() {
            return write.record().timestampMs();
        }

        long offset() {
            return write.record().baseOffset();
        }
    }

    /** The records of a batch that is known to be well-formed. A batch can have millions, so nothing is kept for each of them. */
    private record Items(ByteBuffer batch, int count, boolean hasDeletes, boolean allHaveKeys) {
        interface Visitor {
            /** The encoding of the record begins at {@code from}. */
            void visit(BatchView record, int from) throws ServiceException;
        }

        static Items of(ByteBuffer batch) throws ServiceException {
            int count = 0;
            boolean hasDeletes = false;
            boolean allHaveKeys = true;
            for (BatchView record = new BatchView().over(batch); next(record); count++) {
                hasDeletes |= record.deletes();
                allHaveKeys &= record.hasKey();
            }
            if (count == 0) {
                throw ServiceException.invalid("the batch has no records; expected 1 or more");
            }
            return new Items(batch.slice(), count, hasDeletes, allHaveKeys);
        }

        void each(Visitor visitor) throws ServiceException {
            int from = 0;
            for (BatchView record = new BatchView().over(batch); next(record); from = record.end()) {
                visitor.visit(record, from);
            }
        }

        private static boolean next(BatchView record) throws ServiceException {
            try {
                return record.next();
            } catch (MalformedRecordException e) {
                throw ServiceException.invalid("a batch for a topic must be a plain RecordBatch: " + e.getMessage());
            }
        }
    }

    /** The records of a batch that go to one partition. */
    private static final class Part {
        int count;
        int bytes;
        boolean hasConditionKey;
    }

    TopicRouter(LogReplica replica, LogLookup lookup, BoundedWait wait, AppendOperations appends) {
        this.replica = replica;
        this.lookup = lookup;
        this.wait = wait;
        this.appends = appends;
    }

    /** Appends the records of a batch without a producer to their partitions, all or nothing. Blocks until the outcome is known. */
    public List<Appended> append(CallContext call, NewBatch batch) throws ServiceException {
        List<NewBatch> parts = partition(call, batch);
        if (parts.size() == 1) {
            try {
                // Ends within append.timeout.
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
        return appended;
    }

    /** Returns the batches that {@link #append} would append. */
    public List<NewBatch> partition(CallContext call, NewBatch batch) throws ServiceException {
        try {
            LogSeries series = open(call, TopicName.of(batch.log()));
            if (series.count() == 0) {
                return List.of(batch);
            }
            Items items = Items.of(batch.records());
            return split(batch, items, route(call, series, batch, items));
        } catch (ServiceException e) {
            if (e.code() != ServiceException.Code.NOT_LEADER) { // the request goes on to the leader
                appends.countError();
            }
            throw e;
        }
    }

    /** Returns where {@link #append} would put the records of a batch, for a client that appends them with its own producers. */
    public Route route(CallContext call, TopicName name, NewBatch batch) throws ServiceException {
        LogSeries series = open(call, name);
        Items items = Items.of(batch.records());
        if (items.count > MAX_ROUTED) {
            throw ServiceException.tooLarge("the batch has " + items.count + " records; the limit for routing is "
                    + MAX_ROUTED + ": send fewer at once");
        }
        call.reserve((long) ROUTED_BYTES * items.count);
        Route route = route(call, series, batch, items);
        var used = new BitSet();
        route.partitions.forEach(used::set);
        route.copies.forEach(copy -> used.set(copy.partition));
        for (int partition : used.stream().toArray()) {
            call.authorize(ServiceOperation.APPEND, series.logName(partition));
        }
        return route;
    }

    private LogSeries open(CallContext call, TopicName name) throws ServiceException {
        call.authorize(ServiceOperation.APPEND, name.authorizedAs(call, ServiceOperation.APPEND));
        return lookup.resolveAtLeader(call, name);
    }

    private Route route(CallContext call, LogSeries series, NewBatch batch, Items items) throws ServiceException {
        int count = Math.max(1, series.count());
        if (count == 1) {
            return new Route(series, Collections.nCopies(items.count, 0), List.of());
        }
        long deadlineNanos = wait.lookupDeadlineNanos(call);
        ByteBuffer conditionKey = batch.keys().conditionKey();
        Map<ByteBuffer, Integer> placed = new HashMap<>();
        if (conditionKey != null) {
            // The condition must be checked in the partition from which a get answers.
            LogCatalog.authorize(call, ServiceOperation.READ, series, 0);
            Optional<Write> newest = newest(series, conditionKey, deadlineNanos);
            if (newest.isPresent()) {
                placed.put(conditionKey, newest.get().partition);
                checkUnambiguous(series, conditionKey, batch.keys().keyOffset(), newest.get(), deadlineNanos);
            }
        }
        Route route = new Route(series, homes(batch, items, placed, count), List.of());
        boolean deletes =
                count <= MAX_SEARCHED && replica.policy(series.firstLogId()).compactByKey() && items.hasDeletes;
        if (batch.keys().idempotencyKey() != null) {
            List<Integer> sizes = sizes(series);
            for (int size : sizes.size() > 1 || deletes ? sizes : List.<Integer>of()) {
                Route earlier = new Route(series, homes(batch, items, placed, size), List.of());
                if (isRepeat(call, split(batch, items, earlier))) {
                    return earlier;
                }
                if (deletes) {
                    earlier = withCopies(earlier, items, new TreeSet<>(earlier.partitions), true, deadlineNanos);
                    if (isRepeat(call, split(batch, items, earlier))) {
                        return earlier;
                    }
                }
            }
        }
        return deletes
                ? withCopies(
                        route,
                        items,
                        IntStream.range(0, count).boxed().toList(),
                        batch.keys().idempotencyKey() != null,
                        deadlineNanos)
                : route;
    }

    /** Throws if a condition would hold, but the caller may have seen its offset in a partition that the key has left since then. */
    private void checkUnambiguous(LogSeries series, ByteBuffer key, long offset, Write newest, long deadlineNanos)
            throws ServiceException {
        if (offset != newest.offset() || series.count() > MAX_SEARCHED) {
            return;
        }
        for (Write older : writes(series, key, newest.partition, deadlineNanos)) {
            if (older.offset() >= offset) {
                throw ServiceException.refused("the key has records in '" + series.logName(older.partition) + "' and '"
                        + series.logName(newest.partition) + "', so the offset " + offset
                        + " is ambiguous; get the key again, and append to the partition that the get names");
            }
        }
    }

    /** Records without a key stay together. They follow the idempotency key, so that a repeat goes to the same partition. */
    private List<Integer> homes(NewBatch batch, Items items, Map<ByteBuffer, Integer> placed, int count)
            throws ServiceException {
        String id = batch.keys().idempotencyKey();
        int withoutKey = id == null
                ? Math.floorMod(turn.getAndIncrement(), count)
                : home(StandardCharsets.UTF_8.encode(id), count);
        int[] homes = new int[items.count];
        items.each((record, _) -> {
            ByteBuffer key = record.key();
            homes[record.ordinal()] = key == null ? withoutKey : placed.getOrDefault(key, home(key, count));
        });
        return Ints.asList(homes);
    }

    /** Returns the numbers of partitions that a topic has had, the current one first. Partitions that were added together have one time. */
    private List<Integer> sizes(LogSeries series) throws ServiceException {
        List<Integer> sizes = new ArrayList<>();
        int size = series.count();
        while (size > 0 && sizes.size() <= MAX_GROWTH_STEPS) {
            sizes.add(size);
            long createdMs = lookup.log(series, size - 1).createdMs();
            int low = 0;
            size--;
            while (low < size) {
                int middle = (low + size) >>> 1;
                if (lookup.log(series, middle).createdMs() == createdMs) {
                    size = middle;
                } else {
                    low = middle + 1;
                }
            }
        }
        return sizes;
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
     * Copies each delete to those of the searched partitions that have a value of its key. Otherwise that value would return when a
     * compaction removes the delete.
     *
     * @param repeatable whether a partition with records of the batch also gets the copy if its value is already deleted. A repeat then
     *     gives it the same records as the first attempt
     */
    private Route withCopies(
            Route route, Items items, Collection<Integer> searched, boolean repeatable, long deadlineNanos)
            throws ServiceException {
        Set<Integer> always = repeatable ? new HashSet<>(route.partitions) : Set.of();
        List<Copy> copies = new ArrayList<>();
        long[] bytes = {0};
        items.each((record, _) -> {
            ByteBuffer key = record.key();
            if (!record.deletes() || key == null) {
                return;
            }
            for (int partition : searched) {
                if (partition != route.partitions.get(record.ordinal())
                        && write(route.series, partition, key, deadlineNanos)
                                .filter(other -> other.write.live() || always.contains(partition))
                                .isPresent()) {
                    copies.add(new Copy(record.ordinal(), partition));
                    bytes[0] += Math.max(COPY_BYTES, record.size());
                }
            }
            if (bytes[0] > MAX_COPIED_BYTES) {
                throw ServiceException.tooLarge(
                        "the deletes of this batch must be copied to other partitions, which takes more than "
                                + MAX_COPIED_BYTES + " bytes; send fewer at once");
            }
        });
        return new Route(route.series, route.partitions, copies);
    }

    private static List<NewBatch> split(NewBatch batch, Items items, Route route) throws ServiceException {
        ByteBuffer conditionKey = batch.keys().conditionKey();
        Map<Integer, Part> byPartition = new TreeMap<>();
        eachPlace(items, route, (partition, record, from) -> {
            Part part = byPartition.computeIfAbsent(partition, _ -> new Part());
            part.count++;
            part.bytes += record.end() - from;
            part.hasConditionKey |= conditionKey != null
                    && partition == route.partitions.get(record.ordinal())
                    && conditionKey.equals(record.key());
        });
        if (batch.expectedOffset().isPresent() && route.series.count() > 1 && !items.allHaveKeys) {
            throw ServiceException.invalid(
                    "an expected offset applies to one log, but a record without a key can go to any partition; name a partition such as '"
                            + route.series.logName(0) + "'");
        }
        checkConditions(
                batch, route, byPartition.size(), byPartition.values().stream().anyMatch(part -> part.hasConditionKey));
        Map<Integer, ByteBuffer> records = new HashMap<>();
        byPartition.forEach((partition, part) -> records.put(partition, ByteBuffer.allocate(part.bytes)));
        eachPlace(
                items,
                route,
                (partition, record, from) ->
                        requireNonNull(records.get(partition)).put(items.batch.slice(from, record.end() - from)));
        NewBatch.Keys keys = batch.keys();
        List<NewBatch> parts = new ArrayList<>();
        byPartition.forEach((partition, part) -> parts.add(NewBatch.of(
                        route.series.logName(partition),
                        requireNonNull(records.get(partition)).flip(),
                        part.count,
                        batch.traceparent())
                .withConditions(batch.expectedOffset(), batch.writerEpoch())
                .withKeys(
                        route.series.count() == 1 || part.hasConditionKey
                                ? keys
                                : new NewBatch.Keys(
                                        keys.idempotencyKey(), null, KeyChecks.ABSENT, keys.anyRecords()))));
        return parts;
    }

    private interface PlaceVisitor {
        void visit(int partition, BatchView record, int from);
    }

    /** Visits each record once for every partition that gets it. */
    private static void eachPlace(Items items, Route route, PlaceVisitor visitor) throws ServiceException {
        Deque<Copy> copies = new ArrayDeque<>(route.copies);
        items.each((record, from) -> {
            visitor.visit(route.partitions.get(record.ordinal()), record, from);
            while (!copies.isEmpty() && copies.getFirst().record == record.ordinal()) {
                visitor.visit(copies.removeFirst().partition, record, from);
            }
        });
    }

    private static void checkConditions(NewBatch batch, Route route, int parts, boolean hasConditionKey)
            throws ServiceException {
        String advice = ", or name a partition such as '" + route.series.logName(0) + "'";
        if (batch.expectedOffset().isPresent() && parts > 1) {
            throw ServiceException.invalid("an expected offset applies to one log, but the records belong to " + parts
                    + " partitions; append one key at a time" + advice);
        }
        if (batch.keys().conditionKey() != null && !hasConditionKey && route.series.count() > 1) {
            throw ServiceException.invalid(
                    "no record has the key of the condition, so that key may be in another partition; add such a record"
                            + advice);
        }
    }

    /** Returns the newest record of a key, unless the key is absent. The caller may read every partition. */
    Optional<Found> get(CallContext call, LogSeries series, ByteBuffer key, Consistency consistency)
            throws ServiceException {
        int home = home(key, series.count());
        lookup.requireCompacted(call, lookup.log(series, home), consistency);
        Optional<Write> newest = newest(series, key, wait.lookupDeadlineNanos(call));
        if (replica.find(series.firstLogId()).isEmpty()) {
            throw ServiceException.deleted(series.name());
        }
        return newest.filter(found -> found.write.live())
                .map(found -> new Found(series.logName(found.partition), found.write.record()));
    }

    private Optional<Write> newest(LogSeries series, ByteBuffer key, long deadlineNanos) throws ServiceException {
        int home = home(key, series.count());
        List<Write> writes = new ArrayList<>();
        write(series, home, key, deadlineNanos).ifPresent(writes::add);
        if (series.count() <= MAX_SEARCHED) {
            writes.addAll(writes(series, key, home, deadlineNanos));
        } else if (writes.isEmpty()) {
            throw ServiceException.refused("the key is not in '" + series.logName(home)
                    + "', where Kafka's Java producer puts it, and topic '" + series.name() + "' has more than "
                    + MAX_SEARCHED + " partitions, too many to search; name the partition of the key");
        }
        long latestMs = writes.stream().mapToLong(Write::timestampMs).max().orElse(0);
        writes.removeIf(write -> write.timestampMs() < latestMs);
        if (writes.size() > 1
                && writes.getFirst().partition != home
                && writes.stream().anyMatch(each -> each.write.live())) {
            throw ServiceException.refused(
                    "the key was written to '" + series.logName(writes.get(0).partition) + "' and '"
                            + series.logName(writes.get(1).partition)
                            + "' in the same millisecond, so neither record is the newer one; write it again, or name a partition");
        }
        return writes.stream().findFirst();
    }

    /** Returns the newest record of a key in each partition but one. */
    private List<Write> writes(LogSeries series, ByteBuffer key, int except, long deadlineNanos)
            throws ServiceException {
        List<Write> writes = new ArrayList<>();
        for (int partition = 0; partition < series.count(); partition++) {
            if (partition != except) {
                write(series, partition, key, deadlineNanos).ifPresent(writes::add);
            }
        }
        return writes;
    }

    private Optional<Write> write(LogSeries series, int partition, ByteBuffer key, long deadlineNanos)
            throws ServiceException {
        if (replica.environment().nanoTime() - deadlineNanos > 0 && series.count() > 1) {
            throw ServiceException.unavailable("the search for keys in the " + series.count() + " partitions of '"
                    + series.name() + "' takes too long; try again, with fewer deletes at once if there are any");
        }
        LogInfo log = lookup.log(series, partition);
        KeyLookups.requireCompacted(replica, log);
        return replica.newestWrite(log, key, deadlineNanos).map(write -> new Write(partition, write));
    }

    private static int home(ByteBuffer key, int partitions) {
        byte[] bytes = new byte[key.remaining()];
        key.get(key.position(), bytes);
        return PartitionedLog.partitionOf(bytes, Math.max(1, partitions));
    }
}
