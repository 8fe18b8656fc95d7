package io.walnut.cli.interfaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.client.Header;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.WalnutException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** Sends the same texts through each interface that takes their kind of value. */
@Tag("full")
class SameValuesTest {
    private static final String REFUSED = "refused";
    private static final String LOG = "values";
    private static final HttpClient HTTP = HttpClient.newHttpClient();
    private static final CommandLine WALNUT = WalnutCli.commandLine();
    private static AllPorts ports;
    private static int queues;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
        ports.java.createLog(LOG);
        ports.java.createLog("times");
        ports.java.append(LOG, Record.of(new byte[1]));
    }

    @AfterAll
    static void stop() {
        HTTP.shutdownNow();
        ports.close();
    }

    @ParameterizedTest
    @CsvSource({"true, true", "True, true", "' FALSE ', false", "yes, refused", "1, refused"})
    void booleans(String text, String meaning) throws Exception {
        assertThat(List.of(
                        option("log create x", "--compact-by-key", text),
                        setting("cluster.override-addresses", text, NodeConfig::overrideAddresses),
                        newQueue("keep_unfinished", text, "keep_unfinished")))
                .containsOnly(meaning);
        assertThat(rest("GET", "logs?topics=", text, "").statusCode()).isEqualTo(statusOf(meaning));
    }

    @ParameterizedTest
    @CsvSource({
        "90s, PT1M30S",
        "2min, PT2M",
        "' 2 H ', PT2H",
        "1D, PT24H",
        "1M, refused",
        "90, refused",
        "1.5h, refused",
        "PT2H, refused"
    })
    void durations(String text, String meaning) {
        assertThat(List.of(
                        option("log create x", "--max-age", text),
                        option(
                                "log create x",
                                "--keep-local",
                                text,
                                (LogSettings settings) -> Duration.ofMillis(settings.keepLocalMs())),
                        option("queue create x q", "--delay", text),
                        setting("storage.erase-within", text, NodeConfig::eraseWithin)))
                .containsOnly(meaning);
    }

    @ParameterizedTest
    @CsvSource({"64MiB, 67108864", "' 64 mib ', 67108864", "64MB, 64000000", "1.5GiB, refused", "64XB, refused"})
    void sizes(String text, String meaning) {
        assertThat(List.of(
                        option("log create x", "--max-bytes", text),
                        option("log create x", "--keep-local", text, LogSettings::keepLocalBytes),
                        option("bench append", "--record-size", text),
                        setting("wal.segment-size", text, NodeConfig::segmentBytes)))
                .containsOnly(meaning);
    }

    /** The meaning is the depth of a queue that starts there. */
    @ParameterizedTest
    @CsvSource({"start, 1", "first, 1", "' End', 0", "last, refused"})
    void edgesOfALog(String text, String meaning) throws Exception {
        String queue = "q" + queues++;
        boolean created = ports.run("", "queue create %s %s --start=%s".formatted(LOG, queue, text.strip()))
                        .code()
                == 0;
        assertThat(List.of(
                        created ? "" + ports.java.queue(LOG, queue).describe().depth() : REFUSED,
                        newQueue("start", text, "depth")))
                .containsOnly(meaning);
    }

    @ParameterizedTest
    @CsvSource({
        "2026-01-31T09:30:00Z, 2026-01-31T09:30:00Z",
        "2026-01-31T10:30+01:00, 2026-01-31T09:30:00Z",
        "2026-01-31 10:30:00+0100, 2026-01-31T09:30:00Z",
        "' 2026-01-31t09:30:00.5z ', 2026-01-31T09:30:00.500Z",
        "2026-02-30T09:30:00Z, refused",
        "1769851800, refused",
        "tomorrow, refused"
    })
    void times(String text, String meaning) throws Exception {
        boolean posted = rest("POST", "records/times?format=records", "", "{\"value\":\"x\",\"time\":\"" + text + "\"}")
                        .statusCode()
                != 400;
        assertThat(List.of(option("append x", "--time", text), posted ? lastTime() : REFUSED))
                .containsOnly(meaning);
        assertThat(rest("GET", "records/times?time=", text, "").statusCode()).isEqualTo(statusOf(meaning));
        assertThat(List.of(isDueTimeForGrpc(text), isDueTimeForKafka(text))).containsOnly(!meaning.equals(REFUSED));
    }

    private static String lastTime() {
        long offset = ports.java.describe("times").endOffset() - 1;
        return ports.java
                .read("times", offset)
                .iterator()
                .next()
                .record()
                .time()
                .orElseThrow()
                .toString();
    }

    private static boolean isDueTimeForGrpc(String text) {
        try {
            ports.java.append(
                    "times", Record.of(new byte[1]).withHeaders(Header.of(Record.DUE_HEADER, text.getBytes(UTF_8))));
            return true;
        } catch (WalnutException.InvalidRequest e) {
            return false;
        }
    }

    private static boolean isDueTimeForKafka(String text) throws InterruptedException {
        var record = new ProducerRecord<String, String>("times", "x");
        record.headers().add(Record.DUE_HEADER, text.getBytes(UTF_8));
        try {
            ports.producer.send(record).get();
            return true;
        } catch (ExecutionException e) {
            assertThat(e).hasCauseInstanceOf(InvalidRecordException.class).hasMessageContaining(text);
            return false;
        }
    }

    private static String option(String command, String name, String text) {
        return option(command, name, text, (Object value) -> value);
    }

    private static <T> String option(String command, String name, String text, Function<T, Object> part) {
        String[] words = Stream.concat(Stream.of(command.split(" ", -1)), Stream.of(name + "=" + text))
                .toArray(String[]::new);
        try {
            return part.apply(WALNUT.parseArgs(words)
                            .asCommandLineList()
                            .getLast()
                            .getCommandSpec()
                            .findOption(name)
                            .getValue())
                    .toString();
        } catch (CommandLine.ParameterException e) {
            assertThat(e).hasMessageContaining(text);
            return REFUSED;
        }
    }

    private static String setting(String key, String text, Function<NodeConfig, Object> part) {
        Map<String, String> flags = Map.of(
                "cluster.id",
                "test",
                "node.id",
                "n1",
                "node.data-dir",
                "unused",
                "cluster.peers",
                "n1=127.0.0.1:7421:7420",
                key,
                text);
        try {
            return part.apply(NodeConfig.load(null, Map.of(), flags)).toString();
        } catch (ConfigException e) {
            assertThat(e).hasMessageContaining(key);
            return REFUSED;
        }
    }

    /** Creates a queue at the REST port, and returns one field of the answer. */
    private static String newQueue(String parameter, String text, String field) throws Exception {
        var response = rest("PUT", "queues/%s?queue=q%d&%s=".formatted(LOG, queues++, parameter), text, "");
        return response.statusCode() == 400
                ? REFUSED
                : AllPorts.JSON.readTree(response.body()).get(field).asText();
    }

    private static HttpResponse<String> rest(String method, String target, String argument, String body)
            throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + ports.members.port(1, "rest") + "/v1/" + target
                + URLEncoder.encode(argument, UTF_8));
        return HTTP.send(
                HttpRequest.newBuilder(uri)
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private static int statusOf(String meaning) {
        return meaning.equals(REFUSED) ? 400 : 200;
    }
}
