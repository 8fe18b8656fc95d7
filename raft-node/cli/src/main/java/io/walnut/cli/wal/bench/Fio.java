package io.walnut.cli.wal.bench;

import io.walnut.cli.wal.bench.RowResult.Reference;
import io.walnut.cli.wal.bench.RowResult.Unit;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Measures the disk with the program {@code fio}, on a file that has been written before. Returns nothing if fio is not
 * installed.
 */
public final class Fio {
    private static final String FILE = "fio.tmp";
    private static final int FILE_MIB = 512;
    // Fields in a line of --output-format=terse, version 3.
    private static final int WRITE_KIB_PER_SECOND = 47;
    private static final int WRITES_PER_SECOND = 48;

    private final Path directory;
    private final Consumer<String> notes;
    private boolean laidOut;
    private boolean missing;

    Fio(Path directory, Consumer<String> notes) {
        this.directory = directory;
        this.notes = notes;
    }

    /** Measures durable writes of 4 KiB per second, one at a time, and deletes the file. If it returns null, a note says why. */
    public static @Nullable Reference probe(Path directory, Duration length, Consumer<String> notes)
            throws IOException {
        try {
            return new Fio(directory, notes).durableWrites(4, 1, Unit.OPS_PER_SECOND, length);
        } finally {
            Files.deleteIfExists(directory.resolve(FILE));
        }
    }

    /** Measures sequential O_DIRECT+O_DSYNC writes of {@code kib} KiB with {@code depth} in flight. */
    @Nullable
    Reference durableWrites(int kib, int depth, Unit of, Duration length) {
        String[] fields = missing ? null : run(kib, depth, Math.max(1, length.toSeconds()));
        if (fields == null) {
            return null;
        }
        double value = of == Unit.OPS_PER_SECOND
                ? Double.parseDouble(fields[WRITES_PER_SECOND])
                : Double.parseDouble(fields[WRITE_KIB_PER_SECOND]) * 1024;
        return new Reference("fio " + kib + " KiB O_DIRECT+O_DSYNC, queue depth " + depth, value, of);
    }

    private String @Nullable [] run(int kib, int depth, long seconds) {
        try {
            if (!laidOut) {
                missing = fio("--bs=1M", "--rw=write", "--end_fsync=1") == null;
                if (missing) {
                    return null;
                }
                laidOut = true;
            }
            return fio(
                    "--bs=" + kib + "k",
                    "--rw=write",
                    "--sync=dsync",
                    "--iodepth=" + depth,
                    "--ioengine=" + (depth == 1 ? "psync" : "io_uring"),
                    "--time_based",
                    "--runtime=" + seconds);
        } catch (IOException e) {
            missing = true;
            notes.accept("cannot run fio, so there are no ratios to the speed of the disk; install it with"
                    + " 'apt-get install fio': " + e.getMessage());
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    private String @Nullable [] fio(String... options) throws IOException, InterruptedException {
        var command = new ArrayList<>(List.of(
                "fio",
                "--name=reference",
                "--filename=" + FILE,
                "--size=" + FILE_MIB + "M",
                "--direct=1",
                "--overwrite=1",
                "--output-format=terse",
                "--terse-version=3"));
        command.addAll(List.of(options));
        // The directory is not an argument, because fio splits a file name at colons and replaces variables in it.
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (!process.waitFor(1, TimeUnit.MINUTES) || process.exitValue() != 0) {
            process.destroyForcibly();
            notes.accept("fio failed, so a ratio is missing: "
                    + output.lines().findFirst().orElse("no output"));
            return null;
        }
        for (String line : output.lines().toList()) {
            String[] fields = line.split(";", -1);
            if (fields.length > WRITES_PER_SECOND) {
                return fields;
            }
        }
        return null;
    }
}
