package io.walnut.chaos.fault.disk;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Disks;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.NamedFault;
import io.walnut.chaos.fault.NodeSelection;
import io.walnut.chaos.fault.RecoveryBound;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/** Makes the leader's disk hang: its writes and syncs do not return until the fault is healed. All processes stay healthy. */
public final class FrozenDiskFault extends NamedFault {
    public FrozenDiskFault() {
        super("frozen-disk-leader", FaultClass.HUNG_DISK, Disks.class);
    }

    public static List<Fault> all() {
        return List.of(new FrozenDiskFault());
    }

    @Override
    public Optional<RecoveryBound> recoveryBound() {
        return Optional.of(RecoveryBound.THROUGHOUT);
    }

    /** Comes alone, because a process that waits for its disk cannot be killed. */
    @Override
    public boolean comesAlone() {
        return true;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException {
        Node leader = NodeSelection.LEADER.of(cluster, random).getFirst();
        cluster.ability(Disks.class).orElseThrow().freeze(leader);
        return List.of(leader.id());
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        Disks disks = cluster.ability(Disks.class).orElseThrow();
        for (Node node : cluster.nodes()) {
            disks.thaw(node);
        }
    }
}
