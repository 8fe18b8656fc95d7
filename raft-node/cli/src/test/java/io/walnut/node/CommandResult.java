package io.walnut.node;

import io.walnut.cli.output.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.function.Function;
import java.util.stream.Stream;
import picocli.CommandLine;

/** What a command has printed, and how it has ended. */
record CommandResult(int exitCode, String output) {
    static CommandResult run(StorageCluster cluster, Function<Terminal, Object> command, String... arguments) {
        var out = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, StandardCharsets.UTF_8),
                false,
                Terminal.system().connect(),
                null,
                false);
        int code = new CommandLine(command.apply(terminal))
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(Stream.concat(Stream.of("--endpoints", cluster.members.endpoints()), Stream.of(arguments))
                        .toArray(String[]::new));
        return new CommandResult(code, out.toString(StandardCharsets.UTF_8));
    }
}
