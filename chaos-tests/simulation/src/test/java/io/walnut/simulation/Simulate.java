package io.walnut.simulation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import com.google.common.base.Throwables;
import io.walnut.node.raft.repair.RepairWorld;
import io.walnut.node.simulation.Simulation;
import io.walnut.simulation.model.Situations;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.slf4j.LoggerFactory;

/** The program behind {@code .ci/simulate}. It prints one shrunk trace for each rule that is broken. */
public final class Simulate {
    /** A run of this length must have met every situation. */
    private static final double MINUTES_FOR_ALL_SITUATIONS = 60;

    private static final boolean STOPS_AT_FAILURE = Boolean.getBoolean("walnut.first-failure");
    private static final int PROCESSES = Integer.getInteger(
            "walnut.processes", STOPS_AT_FAILURE ? 1 : Runtime.getRuntime().availableProcessors());

    /** One seed in this many is run twice, and must give the same trace. */
    private static final int REPEAT_EVERY = Integer.getInteger("walnut.repeat-every", 20);

    private static final double SHARE_OF_REPAIR = 0.2;

    private Simulate() {}

    /** The arguments are the minutes to run, and optionally the first seed. */
    public static void main(String[] args) throws IOException, InterruptedException {
        double minutes = Double.parseDouble(args[0]);
        long first = args.length > 1 ? Long.parseLong(args[1]) : System.currentTimeMillis();

        boolean repeats = Long.getLong("walnut.seed") != null;
        String world = System.getProperty("walnut.world", repeats ? "product" : "both");
        double repairMinutes = switch (world) {
            case "product" -> 0;
            case "repair" -> minutes;
            case "both" -> SHARE_OF_REPAIR * minutes;
            default ->
                throw new IllegalArgumentException("walnut.world is '" + world + "', expected product or repair");
        };
        ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).setLevel(Level.OFF);
        var situations = new Situations();
        Simulation product = ProductWorld.simulation(situations);
        var repair = new Simulation(RepairWorld::new, RepairWorld.STEPS);
        if (repeats) {
            (world.equals("repair") ? repair : product).check(LongStream.empty());
            return;
        }
        boolean passed;
        if (PROCESSES > 1) {
            passed = Sweep.run(PROCESSES, args[0], first, situations);
        } else {
            passed = repairMinutes == 0 || run("repair", repair, first, repairMinutes);
            passed &= minutes == repairMinutes || run("product", product, first, minutes - repairMinutes);
            Sweep.endIfPart(passed, situations);
        }
        if (minutes > repairMinutes) {
            List<String> missing = situations.missing();
            System.out.println(
                    missing.size() + " of " + Situations.all().size() + " situations never arose: " + missing);
            passed &= missing.isEmpty() || minutes < MINUTES_FOR_ALL_SITUATIONS;
        }
        System.out.println(passed ? "Passed." : "Failed.");
        System.exit(passed ? 0 : 1);
    }

    private static boolean run(String world, Simulation simulation, long first, double minutes) {
        Map<String, Integer> failures = new TreeMap<>();
        Duration simulated = Duration.ZERO;
        long steps = 0;
        long seed = first;
        long begin = System.nanoTime();
        while (System.nanoTime() - begin < minutes * 60e9 && (failures.isEmpty() || !STOPS_AT_FAILURE)) {
            Simulation.Run run = simulation.run(seed++);
            if (run.failure() == null && run.seed() % REPEAT_EVERY == 0) {
                run = simulation.repeat(run);
            }
            steps += run.steps().size();
            simulated = simulated.plus(run.simulated());
            if (run.failure() != null && failures.merge(run.rule(), 1, Integer::sum) == 1) {
                System.out.println("Seed " + (seed - 1) + " of " + world + " breaks the rule \"" + run.rule()
                        + "\". Its trace follows after shrinking.");
                Simulation.Run shrunk = simulation.shrink(run);
                System.out.println("-Dwalnut.world=" + world + " " + shrunk.report() + "\n"
                        + Throwables.getStackTraceAsString(shrunk.failure()));
            } else if (run.failure() != null) {
                System.out.println("Seed " + (seed - 1) + " also breaks the rule "
                        + run.failure().getMessage());
            }
        }
        System.out.printf(
                Locale.ROOT,
                "%s: %,d seeds from %d, %,d steps, %.1f simulated years in %.0f s; failed seeds by rule: %s%n",
                world,
                seed - first,
                first,
                steps,
                simulated.toHours() / 24.0 / 365.25,
                (System.nanoTime() - begin) / 1e9,
                failures);
        return failures.isEmpty();
    }
}
