package io.walnut.simulation.workload;

import io.walnut.node.simulation.Scheduler;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.cluster.SimulatedStore;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.Situations;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;

/** Three simulated nodes without faults, for a test that repeats what a seed has found. The first node leads. */
public final class CalmCluster {
    private CalmCluster() {}

    /** Also sets up, because JUnit calls each method in another thread, and a scheduler belongs to one. */
    public static void run(Path directory, Consumer<Scene> startClients) throws IOException {
        try (var scheduler = new Scheduler(1);
                var group = new ScriptedGroup(
                        scheduler,
                        new SimulatedStore(scheduler),
                        new Model(new Situations(), scheduler::say),
                        new UUID(0, 1).toString(),
                        Map.of(),
                        directory)) {
            var scene = new Scene(group);
            scene.calm = true;
            for (SimulatedNode node : group.nodes) {
                node.start();
            }
            scheduler.runFor(Duration.ofSeconds(2));
            group.elect(group.nodes.getFirst());
            startClients.accept(scene);
            scene.awaitClients();
        }
    }
}
