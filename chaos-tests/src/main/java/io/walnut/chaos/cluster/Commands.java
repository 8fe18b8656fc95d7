package io.walnut.chaos.cluster;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Runs programs of this machine and waits for them. */
public final class Commands {
    private static final long TIMEOUT_SECONDS = 60;

    private Commands() {}

    /** Returns whether the PATH has a program of this name. */
    public static boolean onPath(String program) {
        return Arrays.stream(System.getenv().getOrDefault("PATH", "").split(":", -1))
                .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
    }

    /** Runs a program without input and returns what it printed; fails like {@link #run(List, String)}. */
    public static String run(String... command) throws IOException {
        return run(List.of(command), "");
    }

    /**
     * Runs a program and returns what it printed, without leading and trailing white space.
     *
     * @param input for its standard input; small
     * @throws IOException if it cannot be started, does not end within a minute, or exits with a code other than 0; the message
     *     quotes what it printed
     */
    public static String run(List<String> command, String input) throws IOException {
        return run(command, input, TIMEOUT_SECONDS);
    }

    /** Like {@link #run(List, String)}, with another time limit. */
    static String run(List<String> command, String input, long limitSeconds) throws IOException {
        String name = String.join(" ", command);
        // A file and not a pipe, which a process that the program leaves behind could keep open for ever.
        Path output = Files.createTempFile("walnut-chaos-", ".out");
        Process process = null;
        try {
            process = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start();
            try (OutputStream in = process.getOutputStream()) {
                in.write(input.getBytes(StandardCharsets.UTF_8));
            }
            if (!process.waitFor(limitSeconds, TimeUnit.SECONDS)) {
                throw new IOException(name + ": still running after " + limitSeconds + " s");
            }
            String printed = Files.readString(output).strip();
            if (process.exitValue() != 0) {
                throw new IOException(name + ": exit code " + process.exitValue() + ": " + printed
                        + (input.isEmpty() ? "" : "\nits input was:\n" + input));
            }
            return printed;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while running " + name);
        } finally {
            if (process != null) {
                process.destroyForcibly();
            }
            Files.delete(output);
        }
    }
}
