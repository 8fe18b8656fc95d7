package io.walnut.simulation.mutation;

import com.google.common.base.Splitter;
import java.io.BufferedWriter;
import java.io.File;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** A {@link SeedRunner} in a process of its own, which is replaced when a mutant hangs or ends it. For one thread at a time. */
final class SeedProcess implements AutoCloseable {
    static final int NO_MUTANT = -1;

    /** A seed takes a few seconds even on a busy machine. */
    private static final Duration HANG = Duration.ofSeconds(60);

    private final Path classes;
    private Process process;

    /**
     * @param failure null if the seed has passed
     * @param reached the numbers of the mutants whose instructions a passed seed has executed
     */
    record Outcome(String failure, Set<Integer> reached) {}

    SeedProcess(Path classes) {
        this.classes = classes;
    }

    Outcome run(String seed, int mutant) throws IOException {
        if (process == null) {
            process = start();
        }
        BufferedWriter input = process.outputWriter();
        input.write(seed + " " + mutant + "\n");
        input.flush();
        CompletableFuture<Void> watchdog = CompletableFuture.runAsync(
                process.toHandle()::destroyForcibly,
                CompletableFuture.delayedExecutor(HANG.toSeconds(), TimeUnit.SECONDS));
        try {
            for (String line; (line = process.inputReader().readLine()) != null; ) {
                if (line.startsWith(SeedRunner.FAILED)) {
                    return new Outcome(line.substring(SeedRunner.FAILED.length()), Set.of());
                }
                if (line.startsWith(SeedRunner.PASSED)) {
                    return new Outcome(
                            null,
                            Splitter.on(' ')
                                    .splitToStream(line)
                                    .skip(1)
                                    .map(Integer::valueOf)
                                    .collect(Collectors.toSet()));
                }
            }
        } finally {
            watchdog.cancel(false);
        }
        close();
        return new Outcome("it hangs, or ends the JVM", Set.of());
    }

    private Process start() throws IOException {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(List.of(
                "-XX:+ExitOnOutOfMemoryError",
                "-cp",
                classes + File.pathSeparator + System.getProperty("java.class.path"),
                SeedRunner.class.getName()));
        return new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.appendTo(
                        classes.resolve("errors").toFile()))
                .start();
    }

    /** Ends the process. A later run starts another. */
    @Override
    public void close() {
        if (process != null) {
            var _ = process.destroyForcibly().onExit().join();
            process = null;
        }
    }
}
