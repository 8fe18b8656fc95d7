package io.walnut.cli.local;

import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/** Waits until the nodes of a local cluster are ready, and finds out why others are not. */
final class ReadyWait {
    private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration NOTICE_INTERVAL = Duration.ofSeconds(20);
    private static final Duration SILENCE = Duration.ofSeconds(20);
    private static final long PROBE_INTERVAL_NANOS = 50_000_000L;

    private final String clusterId;
    private final List<NodeProcess> nodes;

    ReadyWait(String clusterId, Collection<NodeProcess> nodes) {
        this.clusterId = clusterId;
        this.nodes = List.copyOf(nodes);
    }

    /**
     * Waits until every node is ready, or has ended, or cannot become ready because a majority has ended.
     *
     * @param notice called now and then with the ids of the nodes that are still awaited
     * @return for each node that is not ready, its id and the reason in one line
     */
    Map<String, String> await(Duration timeout, Consumer<List<String>> notice)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        long nextNotice = System.nanoTime() + NOTICE_INTERVAL.toNanos();
        var waiting = new ArrayList<>(nodes);
        var notReady = new TreeMap<String, String>();
        var silentSince = new HashMap<String, Long>();
        var clients = new HashMap<NodeProcess, Walnut>();
        try {
            while (!waiting.isEmpty()) {
                for (NodeProcess node : List.copyOf(waiting)) {
                    if (node.running().isEmpty()) {
                        waiting.remove(node);
                        notReady.put(node.id(), "node " + node.id() + " ended: " + lastWord(node));
                        continue;
                    }
                    NodeProcess.Answer answer;
                    try {
                        answer = ask(node, clients);
                    } catch (WalnutException.Unauthenticated
                            | WalnutException.PermissionDenied
                            | UncheckedIOException e) {
                        waiting.remove(node);
                        notReady.put(node.id(), "node " + node.id() + " cannot be used: " + e.getMessage());
                        continue;
                    }
                    if (answer != NodeProcess.Answer.NONE) {
                        silentSince.remove(node.id());
                    }
                    if (answer == NodeProcess.Answer.READY && isItself(client(node, clients), node.layout())) {
                        waiting.remove(node);
                    } else if (answer == NodeProcess.Answer.NONE
                            && System.nanoTime() - silentSince.computeIfAbsent(node.id(), _ -> System.nanoTime())
                                    > SILENCE.toNanos()) {
                        waiting.remove(node);
                        notReady.put(node.id(), silent(node));
                    }
                }
                boolean late = System.nanoTime() - deadline > 0;
                if (late || nodes.size() - notReady.size() < majority(nodes.size())) {
                    for (NodeProcess node : waiting) {
                        String why = late
                                ? " was not ready within " + timeout.toSeconds() + " s: "
                                : " cannot become ready without a majority: ";
                        notReady.put(
                                node.id(),
                                "node " + node.id() + why + ownReason(client(node, clients), node) + lastWord(node));
                    }
                    break;
                }
                if (!waiting.isEmpty() && System.nanoTime() - nextNotice > 0) {
                    notice.accept(waiting.stream().map(NodeProcess::id).toList());
                    nextNotice = System.nanoTime() + NOTICE_INTERVAL.toNanos();
                }
                LockSupport.parkNanos(PROBE_INTERVAL_NANOS);
            }
        } finally {
            clients.values().forEach(Walnut::close);
        }
        return notReady;
    }

    /** Each node is asked with its own certificate, if it has one, because there may be none for a client. */
    private static Walnut client(NodeProcess node, Map<NodeProcess, Walnut> clients) throws IOException {
        Walnut.Builder builder =
                Walnut.builder().endpoints(node.layout().endpoint()).deadline(STATUS_TIMEOUT);
        if (!clients.containsKey(node)) {
            ConfigFile.tls(node.layout()).ifPresent(builder::tls);
        }
        return clients.computeIfAbsent(node, _ -> builder.build());
    }

    private static NodeProcess.Answer ask(NodeProcess node, Map<NodeProcess, Walnut> clients)
            throws IOException, InterruptedException {
        if (ConfigFile.tls(node.layout()).isEmpty()) {
            return node.ask();
        }
        try {
            return client(node, clients)
                                    .status(node.layout().endpoint())
                                    .notReady()
                                    .isEmpty()
                            && node.hasOpenedAllPorts()
                    ? NodeProcess.Answer.READY
                    : NodeProcess.Answer.NOT_READY;
        } catch (WalnutException.Unauthenticated | WalnutException.PermissionDenied | WalnutException.Interrupted e) {
            throw e;
        } catch (WalnutException e) {
            return e.getCause() instanceof ConnectException ? NodeProcess.Answer.NOT_READY : NodeProcess.Answer.NONE;
        }
    }

    /** Returns how many nodes of a cluster must run for it to work. */
    static int majority(int nodes) {
        return nodes / 2 + 1;
    }

    /** Returns whether the answer comes from this node. If its process has ended, another cluster may answer on its port. */
    private boolean isItself(Walnut client, NodeLayout node) {
        try {
            ClusterStatus status = client.status(node.endpoint());
            return status.clusterId().equals(clusterId) && status.nodeId().equals(node.id());
        } catch (WalnutException e) {
            return false; // not ready yet, or not a node
        }
    }

    /** Returns why the node says that it is not ready, as the first part of a sentence. Empty if it does not say. */
    private static String ownReason(Walnut client, NodeProcess node) {
        try {
            String reason = client.status(node.layout().endpoint()).notReady();
            return reason.isEmpty() ? "" : reason + "; ";
        } catch (WalnutException e) {
            return "";
        }
    }

    private static String silent(NodeProcess node) throws IOException {
        long pid = node.running().map(ProcessHandle::pid).orElse(0L);
        return "node " + node.id() + " runs as process " + pid + " and does not answer; if it is suspended, continue it"
                + " with 'kill -CONT " + pid + "', or end it with 'kill -9 " + pid + "' and run 'up' again";
    }

    private static String lastWord(NodeProcess node) throws IOException {
        return node.lastWord() + " (its full output is in " + node.layout().outputFile() + ")";
    }
}
