package io.walnut.chaos.compare;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Delays and stalls the syncs of nodes, with a library that is preloaded into their processes. */
record SlowDisks(Path directory) {
    static final Duration STALL_PERIOD = Duration.ofSeconds(2);

    /** Compiles the library, and adds it to the commands of the nodes. */
    void install(List<ProcessBuilder> nodes, Duration syncDelay, Duration stall) throws IOException {
        Path source = directory.resolve("slowdisk.c");
        try (InputStream text = Objects.requireNonNull(SlowDisks.class.getResourceAsStream("/compare/slowdisk.c"))) {
            Files.copy(text, source);
        }
        Path library = directory.resolve("slowdisk.so");
        Process compiler = new ProcessBuilder(
                        "cc",
                        "-shared",
                        "-fPIC",
                        "-O2",
                        "-DSYNC_DELAY_NANOS=" + syncDelay.toNanos(),
                        "-DSTALL_NANOS=" + stall.toNanos(),
                        "-DSTALL_PERIOD_NANOS=" + STALL_PERIOD.toNanos(),
                        "-o",
                        library.toString(),
                        source.toString(),
                        "-ldl")
                .inheritIO()
                .start();
        if (compiler.onExit().join().exitValue() != 0) {
            throw new IOException(
                    "--sync-delay and --stall need a C compiler and the headers of the C library; see its messages above");
        }
        for (int id = 1; id <= nodes.size(); id++) {
            nodes.get(id - 1)
                    .environment()
                    .putAll(Map.of(
                            "LD_PRELOAD",
                            library.toString(),
                            "STALL_FILE",
                            stallFile(id).toString()));
        }
    }

    /** Makes the disk of a node stall once in each period, until the result is closed. */
    Closeable stall(int id) throws IOException {
        Path file = Files.createFile(stallFile(id));
        return () -> Files.delete(file);
    }

    private Path stallFile(int id) {
        return directory.resolve("stall-n" + id);
    }
}
