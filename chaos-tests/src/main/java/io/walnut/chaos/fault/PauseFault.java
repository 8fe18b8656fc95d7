package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Processes;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Suspends nodes, like a long garbage collection, and lets them continue when it is healed. */
record PauseFault(NodeSelection victims) implements NodeFault<Processes> {
    static List<Fault> all() {
        return NodeFault.forEachVictims(PauseFault::new);
    }

    @Override
    public String kind() {
        return "pause";
    }

    @Override
    public FaultClass faultClass() {
        return FaultClass.PAUSE;
    }

    @Override
    public Class<Processes> ability() {
        return Processes.class;
    }

    @Override
    public Optional<RecoveryBound> recoveryBound() {
        return Optional.of(RecoveryBound.AFTERWARDS);
    }

    @Override
    public void hit(Processes processes, List<Node> nodes) throws IOException {
        for (Node node : nodes) {
            processes.pause(node);
        }
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        Processes processes = cluster.ability(Processes.class).orElseThrow();
        for (Node node : cluster.nodes()) {
            processes.resume(node);
        }
    }
}
