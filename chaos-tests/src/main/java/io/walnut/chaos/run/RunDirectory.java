package io.walnut.chaos.run;

import static com.google.common.io.RecursiveDeleteOption.ALLOW_INSECURE;

import com.google.common.io.MoreFiles;
import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Outputs;
import io.walnut.text.ShellWord;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The directory with the files of a run, {@code BASE/NAME/TIME/}. */
public record RunDirectory(Path path) {
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss.SSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

    /**
     * Creates the directory of a new run, and points the link {@code BASE/NAME/latest} to it.
     *
     * @throws IllegalArgumentException if the name contains a slash, is blank or begins with a dot
     */
    public static RunDirectory create(Path base, String name, Instant now) throws IOException {
        if (name.isBlank() || name.contains("/") || name.startsWith(".")) {
            throw new IllegalArgumentException(
                    "the name is '" + name + "', but it must not be blank, contain a slash or begin with a dot");
        }
        Path above = Files.createDirectories(base.toAbsolutePath().normalize().resolve(name));
        Path path = above.resolve(TIME.format(now));
        try {
            Files.createDirectory(path);
        } catch (FileAlreadyExistsException e) {
            path = Files.createTempDirectory(above, TIME.format(now) + "-"); // two runs in one millisecond
        }
        Path latest = above.resolve("latest");
        if (Files.isSymbolicLink(latest) || Files.notExists(latest)) {
            Files.deleteIfExists(latest);
            Files.createSymbolicLink(latest, path.getFileName());
        }
        return new RunDirectory(path);
    }

    public Path history() {
        return path.resolve("history.jsonl");
    }

    public Path faults() {
        return path.resolve("faults.jsonl");
    }

    public Path results() {
        return path.resolve("results.json");
    }

    public Path page() {
        return path.resolve("index.html");
    }

    public Path repro() {
        return path.resolve("repro.sh");
    }

    /** Returns the cluster's directory, which is kept after the run only if something went wrong. */
    public Path cluster() {
        return path.resolve("cluster");
    }

    /** Returns the directory with the output of the nodes. */
    public Path nodes() {
        return path.resolve("nodes");
    }

    /**
     * Copies the output of the nodes to {@link #nodes()}, if this kind of cluster has it.
     *
     * @return the copies
     */
    public List<Path> keepOutputs(Cluster cluster) throws IOException {
        List<Path> kept = new ArrayList<>();
        Outputs outputs = cluster.ability(Outputs.class).orElse(null);
        if (outputs == null) {
            return kept;
        }
        Files.createDirectories(nodes());
        for (Cluster.Node node : cluster.nodes()) {
            Path from = outputs.output(node);
            if (Files.exists(from)) {
                Path to = nodes().resolve(node.id() + ".log");
                Files.copy(from, to, StandardCopyOption.REPLACE_EXISTING);
                kept.add(to);
            }
        }
        return kept;
    }

    /** Deletes the directory of the cluster, which must be closed. Does nothing if there is none. */
    public void dropCluster() throws IOException {
        if (Files.exists(cluster())) {
            MoreFiles.deleteRecursively(cluster(), ALLOW_INSECURE);
        }
    }

    /**
     * Writes {@code repro.sh}, which repeats the run.
     *
     * @param program the {@code walnut} program of this run
     * @param build its version and commit
     */
    public void writeRepro(RunOptions options, String program, String build) throws IOException {
        writeRepro(options, List.of(), program, build);
    }

    /** Writes the script that repeats the run, with {@code last} placed after any arguments that are passed to the script. */
    public void writeRepro(RunOptions options, List<String> last, String program, String build) throws IOException {
        String rest = last.stream().map(word -> " " + ShellWord.of(word)).collect(Collectors.joining());
        String arguments = options.arguments().stream().map(ShellWord::of).collect(Collectors.joining(" "));
        Files.writeString(repro(), """
                #!/bin/sh
                # Repeats the run of this directory with the same seed and options. Arguments are added as further options.
                # The run was made with walnut %s. Set WALNUT_PROGRAM to use another program.
                program=%s
                exec "${WALNUT_PROGRAM:-$program}" %s "$@"%s
                """.formatted(build, ShellWord.of(program), arguments, rest));
        Files.setPosixFilePermissions(repro(), PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    /** Returns the regular files directly in this directory, sorted by name. */
    public List<Path> files() throws IOException {
        try (Stream<Path> files = Files.list(path)) {
            return files.filter(Files::isRegularFile).sorted().toList();
        }
    }
}
