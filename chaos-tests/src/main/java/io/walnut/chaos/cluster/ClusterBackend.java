package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.network.Network;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/** A kind of cluster that a run can create. */
public interface ClusterBackend {
    /** Returns the name that selects this backend. */
    String name();

    /** Returns a description in one sentence. */
    String text();

    /** Returns what this machine lacks for this backend, and how to get it; empty if it lacks nothing. */
    Optional<String> missing();

    /** Returns the abilities of such a cluster, and the types of {@link Network.Trouble} that its network can make. */
    Set<Class<?>> abilities();

    /**
     * Creates a cluster without starting its nodes.
     *
     * @param directory for everything that the cluster writes; absent or empty
     * @param seed of the cluster's random choices, such as some settings of its nodes
     * @param kafka whether the nodes have a Kafka port and, unless they begin with an older release, a port for records over HTTP
     */
    Cluster create(Path directory, int nodes, long seed, boolean kafka) throws IOException;

    /**
     * Returns this backend with a fixed client port for the first node.
     *
     * @throws IllegalArgumentException if its ports cannot be chosen
     */
    default ClusterBackend withFirstPort(int port) {
        throw new IllegalArgumentException("the ports of the backend '" + name()
                + "' cannot be chosen; leave out --port, or use the backend 'process'");
    }

    /** Creates a cluster without Kafka ports. */
    default Cluster create(Path directory, int nodes, long seed) throws IOException {
        return create(directory, nodes, seed, false);
    }

    /** Creates a cluster with the seed 0. */
    default Cluster create(Path directory, int nodes) throws IOException {
        return create(directory, nodes, 0);
    }
}
