package io.walnut.node.support;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.Terminal;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.support.BundleCommand;
import io.walnut.cli.support.LogLevelCommand;
import io.walnut.client.Walnut;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.util.List;
import java.util.stream.Stream;

/** One run of a support command in this process. */
record CommandRun(int exitCode, ByteArrayOutputStream bytes, String err) {
    /** @param words split at spaces; each further argument stays whole */
    static CommandRun of(String words, Object... more) {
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
        int exitCode = WalnutCli.commandLine(
                        terminal,
                        ConfigCommand.withVerbs(terminal),
                        SelftestCommand.withVerbs(terminal),
                        LogLevelCommand.withVerbs(terminal),
                        new BundleCommand(terminal))
                .setErr(new PrintWriter(err, true, UTF_8))
                .execute(Stream.concat(Stream.of(words.split(" ", -1)), Stream.of(more))
                        .map(String::valueOf)
                        .toArray(String[]::new));
        return new CommandRun(exitCode, out, err.toString(UTF_8));
    }

    String out() {
        return bytes.toString(UTF_8);
    }

    JsonNode json() throws IOException {
        return new ObjectMapper().readTree(out());
    }

    /** Returns each check as "name verdict". */
    List<String> verdicts() throws IOException {
        return json().path("checks")
                .valueStream()
                .map(check -> check.path("check").asText() + " "
                        + check.path("verdict").asText())
                .toList();
    }
}
