package io.walnut.node;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.TracingConfig;
import io.walnut.node.metrics.Tracing;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.transport.TraceFields;
import io.walnut.node.support.BuildVersion;
import java.util.stream.Stream;

/** Connects tracing to the configuration and to the peer port. */
final class NodeTracing {
    private NodeTracing() {}

    static Tracing start(NodeConfig config) {
        TracingConfig tracing = config.tracing();
        var origin = new Tracing.Origin(config.clusterId(), config.nodeId(), BuildVersion.version());
        return tracing.endpoint()
                .map(endpoint -> Tracing.start(endpoint, tracing.sampleRate(), tracing.maxRate(), origin))
                .orElse(Tracing.OFF);
    }

    /** Makes a member continue the traces of its leader. */
    static RaftOptions asFollower(RaftOptions options, Tracing tracing) {
        return tracing.isOn()
                ? options.withPeerCalls(
                        Stream.concat(Stream.of(TraceFields.receiver(tracing)), options.peerCalls().stream())
                                .toList())
                : options;
    }
}
