package io.walnut.simulation.mutation;

import com.google.common.base.Splitter;
import com.google.common.reflect.ClassPath;
import io.walnut.node.raft.vote.DurableFiles;
import java.io.File;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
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

    /** Together, these take about a minute. */
    private static final int PRODUCT_SEEDS = Integer.getInteger("walnut.product-seeds", 20);

    private static final int REPAIR_SEEDS = 10;

    /** A seed takes a few seconds even on a busy machine. */
    private static final Duration HANG = Duration.ofSeconds(60);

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
        Path probes = DIRECTORY.resolve("probes");
        Mutant.writeProbes(sample, probes);
        List<List<String>> reaching = findReachingSeeds(probes, sample.size(), seeds(seed));

        List<Future<Boolean>> verdicts = new ArrayList<>();
        try (ExecutorService pool = Executors.newFixedThreadPool(
                Integer.getInteger("walnut.jobs", Runtime.getRuntime().availableProcessors()))) {
            for (int i = 0; i < sample.size(); i++) {
                int number = i;
                if (only.isEmpty() || only.contains(String.valueOf(number))) {
                    verdicts.add(pool.submit(() -> isFound(number, sample.get(number), reaching.get(number))));
                }
            }
        }
        long found = verdicts.stream().filter(Future::resultNow).count();
        System.out.printf(
                "The seeds find %d of %d mutants. Their classes are in %s.%n",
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

    private static List<List<String>> findReachingSeeds(Path probes, int mutants, List<String> seeds) throws Exception {
        long startNanos = System.nanoTime();
        List<String> lines = run(probes, seeds);
        Optional<String> failure = failure(lines, seeds);
        if (failure.isPresent()) {
            throw new IllegalStateException(
                    "the unchanged product fails at " + failure.get() + "; repeat that seed with .ci/simulate");
        }
        System.out.printf(
                "The unchanged product passes %d seeds in %d s.%n",
                seeds.size(), TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos));
        List<List<String>> reaching =
                Stream.<List<String>>generate(ArrayList::new).limit(mutants).toList();
        for (String line : lines) {
            List<String> words = Splitter.on(' ').splitToList(line);
            words.stream()
                    .skip(2)
                    .forEach(number -> reaching.get(Integer.parseInt(number)).add(words.get(1)));
        }
        return reaching;
    }

    private static boolean isFound(int number, Mutant mutant, List<String> seeds) throws Exception {
        Path classes = DIRECTORY.resolve(String.valueOf(number));
        mutant.writeTo(classes);
        List<String> lines = seeds.isEmpty() ? List.of() : run(classes, seeds);
        Optional<String> failure = failure(lines, seeds);
        System.out.printf(
                "%3d %-9s %s (%s)%n",
                number,
                failure.isPresent() ? "found" : seeds.isEmpty() ? "unreached" : "survives",
                mutant,
                failure.map(text -> "seed " + lines.size() + ", " + text).orElse(seeds.size() + " seeds"));
        return failure.isPresent();
    }

    private static Optional<String> failure(List<String> lines, List<String> seeds) {
        if (!lines.isEmpty() && lines.getLast().startsWith(SeedRunner.FAILED)) {
            return Optional.of(lines.getLast().substring(SeedRunner.FAILED.length()));
        }
        return lines.size() < seeds.size()
                ? Optional.of(seeds.get(lines.size()) + ": it hangs, or ends the JVM")
                : Optional.empty();
    }

    /** Returns the lines of {@link SeedRunner}, up to a seed that hangs. */
    private static List<String> run(Path classes, List<String> seeds) throws Exception {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(List.of(
                "-cp",
                classes + File.pathSeparator + System.getProperty("java.class.path"),
                SeedRunner.class.getName()));
        command.addAll(seeds);
        Path output = classes.resolve("output");
        Process process = new ProcessBuilder(command)
                .redirectError(classes.resolve("errors").toFile())
                .redirectOutput(output.toFile())
                .start();
        try {
            long size = 0;
            while (!process.waitFor(HANG) && Files.size(output) > size) {
                size = Files.size(output);
            }
        } finally {
            process.destroyForcibly().waitFor();
        }
        return Files.readAllLines(output).stream()
                .filter(line -> line.startsWith(SeedRunner.PASSED) || line.startsWith(SeedRunner.FAILED))
                .toList();
    }
}
