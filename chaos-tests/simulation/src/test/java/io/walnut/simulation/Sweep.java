package io.walnut.simulation;

import io.walnut.simulation.model.Situations;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Runs {@link Simulate} in several processes at once. Threads would share the product's logger. */
final class Sweep {
    /** Names the file into which a part writes the situations that it has met. */
    private static final String REPORT = "walnut.report";

    private static final long SEEDS_PER_PROCESS = 1_000_000_000;

    private Sweep() {}

    /** Returns whether all parts have passed, and adds the situations that they have met. */
    static boolean run(int processes, String minutes, long firstSeed, Situations situations)
            throws IOException, InterruptedException {
        Map<Path, Process> parts = new LinkedHashMap<>();
        for (int number = 0; number < processes; number++) {
            Path report = Files.createTempFile("walnut-", ".situations");
            report.toFile().deleteOnExit();
            List<String> options = List.of("-Dwalnut.processes=1", "-D" + REPORT + "=" + report);
            Process part = process(options, minutes, Long.toString(firstSeed + number * SEEDS_PER_PROCESS))
                    .inheritIO()
                    .start();
            Runtime.getRuntime().addShutdownHook(new Thread(part::destroy));
            parts.put(report, part);
        }
        boolean passed = true;
        for (Map.Entry<Path, Process> part : parts.entrySet()) {
            passed &= part.getValue().waitFor() == 0;
            situations.addAll(Files.readAllLines(part.getKey()));
        }
        return passed;
    }

    /** Ends this process if it is a part of a sweep. */
    static void endIfPart(boolean passed, Situations situations) throws IOException {
        if (System.getProperty(REPORT) != null) {
            Files.write(Path.of(System.getProperty(REPORT)), situations.met());
            System.exit(passed ? 0 : 1);
        }
    }

    /** Returns a JVM like this one, with further options, that runs {@link Simulate}. */
    static ProcessBuilder process(List<String> options, String... arguments) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(options);
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), Simulate.class.getName()));
        command.addAll(List.of(arguments));
        return new ProcessBuilder(command);
    }
}
