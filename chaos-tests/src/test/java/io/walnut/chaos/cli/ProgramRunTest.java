package io.walnut.chaos.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.WalnutCli;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the example of docs/develop/under-faults.md. */
class ProgramRunTest {
    private final StringWriter output = new StringWriter();

    @TempDir
    Path directory;

    private int run(String... arguments) {
        var writer = new PrintWriter(output, true);
        return WalnutCli.commandLine()
                .setOut(writer)
                .setErr(writer)
                .execute(Stream.concat(
                                Stream.of("chaos", "run", "--out=" + directory, "--name=own"), Stream.of(arguments))
                        .toArray(String[]::new));
    }

    private Path script(String name, UnaryOperator<String> change) throws IOException {
        String manual = Files.readString(Path.of("../docs/develop/under-faults.md"));
        int start = manual.indexOf("# " + name);
        String walnut = "walnut() { '%s/bin/java' -XX:TieredStopAtLevel=1 -cp '%s' %s \"$@\"; }\n"
                .formatted(
                        System.getProperty("java.home"),
                        System.getProperty("java.class.path"),
                        WalnutCli.class.getName());
        return Files.writeString(
                directory.resolve(name), walnut + change.apply(manual.substring(start, manual.indexOf("```", start))));
    }

    private int runExample(UnaryOperator<String> change) throws IOException {
        return run(
                "--seed=1",
                "--minutes=0.4",
                "--faults=kill-leader",
                "--kill-every=5",
                "--check=sh " + script("check.sh", text -> text),
                "--",
                "sh",
                script("payments.sh", change).toString());
    }

    @Test
    @Tag("slow")
    void theExamplePassesAlthoughItIsKilled() throws IOException {
        assertThat(runExample(text -> text)).as("%s", output).isZero();

        JsonNode program = new ObjectMapper()
                .readTree(directory.resolve("own/latest/results.json").toFile())
                .get("program");
        assertThat(program.get("outcome").asText()).isEqualTo("passed");
        assertThat(program.get("kills").asInt()).isPositive();
        assertThat(directory.resolve("own/latest/repro.sh"))
                .content()
                .contains("\"$@\" '--check=sh ", "--kill-every=5 -- sh ");
    }

    @Test
    @Tag("slow")
    void withoutItsIdempotencyKeysItFailsAndTheReportSaysWhy() throws IOException {
        assertThat(runExample(text -> text.replace("-H \"Idempotency-Key: payment-$id\"", "")))
                .as("%s", output)
                .isEqualTo(7);

        assertThat(output.toString()).contains("YOUR PROGRAM FAILED: the check exited with 1", "twice: payment 1");
        assertThat(directory.resolve("own/latest/index.html"))
                .content()
                .contains("Your program failed", "twice: payment 1", "killed by the harness");
    }

    @Test
    @Tag("slow")
    void aCheckThatCannotTellMakesTheRunInconclusive() {
        assertThat(run("--minutes=0.05", "--faults=none", "--check=exit 5", "--", "true"))
                .as("%s", output)
                .isEqualTo(5);

        assertThat(output.toString())
                .contains("the harness's own workload: ", "kills of your program: 0", "the run is inconclusive");
        assertThat(directory.resolve("own/latest/index.html"))
                .content()
                .contains("No verdict: the check exited with 5");
    }

    @Test
    @Tag("slow")
    void aProgramThatNeverStaysUpEndsTheRun() {
        assertThat(run(
                        "--minutes=60",
                        "--faults=none",
                        "--nodes=1",
                        "--port=24680",
                        "--check=true",
                        "--",
                        "sh",
                        "-c",
                        "echo $WALNUT_ENDPOINTS; exit 1"))
                .as("%s", output)
                .isEqualTo(7);

        assertThat(output.toString()).contains("the program never stayed up", "127.0.0.1:24680");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "--faults=kill,partition | cannot inject the fault 'partition'",
                "--check=true | need a program",
                "sh | -- before your program",
                "sh -- x | -- before your program",
                "-- ./no-such-program | cannot run './no-such-program'",
                "--kill-every=0 -- sh | expected 1 or more seconds"
            })
    void whatCannotWorkIsRefusedBeforeTheClusterStarts(String arguments, String message) {
        assertThat(run(arguments.split(" "))).as("%s", output).isEqualTo(2);
        assertThat(output.toString()).contains(message);
        assertThat(directory).isEmptyDirectory();
    }
}
