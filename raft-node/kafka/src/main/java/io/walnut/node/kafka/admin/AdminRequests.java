package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Gatherers;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.ClusterAuthorizationException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ApiError;

/** The rules that the requests of this package share: quotas, freshness, limits and error codes. */
final class AdminRequests {
    /** The limit for the topics or other resources that one request changes, or whose settings it reads. */
    static final int MAX_RESOURCES = 10_000;

    /** The limit for the topics in one response, and for their partitions. */
    static final int MAX_DESCRIBED = 200_000;

    /** Changes that run at the same time share the syncs of the Raft log. */
    static final int CONCURRENT_CHANGES = 16;

    private static final Duration MAX_WAIT = Duration.ofSeconds(5);
    private static final long RETRY_MS = 50;

    /** A part of a request. It may also fail with one of Kafka's {@link ApiException}s. */
    interface Step {
        void run() throws ServiceException;
    }

    /** A step that changes nothing. */
    interface Query<T> {
        T run() throws ServiceException;
    }

    private AdminRequests() {}

    /** Counts a request towards the caller's quota. Delays it if necessary, as Kafka does. */
    static void admit(LogCatalog logs, CallContext call) throws ServiceException {
        boolean _ = retried(() -> {
            logs.admit(call);
            return true;
        });
    }

    /** Waits for a read barrier, also through an election, because most clients do not retry these requests. */
    static void barrier(LogCatalog logs, CallContext call) throws ServiceException {
        boolean _ = retried(() -> {
            logs.barrier(call);
            return true;
        });
    }

    /** Repeats a query for a few seconds while it fails for a passing reason. */
    static <T> T retried(Query<T> query) throws ServiceException {
        long deadlineNanos = System.nanoTime() + MAX_WAIT.toNanos();
        while (true) {
            try {
                return query.run();
            } catch (ServiceException e) {
                long pauseMs = e instanceof ServiceException.Overloaded quota ? quota.retryAfterMs : RETRY_MS;
                if (!e.isRetryable() || TimeUnit.MILLISECONDS.toNanos(pauseMs) > deadlineNanos - System.nanoTime()) {
                    throw e;
                }
                try {
                    Thread.sleep(pauseMs);
                } catch (InterruptedException stopping) {
                    Thread.currentThread().interrupt();
                    throw e;
                }
            }
        }
    }

    /** Reserves the memory for a response. A small one does not wait, so that slow consumers cannot hold up Metadata. */
    static void reserve(KafkaRequest<?> request, long bytes) throws ServiceException {
        if (bytes > 64 << 10 && !request.responseMemory().tryGrow(Math.clamp(bytes, 0, Integer.MAX_VALUE), MAX_WAIT)) {
            throw ServiceException.unavailable(
                    "other responses take all the memory of the Kafka port; try again later");
        }
    }

    /** Throws Kafka's exception for the cluster unless the caller may perform an operation that is not about one log. */
    static void authorizeOnCluster(CallContext call, ServiceOperation operation) throws ServiceException {
        call.requireValidToken();
        try {
            call.authorize(operation, "");
        } catch (ServiceException e) {
            throw new ClusterAuthorizationException(e.getMessage(), e);
        }
    }

    static void checkCount(Collection<?> resources) {
        if (resources.size() > MAX_RESOURCES) {
            throw new InvalidRequestException("the request names " + resources.size() + " resources; expected at most "
                    + MAX_RESOURCES + ", so split it");
        }
    }

    /** Throws if a request would change too many resources, or one of them twice. */
    static <T> void checkDistinct(Collection<T> resources, Function<T, String> name) {
        checkCount(resources);
        Set<String> seen = new HashSet<>();
        if (!resources.stream().map(name).allMatch(seen::add)) {
            throw new InvalidRequestException("the request names a resource twice; expected each one once");
        }
    }

    /** Applies a blocking function to several items at a time, and returns the results in order. */
    static <T, R> List<R> concurrently(Collection<T> items, Function<T, R> change) {
        return items.stream()
                .gather(Gatherers.mapConcurrent(CONCURRENT_CHANGES, change))
                .toList();
    }

    /** Runs a step, and returns its error or {@link ApiError#NONE}. */
    static ApiError attempt(Step step) {
        try {
            step.run();
            return ApiError.NONE;
        } catch (ServiceException e) {
            return error(e);
        } catch (ApiException e) {
            // Kafka's messages quote the request, and a string in a response may have only 32 KiB.
            String message = String.valueOf(e.getMessage());
            return new ApiError(Errors.forException(e), message.substring(0, Math.min(message.length(), 1_000)));
        }
    }

    /** Java's client reacts to NOT_CONTROLLER by looking for the leader and trying again. librdkafka reports it. */
    static ApiError error(ServiceException failure) {
        Errors code = KafkaErrors.of(failure);
        return new ApiError(code == Errors.NOT_LEADER_OR_FOLLOWER ? Errors.NOT_CONTROLLER : code, failure.getMessage());
    }
}
