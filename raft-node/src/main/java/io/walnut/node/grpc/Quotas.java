package io.walnut.node.grpc;

import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.rate.RateLimiter;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Principal;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Holds requests to the quotas of their client and their log. A request that is only a little early waits, which slows a stream
 * down without making its client send anything twice; others are refused. The methods block. Thread-safe.
 */
final class Quotas implements ServerInterceptor {
    private static final Metadata.Key<String> HEADER =
            Metadata.Key.of("walnut-client-id", Metadata.ASCII_STRING_MARSHALLER);
    private static final Pattern ID = Pattern.compile("[A-Za-z0-9._-]{1,64}");
    private static final Context.Key<String> CLIENT = Context.keyWithDefault("client", "");
    private static final long LONGEST_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final NodeConfig.ClientQuota limits;
    private final NodeMetrics metrics;

    // Guarded by this. A user is the name of a client or the id of a log.
    private final RateLimiter requests = new RateLimiter(System::nanoTime);
    private final RateLimiter bytes = new RateLimiter(System::nanoTime);
    private final RateLimiter readBytes = new RateLimiter(System::nanoTime);

    /** A batch for a log. */
    record Use(LogInfo log, LogPolicy policy, long bytes) {}

    private record Charge(RateLimiter quota, Object user, String name, long perSecond, long amount, String unit) {}

    Quotas(NodeConfig.ClientQuota limits, NodeMetrics metrics) {
        this.limits = limits;
        this.metrics = metrics;
    }

    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
        if (limits.equals(NodeConfig.ClientQuota.NONE)) {
            return next.startCall(call, headers);
        }
        String id = headers.get(HEADER);
        // A client that has proved its name cannot escape its quota under another.
        Principal who = AuthorizedCall.caller().map(Caller::who).orElse(Principal.ANYONE);
        String client = !who.equals(Principal.ANYONE)
                ? who.toString()
                : id != null && ID.matcher(id).matches()
                        ? id
                        : String.valueOf(call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR));
        return Contexts.interceptCall(Context.current().withValue(CLIENT, client), call, headers, next);
    }

    /** Whether {@link #admit} has anything to count. */
    boolean applyTo(Use use) {
        return !limits.equals(NodeConfig.ClientQuota.NONE)
                || use.policy.maxAppendsPerSecond() > 0
                || use.policy.maxBytesPerSecond() > 0;
    }

    /** Counts a request of the current client, once for each batch that it appends. A refused request costs nothing. */
    void admit(List<Use> uses) throws RequestException {
        String client = CLIENT.get();
        List<Charge> charges = new ArrayList<>();
        if (limits.requests() > 0) {
            charges.add(new Charge(
                    requests,
                    client,
                    client,
                    limits.requests(),
                    Math.max(1, uses.size()),
                    "requests per second (quota.client-requests)"));
        }
        for (Use use : uses) {
            if (limits.bytes() > 0) {
                charges.add(new Charge(
                        bytes, client, client, limits.bytes(), use.bytes, "bytes per second (quota.client-bytes)"));
            }
            if (use.policy.maxAppendsPerSecond() > 0) {
                charges.add(new Charge(
                        requests,
                        use.log.id(),
                        use.log.name(),
                        use.policy.maxAppendsPerSecond(),
                        1,
                        "appends per second"));
            }
            if (use.policy.maxBytesPerSecond() > 0) {
                charges.add(new Charge(
                        bytes,
                        use.log.id(),
                        use.log.name(),
                        use.policy.maxBytesPerSecond(),
                        use.bytes,
                        "bytes per second"));
            }
        }
        if (!charges.isEmpty()) {
            pause(charge(charges));
        }
    }

    private synchronized long charge(List<Charge> charges) throws RequestException {
        long longest = 0;
        for (Charge charge : charges) {
            long wait = charge.quota.waitNanos(charge.user, charge.perSecond);
            if (wait > LONGEST_WAIT_NANOS) {
                metrics.quotaRefused.inc();
                int waitMs = Math.clamp(TimeUnit.NANOSECONDS.toMillis(wait), 0, Integer.MAX_VALUE);
                throw new RequestException(ErrorDetail.newBuilder()
                        .setCode(ErrorCode.ERROR_CODE_OVERLOADED)
                        .setRetryAfterMs(waitMs)
                        .setMessage("%s '%s' has exceeded its quota of %d %s; try again in %d ms, or raise the quota"
                                .formatted(
                                        charge.user instanceof Long ? "log" : "client",
                                        charge.name,
                                        charge.perSecond,
                                        charge.unit,
                                        waitMs))
                        .build());
            }
            longest = Math.max(longest, wait);
        }
        charges.forEach(charge -> charge.quota.spend(charge.user, charge.perSecond, charge.amount));
        return longest;
    }

    /** Waits for a moment if the current client has read too much. Returns whether it may read on. */
    boolean mayRead() throws RequestException {
        if (limits.bytes() == 0) {
            return true;
        }
        long wait;
        synchronized (this) {
            wait = readBytes.waitNanos(CLIENT.get(), limits.bytes());
        }
        pause(Math.min(wait, LONGEST_WAIT_NANOS));
        return wait <= LONGEST_WAIT_NANOS;
    }

    void read(long amount) {
        if (limits.bytes() > 0) {
            synchronized (this) {
                readBytes.spend(CLIENT.get(), limits.bytes(), amount);
            }
        }
    }

    private void pause(long nanos) throws RequestException {
        if (nanos > 0) {
            metrics.quotaDelayed.inc();
            try {
                TimeUnit.NANOSECONDS.sleep(nanos);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw RequestException.of(ErrorCode.ERROR_CODE_UNAVAILABLE, "this node is stopping");
            }
        }
    }
}
