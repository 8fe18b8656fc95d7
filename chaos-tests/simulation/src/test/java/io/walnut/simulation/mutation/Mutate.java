package io.walnut.simulation.mutation;

import com.google.common.reflect.ClassPath;
import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The program behind {@code .ci/mutate}. It samples mutants, and counts those that a fixed list of seeds finds. A first run notes which seeds
 * reach each changed instruction. The other seeds would run exactly as without the change, so they are left out.
 */
public final class Mutate {
    private static final List<String> PACKAGES = List.of(
            "io.walnut.wal.logs",
            "io.walnut.node.service",
            "io.walnut.node.raft.clean",
            "io.walnut.node.tier",
            "io.walnut.cli.backup");

    /** Together, these take about a minute in a process that has warmed up. */
    private static final int PRODUCT_SEEDS = Integer.getInteger("walnut.product-seeds", 100);

    private static final int REPAIR_SEEDS = 10;
    private static final int JOBS =
            Integer.getInteger("walnut.jobs", Runtime.getRuntime().availableProcessors());

    private static final Path DIRECTORY = Path.of("target", "mutants");

    private Mutate() {}

    /** The arguments are the size of the sample, optionally its seed, and optionally the numbers of the only mutants to run. */
    public static void main(String[] args) throws Exception {
        long seed = args.length > 1 ? Long.parseLong(args[1]) : System.currentTimeMillis();
        List<Mutant> all = allMutants();
        Collections.shuffle(all, new Random(seed));
        List<Mutant> sample = all.subList(0, Math.min(all.size(), Integer.parseInt(args[0])));
        List<String> only = Stream.of(args).skip(2).toList();
        System.out.printf("%d of %,d mutants, with the seed %d%n", sample.size(), all.size(), seed);

        DurableFiles.deleteTree(DIRECTORY);
        Path classes = DIRECTORY.resolve("all");
        Mutant.writeSwitchable(sample, classes);
        List<SeedProcess> processes =
                Stream.generate(() -> new SeedProcess(classes)).limit(JOBS).toList();
        List<Boolean> verdicts;
        try {
            List<String> seeds = seeds(seed);
            long startNanos = System.nanoTime();
            List<Set<Integer>> reached = map(processes, seeds, Mutate::runUnchanged);
            System.out.printf(
                    "The unchanged product passes %d seeds in %d s.%n",
                    seeds.size(), TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos));
            List<Integer> numbers = IntStream.range(0, sample.size())
                    .filter(number -> only.isEmpty() || only.contains(String.valueOf(number)))
                    .boxed()
                    .toList();
            verdicts = map(processes, numbers, (process, number) -> {
                List<String> reaching = IntStream.range(0, seeds.size())
                        .filter(i -> reached.get(i).contains(number))
                        .mapToObj(seeds::get)
                        .toList();
                return isFound(process, number, sample.get(number), reaching);
            });
        } finally {
            processes.forEach(SeedProcess::close);
        }
        long found = Collections.frequency(verdicts, true);
        System.out.printf(
                "The seeds find %d of %d mutants. The classes of the others are in %s.%n",
                found, verdicts.size(), DIRECTORY.toAbsolutePath());
        System.exit(2 * found >= verdicts.size() ? 0 : 1);
    }

    private static List<Mutant> allMutants() throws IOException {
        List<Mutant> all = new ArrayList<>();
        for (ClassPath.ClassInfo type : ClassPath.from(ClassLoader.getSystemClassLoader()).getAllClasses().stream()
                .filter(type ->
                        PACKAGES.stream().anyMatch(name -> type.getName().startsWith(name + ".")))
                .filter(type -> !type.url().toString().matches(".*(test-classes/|-tests\\.jar).*"))
                .sorted(Comparator.comparing(ClassPath.ClassInfo::getName))
                .toList()) {
            all.addAll(Mutant.of(type.getResourceName()));
        }
        return all;
    }

    private static List<String> seeds(long first) {
        List<String> seeds = new ArrayList<>();
        for (int i = 0; i < Math.max(PRODUCT_SEEDS, REPAIR_SEEDS); i++) {
            if (i < PRODUCT_SEEDS) {
                seeds.add("product:" + (first + i));
            }
            if (i < REPAIR_SEEDS) {
                seeds.add("repair:" + (first + i));
            }
        }
        return seeds;
    }

    private interface Task<T, R> {
        R run(SeedProcess process, T input) throws IOException;
    }

    /** Gives each input to the next free process. */
    private static <T, R> List<R> map(List<SeedProcess> processes, List<T> inputs, Task<T, R> task) throws Exception {
        Queue<SeedProcess> free = new ConcurrentLinkedQueue<>(processes);
        ExecutorService pool = Executors.newFixedThreadPool(processes.size());
        try {
            List<Future<R>> running = new ArrayList<>();
            for (T input : inputs) {
                running.add(pool.submit(() -> {
                    SeedProcess process = free.remove();
                    try {
                        return task.run(process, input);
                    } finally {
                        free.add(process);
                    }
                }));
            }
            List<R> results = new ArrayList<>();
            for (Future<R> each : running) {
                results.add(each.get());
            }
            return results;
        } finally {
            pool.shutdownNow();
            pool.close();
        }
    }

    /** Returns the mutants that the seed reaches. */
    private static Set<Integer> runUnchanged(SeedProcess process, String seed) throws IOException {
        SeedProcess.Outcome outcome = process.run(seed, SeedProcess.NO_MUTANT);
        if (outcome.failure() != null) {
            throw new IllegalStateException("the unchanged product fails at " + seed + ": " + outcome.failure()
                    + "; repeat that seed with .ci/simulate");
        }
        return outcome.reached();
    }

    private static boolean isFound(SeedProcess process, int number, Mutant mutant, List<String> seeds)
            throws IOException {
        for (int i = 0; i < seeds.size(); i++) {
            String failure = process.run(seeds.get(i), number).failure();
            // An earlier mutant may have damaged the process. In that case, the seed also fails without this one.
            if (failure != null
                    && process.run(seeds.get(i), SeedProcess.NO_MUTANT).failure() != null) {
                process.close();
                failure = process.run(seeds.get(i), number).failure();
            }
            if (failure != null) {
                System.out.printf("%3d found     %s (seed %d, %s: %s)%n", number, mutant, i + 1, seeds.get(i), failure);
                return true;
            }
        }
        mutant.writeTo(DIRECTORY.resolve(String.valueOf(number)));
        System.out.printf(
                "%3d %-9s %s (%d seeds)%n", number, seeds.isEmpty() ? "unreached" : "survives", mutant, seeds.size());
        return false;
    }
}
