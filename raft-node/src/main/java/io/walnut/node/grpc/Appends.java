package io.walnut.node.grpc;

import com.codahale.metrics.Timer;
import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import io.walnut.node.append.AppendRefusedException;
import io.walnut.node.batch.BatchCompression;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.metrics.TracedAppend;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.Command.AppendItem;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** Handles append requests, of both the unary and the streaming call. Thread-safe. */
final class Appends {
    // An error response must be sent before the client's own deadline ends the call.
    private static final long ANSWER_MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** Checking a larger batch would hold up the other connections of a thread. */
    private static final int QUICK_BYTES = 1 << 20;

    private final NodeLogs logs;
    private final LogLookup lookup;
    private final Quotas quotas;
    private final NodeConfig.Limits limits;
    private final long timeoutNanos;
    private final NodeMetrics metrics;

    Appends(NodeLogs logs, LogLookup lookup, Quotas quotas, NodeConfig config, NodeMetrics metrics) {
        this.logs = logs;
        this.lookup = lookup;
        this.quotas = quotas;
        this.limits = config.limits();
        this.timeoutNanos = config.append().timeout().toNanos();
        this.metrics = metrics;
    }

    /**
     * Checks a batch and appends it. Blocks if this node must ask the leader whether the log exists.
     *
     * @param callDeadline the deadline of the client's call, or null if it has none
     * @param admitted called exactly once: when the batch is within the node's budget, or when it has completed, if that is
     *     earlier
     */
    CompletableFuture<AppendResponse> append(
            AppendRequest request, @Nullable Deadline callDeadline, Runnable admitted) {
        return append(request, null, callDeadline, admitted);
    }

    /** Like {@link #append(AppendRequest, Deadline, Runnable)}, but does nothing and returns null if that could take a while. */
    @Nullable
    CompletableFuture<AppendResponse> appendAtOnce(
            AppendRequest request, @Nullable Deadline callDeadline, Runnable admitted) {
        Quotas.Use use = logs.find(logOf(request)).map(log -> use(request, log)).orElse(null);
        return use == null || use.bytes() > QUICK_BYTES || use.policy().codec() != 0 || quotas.applyTo(use)
                ? null
                : append(request, use, callDeadline, admitted);
    }

    private Quotas.Use use(AppendRequest request, LogInfo log) {
        return new Quotas.Use(
                log, logs.policy(log.id()), request.getBatch().getRecords().size());
    }

    private CompletableFuture<AppendResponse> append(
            AppendRequest request, Quotas.@Nullable Use known, @Nullable Deadline callDeadline, Runnable admitted) {
        Timer.Context timer = metrics.append.time();
        TracedAppend traced = metrics.tracing.begin(request.getTraceparent());
        Once once = new Once(admitted);
        CompletableFuture<AppendResponse> answer;
        try {
            if (known != null) {
                logs.requireLeader();
            }
            AppendItem item = known != null
                    ? item(request, known.log(), known.policy())
                    : admit(List.of(request)).getFirst();
            long deadlineNanos = deadlineNanos(callDeadline);
            if (traced == null) {
                answer = logs.append(item, deadlineNanos, once);
            } else {
                traced.checked(
                        logOf(request),
                        request.getBatch().getCount(),
                        request.getBatch().getRecords().size());
                answer = traced.asCurrent(() -> logs.append(item, deadlineNanos, once));
            }
        } catch (RequestException | ExecutionException | RuntimeException | Error e) {
            answer = CompletableFuture.failedFuture(e);
        }
        return answer.whenComplete((_, failure) -> {
            timer.stop();
            if (failure == null) {
                count(request);
            } else {
                metrics.appendErrors.inc();
            }
            once.run();
            if (traced != null) {
                traced.end(failure == null ? null : errorType(failure));
            }
        });
    }

    /** Not the message, which may quote the request. */
    private static String errorType(Throwable failure) {
        Throwable cause = failure.getCause();
        if (cause != null && (failure instanceof CompletionException || failure instanceof ExecutionException)) {
            return errorType(cause);
        }
        return switch (failure) {
            case RequestException request -> request.detail().getCode().name().replace("ERROR_CODE_", "");
            case AppendRefusedException refused -> refused.reason().name();
            default -> failure.getClass().getSimpleName();
        };
    }

    /**
     * Finds the logs of the batches of one request, and checks the batches. Blocks while the request is ahead of a quota, or if this
     * node must ask the leader whether a log exists.
     */
    List<AppendItem> admit(List<AppendRequest> requests) throws RequestException, ExecutionException {
        List<Quotas.Use> uses = new ArrayList<>(requests.size());
        List<AppendItem> items = new ArrayList<>(requests.size());
        for (AppendRequest request : requests) {
            uses.add(use(request, lookup.atLeader(logOf(request), Command.ANY_LOG)));
        }
        quotas.admit(uses);
        for (int i = 0; i < requests.size(); i++) {
            items.add(item(requests.get(i), uses.get(i).log(), uses.get(i).policy()));
        }
        return items;
    }

    private AppendItem item(AppendRequest request, LogInfo log, LogPolicy policy) throws RequestException {
        new BatchCheck(limits, policy).check(request.getBatch());
        LogLookup.checkOffset(request.getProducer().getBeganAt());
        if (request.hasProducer()) {
            BatchCheck.check(request.getProducer(), request.getBatch().getCount());
        }
        LogLookup.checkOffset(request.getExpectedOffset());
        if (request.getWriterEpoch() < 0) {
            throw RequestException.invalid("writer epoch " + Long.toUnsignedString(request.getWriterEpoch())
                    + " exceeds the largest one, " + Long.MAX_VALUE);
        }

        // The state machine checks whether the log is sealed, because a retry of a batch that was appended before the
        // seal must still succeed.
        ByteString bytes = request.getBatch().getRecords();
        return new AppendItem(
                log.id(),
                request.getProducer().getProducerId(),
                request.getProducer().getEpoch(),
                request.getProducer().getSequence(),
                request.getBatch().getCount(),
                request.getBatch().getCrc32C(),
                BatchCompression.compress(bytes.asReadOnlyByteBuffer(), policy.codec()),
                condition(request),
                request.getWriterEpoch());
    }

    static String logOf(AppendRequest request) {
        return request.getLog().isEmpty() ? request.getGuardedLog() : request.getLog();
    }

    void count(AppendRequest appended) {
        metrics.appendedRecords.inc(appended.getBatch().getCount());
        metrics.appendedBytes.inc(appended.getBatch().getRecords().size());
    }

    private long condition(AppendRequest request) {
        if (request.hasExpectedOffset()) {
            return request.getExpectedOffset(); // such a batch cannot be appended twice anyway
        }
        return request.getProducer().hasBeganAt() && request.getProducer().getSequence() == 0 && logs.stateVersion() > 1
                ? AppendItem.producerBeganAt(request.getProducer().getBeganAt())
                : Command.ANY_OFFSET;
    }

    private long deadlineNanos(@Nullable Deadline callDeadline) {
        long left = timeoutNanos;
        if (callDeadline != null) {
            long callLeft = callDeadline.timeRemaining(TimeUnit.NANOSECONDS);
            left = Math.min(left, callLeft - Math.min(ANSWER_MARGIN_NANOS, callLeft / 4));
        }
        return System.nanoTime() + left;
    }

    private static final class Once implements Runnable {
        private final Runnable action;
        private final AtomicBoolean done = new AtomicBoolean();

        Once(Runnable action) {
            this.action = action;
        }

        @Override
        public void run() {
            if (done.compareAndSet(false, true)) {
                action.run();
            }
        }
    }
}
