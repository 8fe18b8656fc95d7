package io.walnut.client;

import io.walnut.protocol.v1.StatusResponse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Spreads readers over the voters that are up and have caught up. It learns which these are from a poll: a status request to every
 * known node, in the background, at most once a second and only while readers ask. A reader never waits for a poll. Without a
 * recent one, it uses the node of the {@link Router}. Thread-safe.
 *
 * <p>A member is skipped if it is not ready, lags behind, runs another version, or has a slow or damaged disk. One that fails, or does
 * not begin to answer a read within 200 ms, is avoided for 30 s. A poll counts as recent for 10 s. Reads with a token or a bound on
 * staleness are not spread, because another member could show fewer records than the previous read. Tails do not move back to a member
 * that has restarted; only new readers use it.
 */
final class ReadBalancer {
    private static final long POLL_EVERY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long POLL_VALID_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long AVOID_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Transport transport;
    private final Router router;
    private final boolean enabled;

    // Guarded by this.
    private final Map<String, Long> avoidedSince = new HashMap<>();
    private List<String> usable = List.of();
    private boolean polling;
    private long polledNanos;
    private long lastReadNanos;

    /** The commit index in the last poll. A member that has not applied it by the next one is lagging. */
    private long committed;

    /** Starts at random, so that clients with one reader each do not all choose the same member. */
    private int turn = ThreadLocalRandom.current().nextInt();

    ReadBalancer(Transport transport, Router router, boolean enabled) {
        this.transport = transport;
        this.router = router;
        this.enabled = enabled;
        this.polledNanos = transport.clock().nanoTime() - POLL_VALID_NANOS;
        this.lastReadNanos = polledNanos;
    }

    /** Returns the member for a read, or null to ask the router. An occasional read is not worth a poll and its connections. */
    @Nullable
    String forRead() {
        return isFrequentRead() ? nextMember() : null;
    }

    private synchronized boolean isFrequentRead() {
        long before = lastReadNanos;
        lastReadNanos = transport.clock().nanoTime();
        return lastReadNanos - before < POLL_VALID_NANOS;
    }

    /** Returns the member whose turn it is, or null if no member is known to be usable. Does not wait. */
    @Nullable
    String nextMember() {
        if (!enabled || router.discovering || router.size() < 2) {
            return null;
        }
        if (beginPoll()) {
            poll();
        }
        return takeTurn();
    }

    private synchronized @Nullable String takeTurn() {
        return usable.isEmpty() || pollAgeNanos() >= POLL_VALID_NANOS
                ? null
                : usable.get(Math.floorMod(turn++, usable.size()));
    }

    /** Gives a member no readers for a while, because it has failed or was too slow. */
    synchronized void avoid(String endpoint) {
        avoidedSince.put(endpoint, transport.clock().nanoTime());
        usable = usable.stream().filter(other -> !other.equals(endpoint)).toList();
    }

    private synchronized boolean isAvoided(String endpoint) {
        return avoidedSince.containsKey(endpoint);
    }

    private long pollAgeNanos() {
        return transport.clock().nanoTime() - polledNanos;
    }

    private synchronized boolean beginPoll() {
        if (polling || pollAgeNanos() < POLL_EVERY_NANOS) {
            return false;
        }
        long now = transport.clock().nanoTime();
        avoidedSince.values().removeIf(since -> now - since >= AVOID_NANOS);
        polling = true;
        return true;
    }

    /** Runs outside the monitor, because opening a connection can block. */
    private void poll() {
        String reference = router.target();
        List<String> endpoints = router.known();
        Map<String, StatusResponse> answers = new ConcurrentHashMap<>();
        CompletableFuture<?>[] calls = endpoints.stream()
                .filter(endpoint -> endpoint.equals(reference) || !isAvoided(endpoint))
                .map(endpoint -> MemberDiscovery.status(transport, endpoint).whenComplete((status, failure) -> {
                    if (status != null) {
                        answers.put(endpoint, status);
                    } else {
                        avoid(endpoint);
                        transport.forgetFailure(endpoint); // or gRPC would keep trying to connect
                    }
                }))
                .toArray(CompletableFuture<?>[]::new);
        CompletableFuture<?> unused = CompletableFuture.allOf(calls)
                .whenComplete((none, failure) -> endPoll(endpoints, answers, answers.get(reference)));
    }

    /** @param reference the answer of the node that other calls go to */
    private synchronized void endPoll(
            List<String> endpoints, Map<String, StatusResponse> answers, @Nullable StatusResponse reference) {
        List<String> found = new ArrayList<>();
        Set<String> nodeIds = new HashSet<>(); // two endpoints may reach the same node
        long highest = 0;
        for (String endpoint : endpoints) {
            StatusResponse status = answers.get(endpoint);
            if (status != null && reference != null && canStandIn(status, reference)) {
                highest = Math.max(highest, status.getCommitIndex());
                if (isHealthyVoter(status)
                        && status.getAppliedIndex() >= committed
                        && !isAvoided(endpoint)
                        && nodeIds.add(status.getNodeId())) {
                    found.add(endpoint);
                }
            }
        }
        usable = found;
        committed = highest;
        polledNanos = transport.clock().nanoTime();
        polling = false;
    }

    /** An endpoint may belong to another cluster by mistake, and during an upgrade a member may not know every option of a read. */
    private static boolean canStandIn(StatusResponse status, StatusResponse reference) {
        return status.getClusterId().equals(reference.getClusterId())
                && status.getVersion().equals(reference.getVersion());
    }

    private static boolean isHealthyVoter(StatusResponse status) {
        return (status.getRole().equals("leader") || status.getRole().equals("follower"))
                && status.getNotReady().isEmpty()
                && !status.getStorageSlow()
                && status.getDamagedPlaces() == 0;
    }
}
