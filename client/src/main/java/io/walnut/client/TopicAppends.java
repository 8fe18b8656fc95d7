package io.walnut.client;

import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.StoredBatch;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Lets the appends of a client name topics. It learns which names are topics from the refusal of their first append. Thread-safe. */
final class TopicAppends {
    private static final int MAX_KNOWN = 10_000;

    /**
     * How often an append is routed at most. A route can change when a concurrent attempt is applied first, and again when that attempt's
     * idempotency key expires.
     */
    private static final int MAX_ROUTINGS = 3;

    private final Walnut walnut;
    private final Map<String, PartitionedLog> known = new ConcurrentHashMap<>();

    TopicAppends(Walnut walnut) {
        this.walnut = walnut;
    }

    @Nullable
    PartitionedLog topic(String name) {
        return known.get(name);
    }

    /** Runs an append, and retries it once if it failed only because this client did not know which of the names are topics. */
    <T> T learning(Collection<String> names, Supplier<T> append) {
        try {
            return append.get();
        } catch (WalnutException.LogNotFound
                | WalnutException.PermissionDenied e) { // a permission may cover only the partitions
            boolean wasTopic = known.keySet().removeAll(names);
            boolean isTopic = e instanceof WalnutException.LogNotFound missing && missing.isTopic();
            boolean mayBeTopic = isTopic || e instanceof WalnutException.PermissionDenied;
            boolean learned = (mayBeTopic || wasTopic) && (learn(names) || wasTopic);
            // If the append named only a topic, even an unanswered attempt cannot have reached a log that still exists.
            boolean mayHaveRecords = e.mayHaveBeenApplied()
                    && !(isTopic && !wasTopic && Set.copyOf(names).size() == 1);
            if (!learned || mayHaveRecords) {
                throw e;
            }
        }
        return append.get();
    }

    private boolean learn(Collection<String> names) {
        if (known.size() >= MAX_KNOWN) {
            known.clear();
        }
        boolean found = false;
        for (String name : Set.copyOf(names)) {
            if (isTopic(name)) {
                known.put(name, walnut.partitioned(name));
                found = true;
            }
        }
        return found;
    }

    private boolean isTopic(String name) {
        try {
            DescribeLogResponse answer = new RetryingCaller(walnut.cluster)
                    .call(
                            LogServiceGrpc.getDescribeLogMethod(),
                            DescribeLogRequest.newBuilder()
                                    .setName(name)
                                    .setCountPartitions(true)
                                    .build());
            return answer.getPartitions() > 0 && !answer.hasLog();
        } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied e) {
            return false;
        }
    }

    /**
     * Sends an atomic append in which each topic is replaced with its partitions. For a topic, the result has the offsets in the partition of
     * the first record.
     *
     * @param request encodes {@code appends}, whose records may have been changed since
     */
    List<Appended> appendAll(
            List<LogAppend> appends, AppendAllRequest request, Function<AppendAllRequest, List<Appended>> send) {
        walnut.versions.checkDueTimes(appends);
        return learning(
                appends.stream().map(LogAppend::log).toList(),
                () -> rerouting(() -> {
                    var routed = request.toBuilder().clearAppends();
                    List<Integer> firsts = new ArrayList<>();
                    for (AppendRequest append : request.getAppendsList()) {
                        AppendCondition condition = appends.get(firsts.size()).condition();
                        PartitionedLog topic = known.get(append.getLog());
                        firsts.add(routed.getAppendsCount());
                        if (topic == null) {
                            routed.addAppends(append);
                        } else {
                            List<TopicRouting.Part> parts = topic.routing.split(condition, records(append), true);
                            parts.forEach(part -> routed.addAppends(part.request()));
                        }
                    }
                    List<Appended> appended = send.apply(routed.build());
                    return firsts.stream().map(appended::get).toList();
                }));
    }

    private static List<Record> records(AppendRequest append) {
        return BatchCodec.decode(
                        append.getLog(),
                        StoredBatch.newBuilder().setBatch(append.getBatch()).build())
                .stream()
                .map(StoredRecord::record)
                .toList();
    }

    /** Repeats an append that routes its records, if it was refused only because they must be routed again. */
    static <T> T rerouting(Supplier<T> append) {
        for (int attempt = 1; ; attempt++) {
            try {
                return append.get();
            } catch (WalnutException.Refused e) {
                if (!e.isRouteChanged() || attempt == MAX_ROUTINGS) {
                    throw e;
                }
            }
        }
    }
}
