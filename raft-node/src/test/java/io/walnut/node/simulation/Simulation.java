package io.walnut.node.simulation;

import com.google.common.base.Joiner;
import com.google.common.base.Splitter;
import com.google.common.base.Throwables;
import com.google.common.hash.Hashing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Runs seeds of a {@link World} for a number of steps each, and shrinks the runs that fail. */
public record Simulation(World.Factory worlds, int steps) {
    private static final int MAX_SHRINK_RUNS = Integer.getInteger("walnut.shrink-runs", 400);

    /**
     * The result of a run.
     *
     * @param steps the numbers of the steps that were begun
     * @param turns how often a thread got to run
     * @param failure null if the run has passed
     */
    public record Run(
            long seed, List<Integer> steps, List<String> trace, Duration simulated, long turns, Throwable failure) {
        /** Returns the broken rule, the class of an unexpected exception, or an empty string. */
        public String rule() {
            return switch (failure) {
                case null -> "";
                case BrokenRule violation -> violation.rule;
                default -> Throwables.getRootCause(failure).getClass().getSimpleName();
            };
        }

        /** Is the same in every JVM. */
        public String digest() {
            return Hashing.sha256()
                    .hashUnencodedChars(trace + " " + simulated + " " + turns + rule())
                    .toString();
        }

        public String report() {
            return "-Dwalnut.seed=" + seed + " -Dwalnut.steps=" + Joiner.on(',').join(steps) + "\n"
                    + String.join("\n", trace) + "\n"
                    + (failure == null ? "Passed, with the digest " + digest() + "." : failure.toString());
        }
    }

    /** Checks some seeds, or only the run that {@code -Dwalnut.seed} and {@code -Dwalnut.steps} name. Throws with a shrunk trace. */
    public void check(LongStream seeds) {
        Long chosen = Long.getLong("walnut.seed");
        String only = System.getProperty("walnut.steps");
        if (chosen == null) {
            seeds.forEach(seed -> requirePassed(shrink(run(seed))));
        } else {
            Run run = only == null
                    ? shrink(run(chosen))
                    : run(
                            chosen,
                            Splitter.on(',')
                                    .omitEmptyStrings()
                                    .splitToStream(only)
                                    .map(Integer::valueOf)
                                    .toList());
            requirePassed(run);
            System.out.println(run.report());
        }
    }

    private static void requirePassed(Run run) {
        if (run.failure != null) {
            throw new AssertionError(run.report(), run.failure);
        }
    }

    public Run run(long seed) {
        return run(seed, IntStream.range(0, steps).boxed().toList());
    }

    public Run run(long seed, List<Integer> chosen) {
        List<Integer> begun = new ArrayList<>();
        try (var scheduler = new Scheduler(seed)) {
            Throwable failure = null;
            try (World world = worlds.create(scheduler, generator(seed, -1, scheduler))) {
                for (int step : chosen) {
                    begun.add(step);
                    scheduler.beginStep(String.valueOf(step));
                    world.step(generator(seed, step, scheduler));
                    scheduler.runReady();
                }
                var _ = generator(seed, -2, scheduler);
                scheduler.beginStep("end");
                world.finish();
                scheduler.runReady();
            } catch (Exception | AssertionError e) {
                failure = e;
            }
            return new Run(
                    seed, begun, scheduler.trace(), Duration.ofNanos(scheduler.nanoTime()), scheduler.turns(), failure);
        }
    }

    /** Runs the same steps again. The result has a failure if it differs from the first run. */
    public Run repeat(Run first) {
        Run again = run(first.seed, first.steps);
        if (again.failure != null || again.digest().equals(first.digest())) {
            return again;
        }
        int line = Arrays.mismatch(first.trace.toArray(), again.trace.toArray());
        String details = line < 0
                ? "the traces are equal, but the runs took " + first.turns + " and " + again.turns + " turns"
                : "from line " + line + " on, the first run had "
                        + first.trace.subList(line, Math.min(line + 5, first.trace.size()));
        return new Run(
                again.seed,
                again.steps,
                again.trace,
                again.simulated,
                again.turns,
                new BrokenRule("a seed repeats", details));
    }

    /** A step gets the same random numbers whichever other steps are left out. */
    private static RandomGenerator generator(long seed, int step, Scheduler scheduler) {
        var random = new SplittableRandom(new SplittableRandom(seed).nextLong() + step);
        scheduler.reseed(random.nextLong());
        return random;
    }

    /** Leaves out ever smaller parts of a failed run for as long as it breaks the same rule. */
    public Run shrink(Run failed) {
        Run best = failed;
        int runs = 0;
        int size = failed.failure == null ? 0 : (failed.steps.size() + 1) / 2;
        while (size > 0) {
            int before = best.steps.size();
            for (int end = before; end > 0 && runs++ < MAX_SHRINK_RUNS; end = Math.min(end - size, best.steps.size())) {
                List<Integer> fewer = new ArrayList<>(best.steps);
                fewer.subList(Math.max(0, end - size), end).clear();
                Run tried = run(failed.seed, fewer);
                best = tried.rule().equals(failed.rule()) ? tried : best;
            }
            size = size == 1 && best.steps.size() < before ? 1 : size / 2;
        }
        return best;
    }
}
