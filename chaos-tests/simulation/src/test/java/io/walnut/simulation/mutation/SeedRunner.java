package io.walnut.simulation.mutation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.walnut.node.raft.repair.RepairWorld;
import io.walnut.node.simulation.Simulation;
import io.walnut.simulation.ProductWorld;
import io.walnut.simulation.model.Coverage;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.slf4j.LoggerFactory;

/** Runs seeds such as {@code product:7} and {@code repair:7} until one fails, and prints a line for each. {@link Mutate} starts it. */
public final class SeedRunner {
    static final String PASSED = "passed ";
    static final String FAILED = "failed ";

    private static final Set<Integer> REACHED = ConcurrentHashMap.newKeySet();

    private SeedRunner() {}

    /** The classes of {@link Mutant#writeProbes} call this. */
    public static void reach(int mutant) {
        REACHED.add(mutant);
    }

    public static void main(String[] seeds) {
        ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).setLevel(Level.OFF);
        Simulation product = ProductWorld.simulation(new Coverage());
        var repair = new Simulation(RepairWorld::new, RepairWorld.STEPS);
        for (String seed : seeds) {
            REACHED.clear();
            Simulation.Run run = (seed.startsWith("repair:") ? repair : product)
                    .run(Long.parseLong(seed.substring(seed.indexOf(':') + 1)));
            if (run.failure() != null) {
                System.out.println(FAILED + seed + ": " + run.rule());
                break;
            }
            System.out.println(
                    PASSED + seed + REACHED.stream().map(number -> " " + number).collect(Collectors.joining()));
        }
        Runtime.getRuntime().halt(0);
    }
}
