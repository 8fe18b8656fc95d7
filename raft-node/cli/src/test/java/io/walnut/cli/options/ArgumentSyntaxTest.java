package io.walnut.cli.options;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine.ParseResult;

/** Argument files and refusals. {@code ExactArgumentsTest} in {@code chaos-tests} checks the values of all commands. */
@Tag("full")
class ArgumentSyntaxTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "append a --key --create | expected a value for --key but found '--create'; if that is the value, write --key=--create",
                "append a --key -h       | write --key=-h",
                "append a --key=--       | found '--', which no option accepts",
                "append a --key -- b     | found '--', which no option accepts",
                "--context demo read a   | write --context=demo",
                "get a -hello            | unknown option '-hello'; if it is a value, put -- before it",
                "get a -x                | if '-x' is a value and not an option, put -- before it",
                "queue work l q grep -h  | found '-h' after the program",
                "queue work l q sort -V  | found '-V' after the program",
                "down --dir=             | the path is empty",
                "get a b @missing        | unexpected argument '@missing'",
                "get a b -- @pom.xml     | unexpected argument '@pom.xml'",
                "get a b @src            | cannot read the arguments in src"
            })
    void whatIsAmbiguousIsRefused(String line, String message) {
        assertThat(refusal(line.split(" ", -1))).contains(message);
    }

    @Test
    void aFileIsReadWhereNoValueIsExpected() throws IOException {
        String cluster = file("cluster", "# production\n--endpoints 'a:1, b:2'\n");
        assertThat(last("get", "users", "-vo", "json", cluster, cluster).expandedArgs())
                .as("the first is the key")
                .containsExactly("users", "-vo", "json", cluster, "--endpoints", "a:1, b:2");
        assertThat(parse(cluster, "get", "users", "k").matchedOptionValue("--endpoints", ""))
                .isEqualTo("a:1, b:2");
        assertThat(last("server", file("node", "--set a=b\n" + file("more", "--set c=d")))
                        .matchedOptionValue("--set", Map.of()))
                .isEqualTo(Map.of("a", "b", "c", "d"));
    }

    @Test
    void theValuesInAFileAreDataToo() throws IOException {
        String alice = file("alice", "bob");
        assertThat(last(file("all", "append users --key " + alice)).expandedArgs())
                .containsExactly("users", "--key", alice);
    }

    @Test
    void aBadFileIsRefused() throws IOException {
        assertThat(refusal(file("loop", "@" + directory.resolve("loop")))).contains("includes itself");
        assertThat(refusal("@" + Files.write(directory.resolve("latin"), new byte[] {'a', (byte) 0xfc})))
                .contains("is not UTF-8");
        assertThat(refusal(file("quote", "append a --key O'Brien --header a=b")))
                .contains("is not closed");
        assertThat(refusal(file("large", " ".repeat((1 << 20) + 1)))).contains("at most 1 MiB");
    }

    @Test
    void aValueDoesNotTurnOnTheStackTrace() {
        assertThat(errors("get", "--", "a", "-v").lines()).hasSize(1);
        assertThat(errors("get", "-vojson", "a", "b")).contains("\tat ");
        assertThat(errors("-v", "get", "a", "b")).contains("\tat ");
    }

    @Test
    void aQuotationMarkInASettingPrintsNoWarningWithTheValue() {
        PrintStream original = System.err;
        var printed = new ByteArrayOutputStream();
        System.setErr(new PrintStream(printed, true, UTF_8));
        try {
            var _ = parse("server", "--set", "a=very\"secret");
        } finally {
            System.setErr(original);
        }
        assertThat(printed.toString(UTF_8)).doesNotContain("secret");
    }

    private String file(String name, String content) throws IOException {
        return "@" + Files.writeString(directory.resolve(name), content);
    }

    private static ParseResult parse(String... words) {
        return WalnutCli.commandLineFor(Terminal.system(), words).parseArgs(words);
    }

    private static ParseResult last(String... words) {
        return parse(words).asCommandLineList().getLast().getParseResult();
    }

    /** Parses the arguments, and never runs the command. */
    private static String refusal(String... words) {
        var err = new StringWriter();
        int code = WalnutCli.commandLineFor(Terminal.system(), words)
                .setExecutionStrategy(_ -> 0)
                .setErr(new PrintWriter(err))
                .execute(words);
        assertThat(code).as("%s", err).isEqualTo(2);
        return err.toString();
    }

    /** Runs a command that fails when it connects. */
    private static String errors(String... words) {
        var terminal = new Terminal(null, new ByteArrayOutputStream(), System.err, false, (_, _) -> {
            throw new IllegalStateException("no cluster");
        });
        var err = new StringWriter();
        int _ = WalnutCli.commandLineFor(terminal, words)
                .setErr(new PrintWriter(err))
                .execute(words);
        return err.toString();
    }
}
