package io.walnut.simulation.mutation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import io.walnut.node.raft.repair.RepairWorld;
import io.walnut.node.simulation.Simulation;
import io.walnut.simulation.ProductWorld;
import io.walnut.simulation.model.Situations;
import java.util.BitSet;
import java.util.List;
import java.util.stream.Collectors;
import org.slf4j.LoggerFactory;

/**
 * The program of a {@link SeedProcess}. It reads lines such as {@code product:7 12}, with a seed and the number of a mutant, and answers each
 * with one line. All mutants share the process, so that the product is loaded and compiled once.
 */
public final class SeedRunner {
    static final String PASSED = "passed";
    static final String FAILED = "failed ";

    private static final BitSet REACHED = new BitSet();
    private static int active;

    private SeedRunner() {}

    /** The classes of {@link Mutant#writeSwitchable} call this. The simulation runs one thread at a time. */
    public static boolean isActive(int mutant) {
        REACHED.set(mutant);
        return mutant == active;
    }

    public static void main(String[] args) {
        ((Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME)).setLevel(Level.OFF);
        Simulation product = ProductWorld.simulation(new Situations());
        var repair = new Simulation(RepairWorld::new, RepairWorld.STEPS);
        for (String line; (line = IO.readln()) != null; ) {
            List<String> words = Splitter.on(CharMatcher.anyOf(": ")).splitToList(line);
            REACHED.clear();
            active = Integer.parseInt(words.get(2));
            Simulation.Run run = (words.get(0).equals("repair") ? repair : product).run(Long.parseLong(words.get(1)));
            System.out.println(
                    run.failure() == null
                            ? PASSED
                                    + REACHED.stream()
                                            .mapToObj(number -> " " + number)
                                            .collect(Collectors.joining())
                            : FAILED + run.rule().replace('\n', ' '));
        }
        Runtime.getRuntime().halt(0);
    }
}
