package io.walnut.node.raft.simulation;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** Runs consecutive seeds until one fails or the time is over. */
public final class RaftSimulation {
    private static final int STEPS = 60;

    private RaftSimulation() {}

    /** Takes the number of seconds and the first seed. */
    public static void main(String[] arguments) throws IOException {
        try {
            sweep(Duration.ofSeconds(Long.parseLong(arguments[0])), Long.parseLong(arguments[1]));
        } catch (AssertionError | RuntimeException e) {
            e.printStackTrace();
            System.exit(1); // a member that hangs must not keep the JVM alive
        }
    }

    /** Runs at least one seed. The files of a failed run are kept. */
    static void sweep(Duration time, long firstSeed) throws IOException {
        long endNanos = System.nanoTime() + time.toNanos();
        long seed = firstSeed;
        do {
            Path directory = Files.createTempDirectory("raft-simulation-" + seed + "-");
            System.out.println(new RaftRun(directory, seed++).run(STEPS));
            MoreFiles.deleteRecursively(directory, RecursiveDeleteOption.ALLOW_INSECURE);
        } while (System.nanoTime() - endNanos < 0);
    }
}
