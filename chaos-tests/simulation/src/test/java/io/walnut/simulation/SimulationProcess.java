package io.walnut.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Runs {@link Simulate} in another JVM. */
final class SimulationProcess {
    private SimulationProcess() {}

    /** Returns what it has printed. */
    static String run(Path directory, List<String> options, String... arguments) throws Exception {
        Path output = directory.resolve("output");
        Process process = Sweep.process(options, arguments)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(10, TimeUnit.MINUTES))
                    .as("the simulation with %s %s has ended", options, List.of(arguments))
                    .isTrue();
            return Files.readString(output);
        } finally {
            process.destroyForcibly();
        }
    }
}
