package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.network.Network;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * A cluster under test. What else can be done to its nodes depends on the kind of cluster, and is found with {@link #ability}:
 * {@link Processes}, {@link Network}, {@link Disks}, {@link DataFiles} and others. Clusters and their abilities are thread-safe.
 */
public interface Cluster extends AutoCloseable {
    /**
     * A node of the cluster.
     *
     * @param endpoint where clients connect, {@code host:port}
     * @param kafkaEndpoint where Kafka clients connect; empty if the node has no Kafka port. The node's rack is its id
     * @param httpUrl where records are served over HTTP; empty if they are not
     */
    record Node(String id, String endpoint, String kafkaEndpoint, String httpUrl) {
        public Node(String id, String endpoint, String kafkaEndpoint) {
            this(id, endpoint, kafkaEndpoint, "");
        }

        public Node(String id, String endpoint) {
            this(id, endpoint, "");
        }
    }

    /** Returns the name of the backend that created this cluster. */
    String kind();

    /** Returns all nodes, running or not, always in the same order. */
    List<Node> nodes();

    /** Returns the ability of this type; empty if this kind of cluster does not have it. */
    <A> Optional<A> ability(Class<A> ability);

    /** Starts a node and returns before it is ready. Does nothing if it runs. */
    void start(Node node) throws IOException;

    /** Starts all nodes that do not run, and returns before they are ready. */
    default void startAll() throws IOException {
        for (Node node : nodes()) {
            start(node);
        }
    }

    /**
     * Waits until all nodes are ready to serve.
     *
     * @throws IOException if one has ended or is not ready in time; the message quotes what the node printed
     */
    void awaitReady(Duration timeout) throws IOException, InterruptedException;

    /** Stops all nodes and releases what they use of the machine. The nodes' data and output stay. */
    @Override
    void close() throws IOException;

    /** Returns the endpoints of all nodes, separated by commas. */
    default String endpoints() {
        return nodes().stream().map(Node::endpoint).collect(Collectors.joining(","));
    }
}
