package io.walnut.node.service.append;

import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Keeps the order of keys for batches that were routed by a number of partitions that their topic no longer has. Such a batch gets a
 * boundary before it and one after it. Refusing it would be simpler, but a producer cannot route the batches again that it has in flight.
 * Thread-safe.
 */
final class OutdatedRoutes {
    private final LogReplica replica;
    private final LogLeader leader;
    private final BoundedWait wait;

    /** By the id of the topic, the last boundary that was asked for, until it is applied. Guarded by this. */
    private final Map<Long, Request> last = new HashMap<>();

    /** All who ask for a boundary before it is submitted share it. */
    private static final class Request {
        final CompletableFuture<Boolean> added = new CompletableFuture<>();
        boolean submitted;
    }

    OutdatedRoutes(LogReplica replica, LogLeader leader, BoundedWait wait) {
        this.replica = replica;
        this.leader = leader;
        this.wait = wait;
    }

    /** Returns the topic of a batch if the batch's route is outdated. */
    Optional<KnownTopic> outdated(NewBatch batch) {
        int routedBy = batch.routedBy();
        return routedBy == 0
                ? Optional.empty()
                : replica.topics()
                        .of(batch.log())
                        .filter(topic -> topic.partitions() != routedBy
                                && replica.logs().boundaries(topic.id()).last() > 0);
    }

    /** Blocks until all that is acknowledged lies before a boundary, if one of the batches needs that. */
    void before(CallContext call, List<NewBatch> batches) throws ServiceException {
        try {
            if (wait.forChange(call, addBoundaries(batches))) {
                return;
            }
        } catch (ServiceException e) {
            // The boundary may have been added, but the batches were not.
        }
        throw ServiceException.unavailable(
                "the topic has grown, and the leader cannot order the records now; try again");
    }

    /** Does not block. The result completes when the batches, which have been applied, lie before a boundary if they need one. */
    CompletableFuture<List<AppendReceipt>> after(List<NewBatch> batches, List<AppendReceipt> receipts) {
        return addBoundaries(batches).thenApply(added -> {
            // A producer's retry is recognized, and comes here again. Any other caller would append the records twice.
            if (!added && batches.getFirst().producer() != null) {
                throw new CompletionException(ServiceException.of(
                        ServiceException.Code.OUTCOME_UNKNOWN,
                        "the topic has grown, and the leader could not order the records; send them again"));
            }
            return receipts.stream().map(AppendReceipt::withOutdatedRoute).toList();
        });
    }

    boolean anyOutdated(List<NewBatch> batches) {
        return batches.stream().anyMatch(batch -> outdated(batch).isPresent());
    }

    private CompletableFuture<Boolean> addBoundaries(List<NewBatch> batches) {
        Map<Long, CompletableFuture<Boolean>> byTopic = new HashMap<>();
        batches.forEach(batch ->
                outdated(batch).ifPresent(topic -> byTopic.computeIfAbsent(topic.id(), _ -> request(topic))));
        return byTopic.values().stream()
                .reduce(CompletableFuture.completedFuture(true), (a, b) -> a.thenCombine(b, Boolean::logicalAnd));
    }

    private CompletableFuture<Boolean> request(KnownTopic topic) {
        var request = new Request();
        Request before;
        synchronized (this) {
            before = last.get(topic.id());
            if (before != null && !before.submitted) {
                return before.added;
            }
            last.put(topic.id(), request);
        }
        CompletableFuture<?> _ = (before == null ? CompletableFuture.completedFuture(true) : before.added)
                .thenComposeAsync(_ -> submit(topic, request), replica.environment()::startVirtual)
                .whenComplete((_, failure) -> {
                    synchronized (this) {
                        last.remove(topic.id(), request);
                    }
                    // A change of the topic has added a boundary itself.
                    request.added.complete(failure == null
                            || (ServiceException.unwrap(failure) instanceof ServiceException.Rejected e
                                    && e.reason == Result.Reason.SERIES_CHANGED));
                });
        return request.added;
    }

    private CompletableFuture<?> submit(KnownTopic topic, Request request) {
        synchronized (this) {
            request.submitted = true;
        }
        int size = replica.topics().partitions(topic.name());
        if (size == 0) { // deleted
            return CompletableFuture.completedFuture(true);
        }
        try {
            return leader.change(
                    new Command.GrowSeries(leader.nowMs(), new LogSeries(topic.name(), topic.id(), size), size));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }
}
