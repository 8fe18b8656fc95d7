package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Leader;
import io.walnut.chaos.cluster.Restarts;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;

/** Restarts all nodes one after another. */
final class RollingRestartFault extends NamedFault {
    /** How long to wait until a restarted node knows the leader; after that the next node is restarted in any case. */
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    RollingRestartFault() {
        super("rolling-restart", FaultClass.ROLLING_RESTART, Restarts.class);
    }

    static List<Fault> all() {
        return List.of(new RollingRestartFault());
    }

    @Override
    public boolean overWhenBegun() {
        return true;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        Restarts restarts = cluster.ability(Restarts.class).orElseThrow();
        for (Node node : cluster.nodes()) {
            restarts.stop(node);
            cluster.start(node);
            Leader.awaitKnownTo(cluster, node, PATIENCE);
        }
        return cluster.nodes().stream().map(Node::id).toList();
    }
}
