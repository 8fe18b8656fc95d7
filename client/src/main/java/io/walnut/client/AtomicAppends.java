package io.walnut.client;

import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ProducerStamp;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingDeque;

/**
 * Appends to several logs at once. Each call has a producer for itself, so that its retries are recognised; producers are reused,
 * because a log remembers only 10,000 of them. Thread-safe.
 */
final class AtomicAppends {
    private static final int MAX_IDLE_PRODUCERS = 1_024;
    private static final int MAX_LOGS_PER_PRODUCER = 256;

    /** The largest entry that a cluster can be configured to accept. */
    private static final int MAX_BYTES = 32 << 20;

    private final ClusterAccess cluster;
    private final RetryingCaller caller;
    private final AdminCalls admin;
    private final LinkedBlockingDeque<Stamps> idle = new LinkedBlockingDeque<>(MAX_IDLE_PRODUCERS);

    AtomicAppends(ClusterAccess cluster, AdminCalls admin) {
        this.cluster = cluster;
        this.caller = new RetryingCaller(cluster);
        this.admin = admin;
    }

    /** A producer, and the stamp of its next batch in each log. */
    private final class Stamps {
        private Producer producer = Producer.create(cluster.clock());
        private final Map<String, ProducerStamp> byLog = new HashMap<>();

        ProducerStamp next(String log) {
            return byLog.getOrDefault(log, producer.stamp(0, 0, 0));
        }

        void beginAt(LogInfo log) {
            byLog.put(log.name(), producer.stamp(log.id(), 0, log.endOffset()));
        }

        void appended(AppendRequest append, long logId) {
            ProducerStamp used = append.getProducer();
            byLog.put(
                    append.getLog(),
                    producer.stamp(logId, used.getSequence() + append.getBatch().getCount(), used.getBeganAt()));
        }

        void nextEpoch() {
            producer = producer.nextEpoch(cluster.clock());
            byLog.clear();
        }
    }

    /** Encodes a call, without stamps. */
    static AppendAllRequest request(List<LogAppend> appends, CursorMove... moves) {
        AppendAllRequest.Builder request = AppendAllRequest.newBuilder();
        long bytes = 0;
        for (LogAppend append : appends) {
            String log = LogNames.check(append.log());
            EncodedBatch batch = BatchEncoder.encode(append.records().toArray(Record[]::new));
            bytes += batch.getRecords().size();
            if (bytes > MAX_BYTES) {
                throw ClientErrors.tooLarge(
                        "the batches have " + bytes + " bytes or more together; no cluster accepts more than "
                                + MAX_BYTES + " (the highest limits.entry-size): append less at once");
            }
            request.addAppends(append.condition().request(log, batch).setRoutedBy(RoutedRecords.routedBy(append)));
        }
        for (CursorMove move : moves) {
            request.addMoves(move.protocol());
        }
        return request.build();
    }

    List<Appended> append(AppendAllRequest request) {
        return append(
                request,
                (stamped, end) -> caller.call(LogServiceGrpc.getAppendAllMethod(), stamped, end)
                        .getAppendsList());
    }

    /** Makes the call that carries the stamped batches. */
    interface Sender {
        List<AppendResponse> send(AppendAllRequest stamped, Deadline end);
    }

    List<Appended> append(AppendAllRequest request, Sender sender) {
        Stamps stamps = Objects.requireNonNullElseGet(idle.pollFirst(), Stamps::new);
        if (stamps.producer.isStale(cluster.clock())) {
            stamps.nextEpoch(); // one of its logs may have forgotten it
        }
        try {
            List<Appended> appended = append(request, sender, stamps, cluster.newDeadline());
            reuse(stamps);
            return appended;
        } catch (WalnutException e) {
            // After an unknown outcome the producer is dropped, so that its logs can still say what it has appended.
            if (!e.mayHaveBeenApplied()) {
                reuse(stamps);
            }
            throw e;
        }
    }

    private void reuse(Stamps stamps) {
        if (stamps.byLog.size() > MAX_LOGS_PER_PRODUCER) {
            stamps.nextEpoch();
        }
        boolean unused = idle.offerFirst(stamps);
    }

    private List<Appended> append(AppendAllRequest request, Sender sender, Stamps stamps, Deadline end) {
        while (true) {
            try {
                return send(request, sender, stamps, end);
            } catch (WalnutException.OutOfSequence e) {
                if (e.mayHaveBeenApplied()) {
                    throw e;
                }
                // One of the logs was created anew, or has forgotten producers.
                stamps.nextEpoch();
                request.getAppendsList().forEach(append -> stamps.beginAt(admin.describe(append.getLog(), end)));
            }
        }
    }

    private List<Appended> send(AppendAllRequest unstamped, Sender sender, Stamps stamps, Deadline end) {
        AppendAllRequest.Builder stamped = unstamped.toBuilder();
        stamped.getAppendsBuilderList().forEach(append -> append.setProducer(stamps.next(append.getLog())));
        AppendAllRequest request = stamped.build();
        try {
            List<AppendResponse> answer = sender.send(guarded(request), end);
            for (int i = 0; i < answer.size(); i++) {
                stamps.appended(request.getAppends(i), answer.get(i).getLogId());
            }
            if (request.getAppendsList().stream().anyMatch(AppendRequest::hasIdempotencyKey)
                    && answer.stream().anyMatch(AppendResponse::getDuplicate)) {
                stamps.nextEpoch(); // a repeated key has not advanced the sequence, but a retry has
            }
            if (answer.stream().anyMatch(AppendResponse::getOutdatedRoute)) {
                cluster.router().outdatedRoutes.incrementAndGet();
            }
            return answer.stream().map(Appended::of).toList();
        } catch (WalnutException e) {
            if (e instanceof WalnutException.LogNotFound
                    && request.getAppendsList().stream()
                            .anyMatch(append -> append.getRoutedBy() > 0 || append.hasTopicPart())) {
                cluster.router().outdatedRoutes.incrementAndGet();
            }
            List<AppendAttempts> attempts = request.getAppendsList().stream()
                    .map(append -> new AppendAttempts(append.getLog(), append.getProducer()))
                    .toList();
            // If every batch is a repeat, the cursors move although no producer advances.
            boolean mayOnlyMove = request.getMovesCount() > 0
                    && request.getAppendsList().stream().allMatch(AppendRequest::hasIdempotencyKey);
            e.resolver = attempts.isEmpty() || mayOnlyMove ? null : () -> wereApplied(attempts);
            throw e;
        }
    }

    /** Makes a node that does not know keys refuse the request. It would otherwise ignore them. */
    private static AppendAllRequest guarded(AppendAllRequest request) {
        AppendAllRequest.Builder guarded = request.toBuilder();
        for (AppendRequest.Builder append : guarded.getAppendsBuilderList()) {
            if (append.getKeyVersionsCount() > 0) {
                append.setVersionedLog(append.getLog()).clearLog();
            } else if (append.hasIdempotencyKey() || append.hasKeyCondition()) {
                append.setKeyedLog(append.getLog()).clearLog();
            }
        }
        return guarded.build();
    }

    /** One log would do, unless it has been created anew since. */
    private boolean wereApplied(List<AppendAttempts> attempts) {
        Deadline end = cluster.newDeadline();
        WalnutException unknown = null;
        for (AppendAttempts each : attempts) {
            try {
                if (each.resolve(cluster, end) > 0) {
                    return true;
                }
            } catch (WalnutException.LogNotFound | WalnutException.OutOfSequence e) {
                unknown = e; // another log may know
            }
        }
        if (unknown != null) {
            throw unknown;
        }
        return false;
    }
}
