package io.walnut.node.raft.simulation;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real members keep Raft's promises while disks, the network and the power fail. */
class RaftSimulationTest {
    @Test
    @Tag("full")
    void aShortRunKeepsThePromises(@TempDir Path directory) throws IOException {
        System.out.println(new RaftRun(directory, 1).run(30));
    }

    @Test
    @Tag("slow")
    void newSeedsKeepThePromises() throws IOException {
        RaftSimulation.sweep(
                Duration.ofMinutes(Long.getLong("walnut.minutes", 10)),
                Long.getLong("walnut.seed", System.currentTimeMillis()));
    }
}
