package io.walnut.chaos.fault.disk;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.DataFiles;
import io.walnut.chaos.cluster.Processes;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.NamedFault;
import io.walnut.chaos.fault.NodeSelection;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * Deletes everything that a node has. It returns under its old id with an empty disk, which the other nodes fill again. It must
 * not return before the others have everything that was acknowledged, so the files are deleted when the fault is healed, not
 * before.
 *
 * <p>Not thread-safe: a run has one nemesis.
 */
public final class DiskLostFault extends NamedFault {
    private Optional<Node> hit = Optional.empty();

    public DiskLostFault() {
        super("lose-disk", FaultClass.DISK_LOST, Processes.class, DataFiles.class);
    }

    public static List<Fault> all() {
        return List.of(new DiskLostFault());
    }

    @Override
    public boolean takesForGood() {
        return true;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException {
        Node node = NodeSelection.ONE.of(cluster, random).getFirst();
        hit = Optional.of(node);
        cluster.ability(Processes.class).orElseThrow().kill(node);
        return List.of(node.id());
    }

    @Override
    public void heal(Cluster cluster) throws IOException, InterruptedException {
        if (hit.isPresent()) {
            Rebuild.of(cluster, hit.get());
            hit = Optional.empty();
        }
    }
}
