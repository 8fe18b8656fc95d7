package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.simulation.Simulation;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RepairSimulationTest {
    private final Simulation simulation = new Simulation(RepairWorld::new, RepairWorld.STEPS);

    @Test
    void noRecordAndNoPromiseIsLost() {
        simulation.check(LongStream.range(0, 3));
    }

    @Test
    @Tag("full")
    void theSameHoldsForMoreSeeds() {
        simulation.check(LongStream.range(3, 20));
    }

    @Test
    @Tag("full")
    void aSeedReplaysExactly() {
        assertThat(simulation.run(20).digest()).isEqualTo(simulation.run(20).digest());
    }
}
