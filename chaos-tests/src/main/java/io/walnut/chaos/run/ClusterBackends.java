package io.walnut.chaos.run;

import io.walnut.chaos.cluster.ClusterBackend;
import io.walnut.chaos.cluster.ContainerCluster;
import io.walnut.chaos.cluster.NamespaceCluster;
import io.walnut.chaos.cluster.ProcessCluster;
import io.walnut.chaos.cluster.TieredCluster;
import io.walnut.chaos.cluster.UpgradeCluster;
import io.walnut.chaos.sim.InProcessCluster;
import java.util.List;

/** Lists all kinds of clusters and finds them by name. */
public final class ClusterBackends {
    private static final List<ClusterBackend> ALL = List.of(
            new ProcessCluster.Kind(),
            new NamespaceCluster.Kind(),
            new ContainerCluster.Kind(),
            new InProcessCluster.Kind(),
            new UpgradeCluster.Kind(),
            new TieredCluster.Kind());

    private ClusterBackends() {}

    public static List<ClusterBackend> all() {
        return ALL;
    }

    /**
     * Returns the backend with this name.
     *
     * @throws IllegalArgumentException if there is none
     */
    public static ClusterBackend named(String name) {
        return ALL.stream()
                .filter(backend -> backend.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no backend '" + name + "'; there are "
                        + ALL.stream().map(ClusterBackend::name).toList()));
    }
}
