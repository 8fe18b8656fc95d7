package io.walnut.chaos.sim;

import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.http.Health;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A node in this process. It can be stopped and started again with the same directory and ports. Thread-safe. */
final class InProcessNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(InProcessNode.class);

    private final NodeConfig config;
    private final PeerGate peers;

    private volatile @Nullable Node running;
    private volatile @Nullable Throwable failure;

    InProcessNode(NodeConfig config, PeerGate peers) {
        this.config = config;
        this.peers = peers;
    }

    NodeConfig config() {
        return config;
    }

    boolean runs() {
        return running != null;
    }

    synchronized void start() throws IOException {
        if (running != null) {
            return;
        }
        failure = null;
        try {
            running = Node.start(config, options -> options.withPeerCalls(List.of(peers)), this::failed);
        } catch (StartException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Called when the node has failed for good. In production it would exit its process; here it is closed. */
    private synchronized void failed(Throwable cause) {
        LOG.error("node={} has failed and is closed", config.nodeId(), cause);
        failure = cause;
        closeNode();
    }

    synchronized void stop() throws IOException {
        Node node = running;
        if (node == null) {
            return;
        }
        running = null;
        try {
            node.stop();
        } catch (InterruptedException e) {
            node.close();
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while stopping " + config.nodeId(), e);
        }
    }

    /** Returns why the node is not ready to serve; empty if it is. */
    Optional<String> notReady() {
        Node node = running;
        Throwable cause = failure;
        if (cause != null) {
            return Optional.of(config.nodeId() + " has failed: " + cause);
        }
        if (node == null) {
            return Optional.of(config.nodeId() + " is not running");
        }
        Health health = node.health();
        return health.ready() ? Optional.empty() : Optional.of(config.nodeId() + ": " + health.reason());
    }

    private void closeNode() {
        Node node = running;
        running = null;
        if (node != null) {
            node.close();
        }
    }

    /** Closes the node at once, without a transfer of leadership. */
    @Override
    public synchronized void close() {
        closeNode();
    }
}
