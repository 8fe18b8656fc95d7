package io.walnut.client;

import io.walnut.protocol.v1.ErrorCode;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a call makes its next attempt after a failure that is worth one, and tells the router about the failure. If the
 * failed node named another node as the leader, that one is asked at once; otherwise the pauses grow. Not thread-safe.
 */
final class RetrySchedule {
    /** Redirects followed in a row without a pause. If there are more, the nodes do not agree on a leader yet. */
    private static final int MAX_HOPS = 2;

    private final Transport transport;
    private final Router router;
    private final LeaderSearch search;
    private final @Nullable Runnable onLeaderFound;
    private int pauses;
    private int hops;
    private boolean searched;
    private @Nullable AuthFailover round;

    RetrySchedule(ClusterAccess cluster) {
        this(cluster, null);
    }

    /** @param onLeaderFound if not null, the first failure that names no leader begins a {@link LeaderSearch} */
    RetrySchedule(ClusterAccess cluster, @Nullable Runnable onLeaderFound) {
        this.search = cluster.search();
        this.onLeaderFound = onLeaderFound;
        this.transport = cluster.transport();
        this.router = cluster.router();
    }

    /** Returns the node for the next attempt. */
    String target() {
        if (round == null) {
            return router.target();
        }
        String next = round.next().orElseGet(router::target);
        transport.forgetFailure(next); // each node gets one attempt, which must be a real one
        return next;
    }

    /** To be called before {@link #pauseMillisAfter}. Returns a refusal that no other node will overrule, or null to go on. */
    @Nullable
    WalnutException finalRefusal(String endpoint, WalnutException failure, String leaderAddress) {
        AuthFailover current = round == null && ClientErrors.isRefusal(failure) ? new AuthFailover(router) : round;
        if (current == null) {
            return null;
        }
        boolean knowsAll = !router.discovering;
        current.add(endpoint, failure, leaderAddress);
        round = current.next().isPresent() ? current : null;
        return round == null && knowsAll ? current.verdict() : null;
    }

    /** Drops what an earlier call has learned about refusals. */
    void forgetRefusals() {
        round = null;
    }

    /**
     * Returns the pause before the next attempt in milliseconds, or 0 if the next node is to be asked at once.
     *
     * @param leaderAddress the leader according to the failed node; empty if it named none
     */
    long pauseMillisAfter(String endpoint, WalnutException failure, String leaderAddress) {
        if (ClientErrors.isRefusal(failure)) {
            transport.failed(endpoint);
            if (failure
                    instanceof
                    WalnutException.Unauthenticated) { // a missing permission is no reason to divert other calls
                router.failed(endpoint, "", failure);
            }
            return round == null ? Backoff.millis(pauses++, transport.clock()) : 0;
        }
        if (isRedirected(endpoint, failure, leaderAddress) && hops++ < MAX_HOPS) {
            return 0;
        }
        hops = 0;
        long askedMillis = failure instanceof WalnutException.Overloaded overloaded
                ? overloaded.retryAfter().toMillis()
                : 0;
        // Added, so that clients which got the same hint do not all return at once.
        return askedMillis + Backoff.millis(pauses++, transport.clock());
    }

    private boolean isRedirected(String endpoint, WalnutException failure, String leaderAddress) {
        if (failure.code() == ErrorCode.ERROR_CODE_OVERLOADED
                || failure.code() == ErrorCode.ERROR_CODE_STORAGE_FULL
                || failure.code() == ErrorCode.ERROR_CODE_ARCHIVE_UNAVAILABLE
                || failure.code() == ErrorCode.ERROR_CODE_CHECKSUM_MISMATCH) {
            // This is the right node, but it cannot serve the call at the moment.
            return false;
        }
        if (leaderAddress.isEmpty()) {
            transport.failed(endpoint);
            if (onLeaderFound != null && !searched) {
                searched = true;
                // A leader that left an append unanswered may still say that it leads. A node that refused it may win.
                search.after(failure.mayHaveBeenApplied() ? endpoint : "", onLeaderFound);
            }
        } else if (router.isAlias(endpoint) && transport.cannotConnect(router.endpointOf(leaderAddress, endpoint))) {
            transport.reconnect(endpoint); // a load balancer may choose the leader next time
        }
        return router.failed(endpoint, leaderAddress, failure);
    }

    /** Returns the pause in milliseconds before the same node is asked again. */
    long pauseMillisBeforeSameNode(String endpoint) {
        transport.failed(endpoint);
        return Backoff.millis(pauses++, transport.clock());
    }

    /** Starts again with the shortest pause, after a success. */
    void reset() {
        forgetRefusals();
        searched = false;
        pauses = 0;
        hops = 0;
    }
}
