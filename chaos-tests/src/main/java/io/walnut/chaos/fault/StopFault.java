package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Disks;
import io.walnut.chaos.cluster.Processes;
import io.walnut.chaos.cluster.Restarts;
import java.io.IOException;
import java.util.List;

/** Ends nodes in the middle of their work, and starts them again when it is healed. */
record StopFault<A>(String kind, NodeSelection victims, FaultClass faultClass, Class<A> ability, Stop<A> stop)
        implements NodeFault<A> {
    interface Stop<A> {
        void apply(A ability, List<Node> nodes) throws IOException;
    }

    /** Kills nodes without warning. */
    static List<Fault> kills() {
        return of("kill", FaultClass.KILL_ONE, FaultClass.KILL_MAJORITY, Processes.class, (processes, nodes) -> {
            for (Node node : nodes) {
                processes.kill(node);
            }
        });
    }

    /** Stops nodes in order. */
    static List<Fault> terminations() {
        return of("terminate", FaultClass.TERMINATION, FaultClass.TERMINATION, Restarts.class, (restarts, nodes) -> {
            for (Node node : nodes) {
                restarts.stop(node);
            }
        });
    }

    /** Cuts the power of nodes at the same moment: what their disks have not synced is lost. */
    static List<Fault> powerCuts() {
        return of("power-cut", FaultClass.POWER_CUT_ONE, FaultClass.POWER_CUT_ALL, Disks.class, Disks::cutPower);
    }

    private static <A> List<Fault> of(String kind, FaultClass one, FaultClass many, Class<A> ability, Stop<A> stop) {
        return NodeFault.forEachVictims(victims -> new StopFault<>(
                kind,
                victims,
                victims == NodeSelection.LEADER || victims == NodeSelection.ONE ? one : many,
                ability,
                stop));
    }

    @Override
    public void hit(A able, List<Node> nodes) throws IOException {
        stop.apply(able, nodes);
    }
}
