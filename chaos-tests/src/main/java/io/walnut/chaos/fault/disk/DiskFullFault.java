package io.walnut.chaos.fault.disk;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Disks;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.NodeFault;
import io.walnut.chaos.fault.NodeSelection;
import java.io.IOException;
import java.util.List;

/** Fills the nodes' disks to the last block, with files that are not Walnut's, and deletes those when it is healed. */
public record DiskFullFault(NodeSelection victims) implements NodeFault<Disks> {
    public static List<Fault> all() {
        return NodeFault.forEachVictims(DiskFullFault::new);
    }

    @Override
    public String kind() {
        return "disk-full";
    }

    @Override
    public FaultClass faultClass() {
        return FaultClass.DISK_FULL;
    }

    @Override
    public Class<Disks> ability() {
        return Disks.class;
    }

    @Override
    public void hit(Disks disks, List<Node> nodes) throws IOException {
        for (Node node : nodes) {
            disks.fill(node);
        }
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        Disks disks = cluster.ability(Disks.class).orElseThrow();
        for (Node node : cluster.nodes()) {
            disks.free(node);
        }
    }
}
