package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Restarts;
import io.walnut.chaos.cluster.Versions;
import java.io.IOException;
import java.util.List;
import java.util.Random;

/** Restarts one node with the new version. Other faults thus meet two versions together, until the last node is upgraded. */
final class UpgradeFault extends NamedFault {
    private UpgradeFault() {
        super("upgrade", FaultClass.UPGRADE, Versions.class, Restarts.class);
    }

    static List<Fault> all() {
        return List.of(new UpgradeFault());
    }

    @Override
    public boolean overWhenBegun() {
        return true;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException {
        Versions versions = cluster.ability(Versions.class).orElseThrow();
        List<Node> old = versions.old();
        if (old.isEmpty()) {
            return List.of();
        }
        Node node = old.get(random.nextInt(old.size()));
        cluster.ability(Restarts.class).orElseThrow().stop(node);
        versions.upgrade(node);
        cluster.start(node);
        return List.of(node.id());
    }
}
