package io.walnut.cli.bench.cluster;

import io.walnut.cli.local.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/** Checks the files of a benchmark that starts its own nodes before anything is measured, and creates those of the nodes. */
final class BenchFiles {
    private BenchFiles() {}

    static void requireDirectory(CommandLine command, Path directory) {
        if (!isWritableDirectory(directory)) {
            throw new ParameterException(
                    command, "--dir is " + directory + "; expected an existing, writable directory");
        }
    }

    static void requireWritable(CommandLine command, String option, Path file) {
        boolean writable = Files.exists(file)
                ? Files.isWritable(file) && !Files.isDirectory(file)
                : isWritableDirectory(file.toAbsolutePath().getParent());
        if (!writable) {
            throw new ParameterException(
                    command, option + " is " + file + "; expected a writable file in an existing directory");
        }
    }

    private static boolean isWritableDirectory(@Nullable Path path) {
        return path != null && Files.isDirectory(path) && Files.isWritable(path);
    }

    /** @param smaller how to ask for a run that needs less disk space */
    static void requireSpace(Path directory, long neededBytes, String smaller) throws IOException {
        long free = Files.getFileStore(directory).getUsableSpace();
        if (free < neededBytes) {
            throw new IOException(directory.toRealPath() + " has " + Figure.text(free / 1e9)
                    + " GB free; this run needs about " + Figure.text(neededBytes / 1e9)
                    + " GB. Choose another --dir or " + smaller);
        }
    }

    /** Creates a cluster in a new directory below {@code parent}, with the settings for that directory. */
    static LocalCluster createCluster(Path parent, Function<Path, LocalCluster.Settings> settings) throws IOException {
        Path own = Files.createTempDirectory(parent, "walnut-bench-");
        try {
            return LocalCluster.create(own, settings.apply(own));
        } catch (IOException e) {
            Files.deleteIfExists(own);
            throw e;
        }
    }
}
