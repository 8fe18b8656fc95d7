package io.walnut.client;

import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Asks every known node once after a call was refused for its credentials or permissions, because the fault may lie with one node: its
 * certificate has expired, or its access file is out of date. Not thread-safe.
 */
final class AuthFailover {
    private final Router router;
    private final Set<String> asked = new HashSet<>();
    private final Map<String, WalnutException> refusals = new LinkedHashMap<>();
    private final Set<String> namedLeaders = new HashSet<>();
    /** True if a node has accepted the caller and may serve it later, as after an election. */
    private boolean hope;

    AuthFailover(Router router) {
        this.router = router;
    }

    /** Notes the failure of an attempt. The first one must be a refusal. */
    void add(String endpoint, WalnutException failure, String leaderAddress) {
        // The first node is asked again if the client may have had old files, or gRPC the result of an old handshake.
        if (!refusals.isEmpty() || failure instanceof WalnutException.PermissionDenied) {
            asked.add(endpoint);
        }
        if (ClientErrors.isRefusal(failure)) {
            refusals.put(endpoint, failure);
        } else if (failure instanceof WalnutException.NotLeader && !leaderAddress.isEmpty()) {
            router.learn(leaderAddress);
            namedLeaders.add(router.endpointOf(leaderAddress, endpoint));
        } else {
            hope |= failure.mayHaveBeenApplied() || failure.detail.getCodeValue() != 0;
        }
    }

    /** Returns the node to ask next, or nothing at the end of the round. */
    Optional<String> next() {
        return Stream.concat(Stream.of(router.target()), router.known().stream())
                .filter(endpoint -> !asked.contains(endpoint))
                .findFirst();
    }

    /** Returns the refusal if each node has refused, is unreachable, or follows a leader that has refused. Otherwise null. */
    @Nullable
    WalnutException verdict() {
        if (hope || !refusals.keySet().containsAll(namedLeaders)) {
            return null;
        }
        // The leader's reason matters most, and then that of a node which authenticated the client but denied the call.
        return Stream.of(
                        namedLeaders.stream().map(refusals::get),
                        refusals.values().stream().filter(WalnutException.PermissionDenied.class::isInstance),
                        refusals.values().stream())
                .flatMap(reasons -> reasons)
                .findFirst()
                .orElseThrow();
    }
}
