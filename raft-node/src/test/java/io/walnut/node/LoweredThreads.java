package io.walnut.node;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;

/** Finds the threads of this process that have a lower priority than its first one. Only on Linux. */
public final class LoweredThreads {
    private LoweredThreads() {}

    /** Returns the first 13 letters of their names. */
    public static Set<String> names() throws IOException {
        int usual = nice(Path.of("/proc/self"));
        assumeTrue(usual < 10, "the tests run at a low priority themselves");
        Set<String> names = new TreeSet<>();
        for (File thread : new File("/proc/self/task").listFiles()) {
            try {
                if (nice(thread.toPath()) > usual) {
                    names.add("%.13s"
                            .formatted(Files.readString(thread.toPath().resolve("comm"))
                                    .strip()));
                }
            } catch (IOException e) {
                // It has ended.
            }
        }
        return names;
    }

    private static int nice(Path thread) throws IOException {
        String stat = Files.readString(thread.resolve("stat"));
        return Integer.parseInt(stat.substring(stat.lastIndexOf(')')).split(" ", -1)[17]);
    }
}
