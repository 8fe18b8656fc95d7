package io.walnut.client;

import io.grpc.Status;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.function.Consumer;

/**
 * Lets the tails of a client notice a silent node without a heartbeat per second for each of them, which would keep a node with
 * thousands of idle tails busy. Only the first few tails at a node ask for frequent heartbeats. The others ask for rare ones, and this
 * class ends them when the node has sent nothing to any tail for three seconds. After one second of silence it asks the node for its
 * status, because the tails with frequent heartbeats may have been closed, or their callers may not be reading. Thread-safe.
 */
final class TailHeartbeats {
    static final int FREQUENT_PER_NODE = 16;
    static final Duration FREQUENT = Duration.ofSeconds(1);

    /** Shorter than the time after which proxies usually end an idle call. */
    static final Duration RARE = Duration.ofSeconds(30);

    private static final int MISSED_BEATS = 3;

    private final Transport transport;

    /** The nodes that have tails. Guarded by this, as are their fields unless they are volatile. */
    private final Map<String, Node> nodes = new HashMap<>();

    private static final class Node {
        final String endpoint;
        final Set<Tail> frequent = new HashSet<>();
        final Set<Tail> rare = new HashSet<>();
        volatile boolean heard;
        boolean checking;
        int silentChecks;

        Node(String endpoint) {
            this.endpoint = endpoint;
        }
    }

    /** One tail call, from before it is opened until it is closed. */
    final class Tail {
        private final Node node;
        private final Duration interval;
        private final Consumer<WalnutException> onSilence;

        private Tail(Node node, Duration interval, Consumer<WalnutException> onSilence) {
            this.node = node;
            this.interval = interval;
            this.onSilence = onSilence;
        }

        /** Returns how often this call must ask for a heartbeat. */
        Duration interval() {
            return interval;
        }

        /** Returns for how long this call itself may be silent. */
        Duration longestSilence() {
            return interval.multipliedBy(MISSED_BEATS);
        }

        /** Notes that a message has arrived. */
        void heard() {
            node.heard = true;
        }

        /** May be called more than once. */
        void close() {
            remove(this);
        }
    }

    TailHeartbeats(Transport transport) {
        this.transport = transport;
    }

    /** @param onSilence ends the call. It runs in another thread, and must not block */
    synchronized Tail add(String endpoint, Consumer<WalnutException> onSilence) {
        Node node = nodes.computeIfAbsent(endpoint, Node::new);
        boolean frequent = node.frequent.size() < FREQUENT_PER_NODE;
        Tail tail = new Tail(node, frequent ? FREQUENT : RARE, onSilence);
        (frequent ? node.frequent : node.rare).add(tail);
        if (!frequent && !node.checking) {
            node.checking = true;
            node.silentChecks = 0;
            checkLater(node);
        }
        return tail;
    }

    private synchronized void remove(Tail tail) {
        Node node = tail.node;
        node.frequent.remove(tail);
        node.rare.remove(tail);
        if (node.frequent.isEmpty() && node.rare.isEmpty()) {
            nodes.remove(node.endpoint, node);
        }
    }

    private void checkLater(Node node) {
        transport.clock().runLater(FREQUENT.toMillis(), ForkJoinPool.commonPool(), () -> check(node));
    }

    /** Counts checks instead of measuring time, so that a pause of this process does not look like a silent node. */
    private void check(Node node) {
        boolean ask;
        List<Tail> ended = List.of();
        synchronized (this) {
            if (node.rare.isEmpty() || transport.isClosed()) {
                node.checking = false;
                return;
            }
            node.silentChecks = node.heard ? 0 : node.silentChecks + 1;
            node.heard = false;
            ask = node.silentChecks == 1;
            if (node.silentChecks == MISSED_BEATS) {
                node.silentChecks = 0;
                ended = List.copyOf(node.rare);
                ended.forEach(this::remove);
            }
            checkLater(node);
        }
        if (ask) {
            ask(node);
        }
        Duration silence = FREQUENT.multipliedBy(MISSED_BEATS);
        ended.forEach(tail -> tail.onSilence.accept(ClientErrors.noAnswer(node.endpoint, false, silence)));
    }

    private void ask(Node node) {
        CompletableFuture<?> unused = MemberDiscovery.status(transport, node.endpoint)
                .whenComplete((status, failure) -> {
                    // A refusal shows that the node is there, and a broken connection ends its tails anyway.
                    if (failure == null || Status.fromThrowable(failure).getCode() != Status.Code.DEADLINE_EXCEEDED) {
                        node.heard = true;
                    }
                });
    }
}
