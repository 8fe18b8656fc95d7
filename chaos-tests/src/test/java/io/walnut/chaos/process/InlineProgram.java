package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.util.List;

/** Runs a command of the client in this JVM, which saves a second or two. Heap limits, signals and the launcher need {@link Program}. */
public final class InlineProgram {
    private InlineProgram() {}

    public static Program.Ended run(List<String> arguments) {
        var out = new ByteArrayOutputStream();
        var err = new ByteArrayOutputStream();
        var terminal = new Terminal(
                InputStream.nullInputStream(),
                out,
                new PrintStream(err, true, UTF_8),
                false,
                (endpoints, deadline) -> Walnut.builder().endpoints(endpoints).deadline(deadline),
                null,
                false);
        int code = WalnutCli.commandLineFor(terminal, arguments.toArray(String[]::new))
                .setOut(new PrintWriter(out, true, UTF_8))
                .setErr(new PrintWriter(err, true, UTF_8))
                .execute(arguments.toArray(String[]::new));
        return new Program.Ended(
                "walnut %.200s".formatted(String.join(" ", arguments)), code, out.toString(UTF_8), err.toString(UTF_8));
    }
}
