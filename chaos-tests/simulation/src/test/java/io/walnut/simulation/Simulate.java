package io.walnut.simulation;

import io.walnut.node.simulation.Simulation;
import io.walnut.simulation.model.Coverage;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * The program behind {@code .ci/simulate}. Its arguments are the minutes to run, and optionally the first seed. It prints one shrunk trace
 * for each rule that is broken.
 */
public final class Simulate {
    /** A run of this length must have covered everything. */
    private static final double MINUTES_FOR_COVERAGE = 10;

    private Simulate() {}

    public static void main(String[] args) {
        double minutes = Double.parseDouble(args[0]);
        long first = args.length > 1 ? Long.parseLong(args[1]) : System.currentTimeMillis();
        var coverage = new Coverage();
        Simulation simulation = ProductWorld.simulation(coverage);
        if (Long.getLong("walnut.seed") != null) {
            simulation.check(LongStream.empty());
            return;
        }
        Map<String, Integer> failures = new TreeMap<>();
        Duration simulated = Duration.ZERO;
        long steps = 0;
        long seed = first;
        long begin = System.nanoTime();
        for (;
                System.nanoTime() - begin < minutes * 60e9
                        && (failures.isEmpty() || !Boolean.getBoolean("walnut.first-failure"));
                seed++) {
            Simulation.Run run = simulation.run(seed);
            steps += run.steps().size();
            simulated = simulated.plus(run.simulated());
            if (run.failure() != null && failures.merge(run.rule(), 1, Integer::sum) == 1) {
                Simulation.Run shrunk = simulation.shrink(run);
                System.out.println(shrunk.report());
                shrunk.failure().printStackTrace(System.out);
            }
        }
        List<String> missing = Stream.concat(coverage.pairs(false).stream(), coverage.missingCommands().stream())
                .toList();
        System.out.printf(
                Locale.ROOT,
                "%,d seeds from %d, %,d steps, %.1f simulated years in %.0f s%n",
                seed - first,
                first,
                steps,
                simulated.toHours() / 24 / 365.25,
                (System.nanoTime() - begin) / 1e9);
        System.out.println(coverage.pairs(true).size() + " pairs of features met in one log; not covered: " + missing);
        System.out.println("failed seeds by rule: " + failures);
        System.exit(failures.isEmpty() && (missing.isEmpty() || minutes < MINUTES_FOR_COVERAGE) ? 0 : 1);
    }
}
