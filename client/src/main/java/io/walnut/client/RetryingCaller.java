package io.walnut.client;

import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Makes unary calls that are safe to repeat: finds the leader, and retries with growing pauses until a deadline. Thread-safe. */
final class RetryingCaller {
    /** Calls that change nothing, so that no outcome of them can be unknown. */
    private static final Set<MethodDescriptor<?, ?>> READ_ONLY = Set.of(
            LogServiceGrpc.getDescribeLogMethod(),
            LogServiceGrpc.getListLogsMethod(),
            LogServiceGrpc.getFindOffsetMethod(),
            LogServiceGrpc.getGetMethod(),
            ClusterServiceGrpc.getStatusMethod());

    private final ClusterAccess cluster;
    private final Transport transport;
    private final Router router;

    RetryingCaller(ClusterAccess cluster) {
        this.cluster = cluster;
        this.transport = cluster.transport();
        this.router = cluster.router();
    }

    /** Makes a call with a deadline of its own. */
    <Q, R> R call(MethodDescriptor<Q, R> method, Q request) {
        return call(method, request, cluster.newDeadline());
    }

    /** Makes one of several calls that share a deadline. */
    <Q, R> R call(MethodDescriptor<Q, R> method, Q request, Deadline end) {
        return call(method, request, end, failure -> null);
    }

    /**
     * Makes a call.
     *
     * @param resolve called if an attempt that may have been applied was followed by one that was refused. Returns the answer
     *     that the refusal amounts to, as when a log to delete is gone, or null if the call has failed
     */
    <Q, R> R call(
            MethodDescriptor<Q, R> method, Q request, Deadline end, Function<WalnutException, @Nullable R> resolve) {
        var notice = new WaitNotice(cluster);
        if (!cluster.expectsSlowAnswers()) {
            notice.waitsFor(() -> "the answer of " + router.target() + " to '" + words(method) + "'");
        }
        try {
            return retry(method, request, end, resolve, notice);
        } finally {
            notice.end();
        }
    }

    private <Q, R> R retry(
            MethodDescriptor<Q, R> method,
            Q request,
            Deadline end,
            Function<WalnutException, @Nullable R> resolve,
            WaitNotice notice) {
        var failures = new NodeFailures(notice);
        boolean ambiguous = false;
        RetrySchedule retries = new RetrySchedule(cluster);
        while (true) {
            if (Thread.currentThread().isInterrupted()) {
                throw interrupted(words(method), ambiguous, failures.last());
            }
            if (end.passed()) {
                throw ClientErrors.deadline(ambiguous, failures, cluster.deadline(), words(method));
            }
            String endpoint = retries.target();
            try {
                long timeoutNanos =
                        Math.min(end.remainingNanos(), cluster.attemptTimeout().toNanos());
                R answer = once(method, request, endpoint, timeoutNanos, router.knowsNoneBut(endpoint));
                router.leads(endpoint);
                return answer;
            } catch (IllegalStateException e) {
                // The client was closed meanwhile. That must not hide what an earlier attempt may have done.
                throw ambiguous ? ClientErrors.unknown(words(method) + ": the client was closed", failures.last()) : e;
            } catch (AttemptException e) {
                WalnutException last = e.failure;
                boolean redirectedAtOnce = failures.last() == null && !e.leaderAddress.isEmpty();
                failures.add(endpoint, last, e.leaderAddress);
                if (redirectedAtOnce && cluster.expectsSlowAnswers()) {
                    notice.end(); // the leader is meant to take its time
                }
                if (Thread.currentThread().isInterrupted()) {
                    throw interrupted(words(method), last.mayHaveBeenApplied() || ambiguous, last);
                }
                if (!last.retryable() && !ClientErrors.isRefusal(last)) {
                    R resolved = ambiguous ? resolve.apply(last) : null;
                    if (resolved != null) {
                        return resolved;
                    }
                    throw ambiguous ? ClientErrors.afterUnknown(last) : last;
                }
                ambiguous |= last.mayHaveBeenApplied();
                WalnutException refusal = retries.finalRefusal(endpoint, last, e.leaderAddress);
                if (refusal != null) {
                    throw ambiguous ? ClientErrors.afterUnknown(refusal) : refusal;
                }
                long pauseMillis = retries.pauseMillisAfter(endpoint, last, e.leaderAddress);
                if (pauseMillis == 0) {
                    continue;
                }
                if (!end.leavesAnAttemptAfter(pauseMillis)) {
                    throw ClientErrors.deadline(ambiguous, failures, cluster.deadline(), words(method));
                }
                if (!end.sleep(pauseMillis)) {
                    throw interrupted(words(method), ambiguous, last);
                }
            }
        }
    }

    /** Closing the client interrupts its own threads that wait here. That must not look like an interrupt by the caller. */
    private RuntimeException interrupted(String what, boolean mayHaveBeenApplied, @Nullable WalnutException last) {
        if (transport.isClosed()) {
            return mayHaveBeenApplied
                    ? ClientErrors.unknown(what + ": the client was closed", last)
                    : new IllegalStateException("this client is closed", last);
        }
        return ClientErrors.interrupted(what, mayHaveBeenApplied, last);
    }

    /** Returns the name of a call in words: "describe log" for {@code DescribeLog}. */
    private static String words(MethodDescriptor<?, ?> method) {
        return String.valueOf(method.getBareMethodName())
                .replaceAll("(?<=.)([A-Z])", " $1")
                .toLowerCase(Locale.ROOT);
    }

    /** Makes one attempt at one node, without a retry. */
    <Q, R> R callAt(MethodDescriptor<Q, R> method, Q request, String endpoint) {
        transport.forgetFailureAndWait(endpoint);
        try {
            return once(method, request, endpoint, cluster.deadline().toNanos(), true);
        } catch (AttemptException e) {
            transport.failed(endpoint);
            if (Thread.currentThread().isInterrupted()) {
                throw interrupted(words(method), e.failure.mayHaveBeenApplied(), e.failure);
            }
            throw e.failure;
        }
    }

    private <Q, R> R once(MethodDescriptor<Q, R> method, Q request, String endpoint, long timeoutNanos, boolean alone)
            throws AttemptException {
        SentTracer tracer = new SentTracer();
        CallOptions options = cluster.clock().withTimeout(tracer.on(CallOptions.DEFAULT), Math.max(1, timeoutNanos));
        try {
            return ClientCalls.blockingUnaryCall(transport.channel(endpoint), method, options, request);
        } catch (WalnutException e) {
            throw new AttemptException(e, "");
        } catch (StatusRuntimeException e) {
            ErrorDetail detail =
                    e.getTrailers() == null ? null : e.getTrailers().get(ClientErrors.TRAILER);
            Status status = e.getStatus();
            boolean sent = tracer.sent() && !READ_ONLY.contains(method) && !method.isSafe();
            if (detail == null && status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
                Duration within = Duration.ofNanos(timeoutNanos);
                throw new AttemptException(
                        tracer.sent()
                                ? ClientErrors.noAnswer(endpoint, sent, within)
                                : ClientErrors.noConnection(endpoint, within),
                        "");
            }
            throw new AttemptException(
                    transport.failure(status, e.getTrailers(), sent, endpoint, alone),
                    detail == null ? "" : detail.getLeaderAddress());
        }
    }

    /** The failure of one attempt, with the address of the leader if the node named one. */
    private static final class AttemptException extends Exception {
        private static final long serialVersionUID = 1L;
        private final transient WalnutException failure;
        private final String leaderAddress;

        AttemptException(WalnutException failure, String leaderAddress) {
            super(failure);
            this.failure = failure;
            this.leaderAddress = leaderAddress;
        }
    }
}
