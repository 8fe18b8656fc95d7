package io.walnut.node.client;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The line numbers and counts that the command line reports. */
@Tag("full")
class CommandLineCountsTest extends WithNode {
    /** Runs a command, checks its exit code, and returns everything that it has printed. */
    private String run(int exitCode, String input, String words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                new ByteArrayInputStream(input.getBytes(UTF_8)),
                out,
                new PrintStream(out, true, UTF_8),
                false,
                (endpoints, deadline) -> Walnut.builder().endpoints(endpoints).deadline(deadline),
                null,
                false);
        int actual = WalnutCli.commandLineFor(terminal, words.split(" ", -1))
                .setErr(new PrintWriter(out, true, UTF_8))
                .execute((words + " --endpoints " + endpoint).split(" ", -1));
        assertThat(actual).as(out.toString(UTF_8)).isEqualTo(exitCode);
        return out.toString(UTF_8);
    }

    /** The node refuses the first size, the client the second, and the reader of lines the third. */
    @ParameterizedTest
    @ValueSource(ints = {2 << 20, 17 << 20, 65 << 20})
    void aLineThatIsTooLargeIsNamedByItsPlaceInTheInput(int bytes) {
        String append = "append --create --resume import --key-separator = lines-" + bytes;
        String earlier = "a=1\n\nb=2\n";
        String input = earlier + "\nc=3\n\nd=" + "x".repeat(bytes) + "\n";
        run(ExitCode.OK, earlier, append);

        assertThat(run(ExitCode.USAGE, input, append))
                .contains("line 7 has", "limits.record-size", "the first 5 lines are acknowledged", "up to offset 2");
        assertThat(run(ExitCode.USAGE, input, append)).contains("line 7 has", "the first 5 lines are acknowledged");
    }

    @Test
    void ofTwoLinesThatAreTooLargeTheFirstIsReported() {
        String input = "a\n" + "x".repeat(2 << 20) + "\n" + "x".repeat(65 << 20) + "\n";

        assertThat(run(ExitCode.USAGE, input, "append --create two")).contains("line 2 has " + (2 << 20) + " bytes");
    }

    @Test
    void theLagInTimeIsTheAgeOfTheOldestUnreadRecord() {
        long beganMs = System.currentTimeMillis();
        run(ExitCode.OK, "a\n", "append --create aging");
        walnut.commitCursor("aging", "behind", 0);
        walnut.commitCursor("aging", "done", 1);

        await(
                "the record is a second old",
                () -> run(ExitCode.OK, "", "cursor ls aging --output jsonl")
                        .matches("(?s).*\"lag_seconds\":[1-9]\\d*}.*\"lag_seconds\":0}\\s*"));
        assertThat(walnut.lag("aging").getFirst().time())
                .isBetween(Duration.ofSeconds(1), Duration.ofMillis(System.currentTimeMillis() - beganMs));
    }

    @Test
    void theLagOfACursorLeavesOutTrimmedRecords() {
        run(ExitCode.OK, "a\nb\nc\nd\n", "append --create trimmed");
        walnut.trim("trimmed", 3);

        assertThat(run(ExitCode.OK, "", "cursor set trimmed reader 1 --output jsonl"))
                .contains("\"lag\":1}");
        assertThat(run(ExitCode.OK, "", "cursor ls trimmed --output jsonl")).contains("\"lag\":1,");
    }
}
