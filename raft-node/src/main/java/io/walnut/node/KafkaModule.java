package io.walnut.node;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.security.AccessControl;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.service.cluster.ForwardedCalls;
import java.io.IOException;
import java.util.ServiceLoader;
import java.util.function.Consumer;

/** Starts the Kafka ports. The module {@code walnut-kafka} provides this service, so that embedded logs need none of Kafka's jars. */
public interface KafkaModule {
    /** The parts of a node that the ports use. */
    record NodeParts(
            NodeConfig config,
            NodeService service,
            ClusterOperations cluster,
            ForwardedCalls forwarded,
            AccessControl access,
            NodeMetrics metrics) {}

    /**
     * Opens the ports.
     *
     * @param opened receives everything that must be closed. The node closes it in reverse order, also if this method fails
     */
    void start(NodeParts node, Consumer<AutoCloseable> opened) throws IOException;

    /** Returns the implementation on the class path. */
    static KafkaModule load() throws StartException {
        return ServiceLoader.load(KafkaModule.class, KafkaModule.class.getClassLoader())
                .findFirst()
                .orElseThrow(
                        () -> new StartException(
                                "kafka.port is set, but io.walnut:walnut-kafka is not on the class path; add it, or remove the setting"));
    }
}
