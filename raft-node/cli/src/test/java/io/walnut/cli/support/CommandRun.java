package io.walnut.cli.support;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.config.ConfigCommand;
import io.walnut.cli.loglevel.LogLevelCommand;
import io.walnut.cli.options.RootCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.cli.selftest.SelftestCommand;
import io.walnut.client.Walnut;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.util.List;
import java.util.stream.Stream;

/** One run of a support command in this process. */
public record CommandRun(int exitCode, ByteArrayOutputStream bytes, String err) {
    /** Runs a command. {@code words} is split at spaces, and each further argument stays whole. */
    public static CommandRun of(String words, Object... more) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                null,
                out,
                new PrintStream(err, true, UTF_8),
                false,
                (endpoints, deadline) -> Walnut.builder().endpoints(endpoints).deadline(deadline),
                null,
                false);
        int exitCode = RootCommand.with(
                        terminal,
                        ConfigCommand.withSubcommands(terminal),
                        SelftestCommand.withSubcommands(terminal),
                        LogLevelCommand.withSubcommands(terminal),
                        new BundleCommand(terminal))
                .setErr(new PrintWriter(err, true, UTF_8))
                .execute(Stream.concat(Stream.of(words.split(" ", -1)), Stream.of(more))
                        .map(String::valueOf)
                        .toArray(String[]::new));
        return new CommandRun(exitCode, out, err.toString(UTF_8));
    }

    public String out() {
        return bytes.toString(UTF_8);
    }

    public JsonNode json() throws IOException {
        return new ObjectMapper().readTree(out());
    }

    /** Returns each check as "name verdict". */
    public List<String> verdicts() throws IOException {
        return json().path("checks")
                .valueStream()
                .map(check -> check.path("check").asText() + " "
                        + check.path("verdict").asText())
                .toList();
    }
}
