package io.walnut.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.net.FreePorts;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

@Tag("full")
class UpCommandTest {
    @TempDir
    Path directory;

    @Test
    void nodesThatStartSlowlyAreLeftToStartAndFoundAgain() throws Exception {
        String cluster = directory.resolve("my $cluster").toString();
        String port = Integer.toString(FreePorts.onLoopback(6).getFirst());
        UpCommand hurried = new UpCommand();
        hurried.startTimeout = Duration.ZERO;
        try {
            Ended first = run(hurried, "--dir", cluster, "--nodes", "1", "--port", port, "--heap", "128m");

            assertThat(first.exitCode()).isEqualTo(1);
            assertThat(first.err())
                    .contains("0 of 1 nodes are ready, 1 still starting and left running", "run 'up' again")
                    .doesNotContain("the cluster does not work");

            Ended second = run(new UpCommand(), "--dir", cluster);
            assertThat(second.exitCode()).as(second.err()).isZero();
            assertThat(second.out())
                    .contains(
                            "n1  client 127.0.0.1:" + port,
                            " down --dir '" + cluster + "'",
                            "bootstrap.servers=127.0.0.1:" + (Integer.parseInt(port) + 3),
                            "for records over HTTP: http://127.0.0.1:" + (Integer.parseInt(port) + 5) + "/v1/logs",
                            "to watch it in a browser: http://127.0.0.1:" + (Integer.parseInt(port) + 2) + "/");
        } finally {
            Ended down = run(new DownCommand(), "--dir", cluster);
            assertThat(down.out()).contains("stopped 1 node");
        }
    }

    @Test
    void aKafkaPortInUseIsReportedBeforeAnythingIsWritten() throws Exception {
        int port = FreePorts.onLoopback(4).getFirst();
        try (var _ = new ServerSocket(port + 3, 1, InetAddress.getLoopbackAddress())) {
            Ended ended = run(new UpCommand(), "--dir", directory.toString(), "--nodes", "1", "--port", "" + port);

            assertThat(ended.err()).contains("port " + (port + 3) + " of node n1 is in use");
            assertThat(directory.resolve("n1")).doesNotExist();
        }
    }

    private record Ended(int exitCode, String out, String err) {}

    private static Ended run(Object command, String... arguments) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int exitCode = new CommandLine(command)
                .setOut(new PrintWriter(out, true))
                .setErr(new PrintWriter(err, true))
                .execute(arguments);
        return new Ended(exitCode, out.toString(), err.toString());
    }
}
