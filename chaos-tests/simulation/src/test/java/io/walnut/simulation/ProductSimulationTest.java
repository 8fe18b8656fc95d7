package io.walnut.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.simulation.Simulation;
import io.walnut.simulation.model.Situations;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class ProductSimulationTest {
    private final Situations situations = new Situations();
    private final Simulation simulation = ProductWorld.simulation(situations);

    @Test
    void aFewSeedsKeepAllPromises() {
        simulation.check(LongStream.rangeClosed(1, 3));
    }

    @Test
    @Tag("full")
    @Timeout(value = 15, unit = TimeUnit.MINUTES) // two minutes of processor time, beside other suites
    void moreSeedsMeetThreeInFourSituations() {
        simulation.check(LongStream.rangeClosed(4, 80));
        assertThat(situations.missing()).hasSizeLessThan(Situations.all().size() / 4);
    }

    @Test
    @Tag("full")
    void aSeedReplaysExactlyInAnotherJvm(@TempDir Path directory) throws Exception {
        Simulation.Run here = simulation.run(7);
        assertThat(SimulationProcess.run(directory, List.of("-Dwalnut.seed=7"), "0"))
                .contains(here.report());
    }
}
