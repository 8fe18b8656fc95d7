package io.walnut.chaos.example;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.cluster.network.Network;
import io.walnut.chaos.sim.SimCluster;
import io.walnut.chaos.sim.WalnutCluster;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.testing.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the Python and the Node.js example side by side. Each has a log with the name of its language. */
@Tag("full")
class OtherLanguagesTest {
    private static final Path EXAMPLES = Path.of("../client/examples");
    private static final List<String> LANGUAGES = List.of("python", "node");
    private static final String PYTHON = System.getProperty("walnut.python", "/usr/bin/python3");

    @TempDir
    static Path directory;

    private final List<Process> processes = new ArrayList<>();

    @BeforeEach
    void needsBothLanguages() throws Exception {
        String script = """
                cd ../client/src/main/proto && protoc --python_out="$1" walnut/v1/*.proto &&
                "$0" -c 'import grpc, crc32c, google.protobuf' &&
                cd ../../../examples/node && node -e 'require.resolve("@grpc/grpc-js")'
                """;
        Process check = new ProcessBuilder("sh", "-c", script, PYTHON, directory.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(check.getInputStream().readAllBytes(), UTF_8);
        if (check.waitFor() != 0) {
            Prerequisites.missing(
                    "the examples in other languages cannot run; docs/develop/protocol.md says what to install: "
                            + output);
        }
    }

    @AfterEach
    void endProcesses() {
        processes.forEach(Process::destroyForcibly);
    }

    @Test
    @WalnutCluster(nodes = 3)
    void eachLineIsAppendedAndReadOnceAcrossALostAnswerANewLeaderAndARestart(SimCluster cluster) throws Exception {
        String leader = cluster.leader();
        String follower = cluster.endpoint(cluster.followers().getFirst());
        String leaderFirst = cluster.endpoint(leader) + "," + cluster.endpoints();
        List<Example> writers = start(leaderFirst, "append", "18446744073709551615");
        feed(writers, 0, 10);
        for (Example writer : writers) {
            writer.awaitLines(10);
        }
        List<Example> readers = start(leaderFirst, "tail", "printer");
        awaitCursors(follower, readers, 10);

        // The leader appends the next line, but neither its acknowledgement nor its tails reach the examples.
        cluster.cutOneWay(leader, Network.CLIENTS);
        feed(writers, 10, 20);
        for (String log : LANGUAGES) {
            await(
                    "line 10 in " + log,
                    () -> cluster.client().describe(log, follower).endOffset() > 10);
        }
        cluster.isolate(leader);
        awaitCursors(follower, readers, 20);
        assertThat(cluster.leader()).isNotEqualTo(leader);
        endProcesses();
        for (Example reader : readers) {
            assertThat(reader.lines()).isEqualTo(printed(0, 20));
        }

        cluster.heal();
        writers = start(cluster.endpoints(), "append", "18446744073709551615");
        readers = start(cluster.endpoints(), "tail", "printer");
        feed(writers, 0, 23);
        for (Example writer : writers) {
            assertThat(writer.finish(0)).containsExactly("20", "21", "22");
        }
        LANGUAGES.forEach(cluster.client()::seal);
        for (Example reader : readers) {
            assertThat(reader.finish(0)).isEqualTo(printed(20, 23));
        }
    }

    @Test
    @WalnutCluster(nodes = 1)
    void readersBeginInsideABatchAndPassGapsAndWritersReportRefusals(SimCluster cluster) throws Exception {
        Walnut walnut = cluster.client();
        for (String log : LANGUAGES) {
            walnut.createLog(log, LogSettings.KEEP_ALL.withCompactByKey(true));
            walnut.append(log, record("a", "read"), record("b", "unread"));
            walnut.append(log, record("c", "old"), record("c", "new"));
            walnut.commitCursor(log, "printer", 1);
            walnut.compact(log);
            walnut.seal(log);
        }
        List<Example> writers = start(cluster.endpoints(), "append", "1");
        feed(writers, 0, 1);
        for (Example reader : start(cluster.endpoints(), "tail", "printer")) {
            assertThat(reader.finish(0)).containsExactly("1 unread", "3 new");
            assertThat(walnut.cursor(reader.language(), "printer")).hasValue(4);
        }
        for (Example writer : writers) {
            assertThat(writer.finish(1)).singleElement().asString().startsWith("ERROR_CODE_LOG_SEALED: ");
        }
    }

    private List<Example> start(String endpoints, String command, String name) throws IOException {
        List<Example> examples = new ArrayList<>();
        for (String language : LANGUAGES) {
            boolean python = language.equals("python");
            Path program = EXAMPLES.resolve(python ? "python/example.py" : "node/example.js");
            assertThat(Files.readAllLines(program)).hasSizeLessThan(150);
            Path output = Files.createTempFile(directory, language, ".txt");
            var builder = new ProcessBuilder(
                    python ? PYTHON : "node", program.toString(), endpoints, command, language, name);
            builder.environment().put("PYTHONPATH", directory.toString());
            processes.add(builder.redirectErrorStream(true)
                    .redirectOutput(output.toFile())
                    .start());
            examples.add(new Example(language, processes.getLast(), output));
        }
        return examples;
    }

    private static void feed(List<Example> writers, int from, int to) throws IOException {
        for (Example writer : writers) {
            for (int i = from; i < to; i++) {
                writer.process().getOutputStream().write(("line " + i + "\n").getBytes(UTF_8));
            }
            writer.process().getOutputStream().flush();
        }
    }

    private static void awaitCursors(String endpoint, List<Example> readers, int offset) throws Exception {
        try (Walnut walnut = Walnut.connect(endpoint)) {
            for (Example reader : readers) {
                reader.awaitLines(offset);
                await(
                        "the cursor of " + reader.language(),
                        () -> walnut.cursor(reader.language(), "printer").orElse(0) >= offset);
            }
        }
    }

    private static List<String> printed(int from, int to) {
        return IntStream.range(from, to).mapToObj(i -> i + " line " + i).toList();
    }

    private static Record record(String key, String value) {
        return Record.of(key.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    private record Example(String language, Process process, Path output) {
        List<String> lines() throws IOException {
            return Files.readAllLines(output);
        }

        void awaitLines(int count) throws Exception {
            await(count + " lines from " + language, () -> !process.isAlive() || lines().size() >= count);
            assertThat(process.isAlive()).as("%s runs: %s", language, lines()).isTrue();
        }

        List<String> finish(int exitCode) throws Exception {
            process.getOutputStream().close();
            assertThat(process.waitFor(60, TimeUnit.SECONDS))
                    .as("%s ends: %s", language, lines())
                    .isTrue();
            assertThat(process.exitValue()).as("%s: %s", language, lines()).isEqualTo(exitCode);
            return lines();
        }
    }
}
