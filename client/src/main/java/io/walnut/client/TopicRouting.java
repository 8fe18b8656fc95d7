package io.walnut.client;

import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.TopicPart;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Caches the partitions of a topic, and assigns records to them. Asks the leader only if the assignment depends on earlier records.
 * Thread-safe.
 */
final class TopicRouting {
    private static final Duration CACHE_TIME = Duration.ofSeconds(30);

    /** The leader looks for the key of a delete in every partition. */
    private static final int LOOKUPS_PER_CALL = 2_000;

    /** @param outdatedRoutes the router's count before the partitions were loaded */
    private record Cached(List<String> logs, boolean compacted, Deadline expires, long outdatedRoutes) {}

    /**
     * The records to append to one log.
     *
     * @param copies how many of the records are copies of deletes
     * @param scope if not null, the copies come after the other records, and the keys and the writer epoch apply to the whole topic
     */
    record Part(LogAppend append, int copies, @Nullable TopicPart scope) {
        boolean hasOwnRecords() {
            return copies < append.records().size();
        }

        AppendRequest request() {
            var request = append.condition()
                    .request(append.log(), BatchEncoder.encode(append.records().toArray(Record[]::new)));
            return request.mergeFrom(route()).build();
        }

        /** Returns the fields of the request that say how the records were routed. */
        AppendRequest route() {
            var fields = AppendRequest.newBuilder().setRoutedBy(RoutedRecords.routedBy(append));
            return (scope == null
                            ? fields
                            : fields.setTopicPart(scope.toBuilder().setCopies(copies)))
                    .build();
        }
    }

    private final ClusterAccess cluster;
    private final String name;
    private final TopicCalls calls;
    private final AtomicInteger turn;
    private volatile @Nullable Cached cached;

    /** The asynchronous appends that have not left their pipelines. */
    private final Set<PendingBatch> inFlight = ConcurrentHashMap.newKeySet();

    TopicRouting(ClusterAccess cluster, String name, TopicCalls calls) {
        this.cluster = cluster;
        this.name = name;
        this.calls = calls;
        this.turn = new AtomicInteger(cluster.clock().random().nextInt());
    }

    List<String> logs() {
        return known().logs;
    }

    void forget() {
        Cached known = cached;
        cached = known == null
                ? null
                : new Cached(known.logs, known.compacted, Deadline.in(Duration.ZERO, cluster.clock()), 0);
    }

    private Cached known() {
        Cached known = cached;
        return known == null
                        || known.expires.passed()
                        || known.outdatedRoutes
                                != cluster.router().outdatedRoutes.get()
                ? load(Duration.ZERO, 0)
                : known;
    }

    /**
     * Reloads the partitions from the cluster. A node of this release delays its answer for up to {@code wait} while the topic still has
     * the given number of partitions.
     */
    List<String> refresh(Duration wait, int partitions) {
        return load(wait, partitions).logs;
    }

    private Cached load(Duration wait, int partitions) {
        long outdatedRoutes = cluster.router().outdatedRoutes.get();
        DescribeLogResponse answer = new RetryingCaller(
                        cluster.withAttemptTimeout(cluster.attemptTimeout().plus(wait)))
                .call(
                        LogServiceGrpc.getDescribeLogMethod(),
                        DescribeLogRequest.newBuilder()
                                .setName(name)
                                .setCountPartitions(true)
                                .setWaitMs((int) wait.toMillis())
                                .setKnownPartitions(partitions)
                                .setConsistency(ReadConsistency.READ_CONSISTENCY_LINEARIZABLE)
                                .build());
        List<String> logs = answer.getPartitions() == 0
                ? List.of(name)
                : IntStream.range(0, answer.getPartitions())
                        .mapToObj(number -> name + "/" + number)
                        .toList();
        if (answer.getPartitions() > 0) {
            cluster.router().noteTopicSize(name, answer.getPartitions());
        }
        Cached loaded = new Cached(
                logs, answer.getCompactedPartitions(), Deadline.in(CACHE_TIME, cluster.clock()), outdatedRoutes);
        cached = loaded;
        return loaded;
    }

    void noteInFlight(PendingBatch batch) {
        inFlight.add(batch);
        CompletableFuture<?> unused = batch.left.whenComplete((stamp, failure) -> inFlight.remove(batch));
    }

    /**
     * Waits until the asynchronous appends so far have ended. Their failures belong to their callers.
     *
     * @throws WalnutException.Overloaded if one is still in flight at the deadline
     */
    void awaitInFlight() {
        if (inFlight.isEmpty()) {
            return;
        }
        var ended = new CountDownLatch(1);
        CompletableFuture<?> unused = CompletableFuture.allOf(
                        inFlight.stream().map(batch -> batch.left).toArray(CompletableFuture<?>[]::new))
                .thenRun(ended::countDown);
        try {
            long nanos = cluster.newDeadline().remainingNanos();
            if (cluster.clock().await(nanos, left -> ended.await(left, TimeUnit.NANOSECONDS) ? ended : null) == null) {
                throw ClientErrors.overloaded(
                        "topic '" + name + "': earlier appends were still in flight at the deadline");
            }
        } catch (InterruptedException e) {
            throw ClientErrors.interrupted("append to topic '" + name + "'", false, e);
        }
    }

    private static boolean hasKey(List<Record> records) {
        for (Record record : records) {
            if (record.key().isPresent()) {
                return true;
            }
        }
        return false;
    }

    /**
     * Groups records by partition, with the partition of the first record first. Records keep their order, and those without a key stay together.
     *
     * @param scoped whether the caller sends {@link Part#request}
     */
    List<Part> split(AppendCondition condition, List<Record> records, boolean scoped) {
        Cached known = known();
        if (condition.endOffset() != AppendCondition.ANYWHERE
                && known.logs.size() > 1
                && records.stream().anyMatch(record -> record.key().isEmpty())) {
            throw ClientErrors.invalid(
                    "an expected offset applies to one log, but a record without a key can go to any partition; name a partition such as '"
                            + name + "/0'");
        }
        if (condition.hasKeys() && !records.isEmpty()) {
            TopicCalls.Routes routes = calls.route(condition, records, scoped);
            int partitions = Math.max(1, routes.partitions());
            if (partitions != known.logs.size()) {
                cluster.router().noteTopicSize(name, partitions);
                forget();
            }
            return group(condition, records, routes.logs(), routes.scope(), partitions);
        }
        List<Record> deletes =
                known.compacted ? records.stream().filter(Record::isDelete).toList() : List.of();
        Deque<List<String>> holders = new ArrayDeque<>();
        int perCall = Math.max(1, LOOKUPS_PER_CALL / known.logs.size());
        for (int done = 0; done < deletes.size(); done += perCall) {
            TopicCalls.Routes routes = calls.route(
                    AppendCondition.NONE, deletes.subList(done, Math.min(deletes.size(), done + perCall)), false);
            holders.addAll(routes.logs());
            known = routes.partitions() == known.logs.size() ? known : load(Duration.ZERO, 0);
        }
        int withoutKey = turn.getAndIncrement();
        List<List<String>> routes = new ArrayList<>();
        for (Record record : records) {
            int partitions = known.logs.size();
            int own = record.key()
                    .map(key -> PartitionedLog.partitionOf(key, partitions))
                    .orElse(Math.floorMod(withoutKey, partitions));
            Set<String> logs = new LinkedHashSet<>(List.of(known.logs.get(own)));
            logs.addAll(record.isDelete() && !deletes.isEmpty() ? holders.remove() : List.of());
            routes.add(List.copyOf(logs));
        }
        return group(
                condition,
                records,
                routes,
                scoped && !known.logs.contains(name) ? TopicPart.getDefaultInstance() : null,
                known.logs.size());
    }

    /** @param routes for each record, the log that it belongs to, followed by the logs that get a copy */
    private List<Part> group(
            AppendCondition condition,
            List<Record> records,
            List<List<String>> routes,
            @Nullable TopicPart scope,
            int partitions) {
        Map<String, List<Record>> byLog = new LinkedHashMap<>();
        Map<String, List<Record>> copies = new HashMap<>();
        String conditional = routes.isEmpty() ? name : routes.get(0).get(0);
        for (int i = 0; i < records.size(); i++) {
            Record record = records.get(i);
            for (String log : routes.get(i)) {
                List<Record> own = byLog.computeIfAbsent(log, unused -> new ArrayList<>());
                boolean isCopy = !log.equals(routes.get(i).get(0));
                if (isCopy) {
                    copies.computeIfAbsent(log, unused -> new ArrayList<>()).add(record);
                }
                if (!isCopy || scope == null) {
                    own.add(record);
                }
            }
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
        List<Part> parts = new ArrayList<>();
        for (var log : byLog.entrySet()) {
            List<Record> copied = copies.getOrDefault(log.getKey(), List.of());
            log.getValue().addAll(scope == null ? List.of() : copied);
            // Without a scope, only the number tells the leader that the caller has not chosen the log.
            List<Record> own =
                    (scope == null || hasKey(log.getValue())) && !log.getKey().equals(name)
                            ? new RoutedRecords(log.getValue(), log.getKey(), partitions)
                            : log.getValue();
            parts.add(new Part(
                    new LogAppend(log.getKey(), log.getKey().equals(conditional) ? condition : withoutKey, own),
                    copied.size(),
                    scope));
        }
        return parts;
    }
}
