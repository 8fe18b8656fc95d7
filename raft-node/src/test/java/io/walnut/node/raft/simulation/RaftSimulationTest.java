package io.walnut.node.raft.simulation;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Real members keep Raft's promises while disks, the network and the power fail. */
class RaftSimulationTest {
    @Test
    @Tag("full")
    void aFixedSeedKeepsThePromises() throws IOException {
        RaftSimulation.sweep(Duration.ZERO, Long.getLong("walnut.seed", 1));
    }

    @Test
    @Tag("slow")
    void newSeedsKeepThePromises() throws IOException {
        RaftSimulation.sweep(
                Duration.ofMinutes(Long.getLong("walnut.minutes", 10)),
                Long.getLong("walnut.seed", System.currentTimeMillis()));
    }
}
