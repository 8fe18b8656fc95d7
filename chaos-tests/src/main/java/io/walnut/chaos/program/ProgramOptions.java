package io.walnut.chaos.program;

import io.walnut.chaos.cluster.Commands;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The user's program, and how to test it.
 *
 * @param check a shell command whose exit code is the verdict, or null
 * @param killEvery the mean time between two kills of the program, or null for none
 */
public record ProgramOptions(
        List<String> command,
        @Nullable String check,
        @Nullable Duration killEvery) {
    public ProgramOptions {
        command = List.copyOf(command);
    }

    /** Throws an {@link IllegalArgumentException} if there is no such program. */
    public void requireExecutable() {
        String program = command.getFirst();
        boolean found = program.contains("/")
                ? Files.isRegularFile(Path.of(program)) && Files.isExecutable(Path.of(program))
                : Commands.onPath(program);
        if (!found) {
            throw new IllegalArgumentException(
                    "cannot run '" + program + "'; expected an executable file, or a program on the PATH");
        }
    }

    /** Returns the last arguments of {@code walnut chaos run}. */
    public List<String> arguments() {
        List<String> arguments = new ArrayList<>();
        if (check != null) {
            arguments.add("--check=" + check);
        }
        if (killEvery != null) {
            arguments.add("--kill-every=" + killEvery.toSeconds());
        }
        arguments.add("--");
        arguments.addAll(command);
        return arguments;
    }
}
