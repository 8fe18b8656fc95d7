package io.walnut.chaos.sim;

import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.http.Health;
import io.walnut.node.raft.LogView;
import io.walnut.node.raft.RaftMember;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A node in this process. It can be stopped and started again with the same directory and ports. Thread-safe. */
final class InProcessNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(InProcessNode.class);

    private final NodeConfig config;
    private final PeerGate peers;
    private final BiConsumer<LogView, LogInfo> onApplied;
    final NodeMachine machine;

    private volatile @Nullable Node running;
    private volatile @Nullable Throwable failure;

    /** @param onApplied called while this node leads, by the thread that has applied a change to a log */
    InProcessNode(NodeConfig config, PeerGate peers, InstantSource clock, BiConsumer<LogView, LogInfo> onApplied) {
        this.config = config;
        this.peers = peers;
        this.onApplied = onApplied;
        this.machine = new NodeMachine(clock);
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
            Node node = Node.start(
                    config, options -> options.withPeerCalls(List.of(peers)).withEnvironment(machine), this::failed);
            watch(node.member());
            running = node;
        } catch (StartException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void watch(RaftMember member) {
        LogView logs = member.logs();
        logs.addListener(new LogStateMachine.Listener() {
            @Override
            public void changed(long logId) {
                if (member.isReadyLeader()) {
                    logs.pages().state().logs().describe(logId).ifPresent(log -> onApplied.accept(logs, log));
                }
            }
        });
    }

    /** Returns the member of the Raft group; empty unless the node runs. */
    Optional<RaftMember> raft() {
        return Optional.ofNullable(running).map(Node::member);
    }

    /** Ends a node that is cut off. Its threads cannot be killed, so this closes it, and then undoes what closing has written. */
    synchronized void crash() throws IOException {
        if (running != null) {
            CrashImage image;
            try {
                image = CrashImage.of(config.dataDir());
            } finally {
                closeNode();
            }
            image.restore();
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
            return Optional.of(config.nodeId() + " is not running; start it first");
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
