package io.walnut.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The gate's check for advisories, against a mock of OSV's {@code POST /v1/querybatch}. */
@Tag("full")
class AdvisoriesTest {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String NOT_CHECKED = "2 DEPENDENCIES WERE NOT CHECKED";
    private static final String ONE_ADVISORY =
            "{'results': [{}, {'vulns': [{'id': 'GHSA-1', 'modified': '2026-01-01T00:00:00Z'}]}]}";

    private final List<JsonNode> requests = new CopyOnWriteArrayList<>();
    private final Map<String, String> environment =
            new HashMap<>(Map.of("OSV_TIMEOUT", "120", "OSV_REQUIRED", "", "no_proxy", "*"));
    private String accepted = "# none\n";
    private String sbom = """
            {"components": [{"group": "org.b", "name": "b", "version": "2"}, {"group": "org.a", "name": "a", "version": "1"},
                            {"group": "io.walnut", "name": "walnut-client", "version": "3"}]}
            """;

    @TempDir
    Path directory;

    @Test
    void everyDependencyIsLookedUpByItsCoordinates() throws Exception {
        assertThat(check(0, answers(200, "{'results': [{}, {}]}")))
                .contains("checked 2 dependencies; open advisories: 0");
        assertThat(requests).containsExactly(JSON.readTree("""
                {"queries": [{"package": {"ecosystem": "Maven", "name": "org.a:a"}, "version": "1"},
                             {"package": {"ecosystem": "Maven", "name": "org.b:b"}, "version": "2"}]}
                """));
    }

    @Test
    void anAdvisoryOnALaterPageFailsTheGate() throws Exception {
        var pages = answers(
                200, "{'results': [{}, {'next_page_token': 'more'}]}", "{'results': [{'vulns': [{'id': 'GHSA-2'}]}]}");

        assertThat(check(1, pages)).contains("OPEN: GHSA-2 in org.b:b:2");
        assertThat(requests.getLast().at("/queries/0/page_token").asText()).isEqualTo("more");
    }

    @ParameterizedTest
    @CsvSource({
        "'', 1, OPEN: GHSA-1 in org.b:b:2",
        "GHSA-1 org.b:b we parse no XML, 0, accepted: GHSA-1 in org.b:b:2: we parse no XML",
        "GHSA-1 org.a:a we parse no XML, 1, does not apply",
        "GHSA-1 org.b:b, 2, ID GROUP:ARTIFACT REASON"
    })
    void anAdvisoryIsAcceptedForOneArtifactAndWithAReason(String line, int exitCode, String message) throws Exception {
        accepted = line;

        assertThat(check(exitCode, answers(200, ONE_ADVISORY))).contains(message);
    }

    @ParameterizedTest
    @CsvSource({"503, busy", "200, <html>", "200, {}"})
    void anUnusableAnswerIsNotTakenForACleanResult(int status, String body) throws Exception {
        assertThat(check(0, answers(status, body))).contains(NOT_CHECKED).doesNotContain("open advisories: 0");
    }

    @Test
    void theWaitForASilentServerEnds() throws Exception {
        environment.put("OSV_TIMEOUT", "0.1");

        assertThat(check(0, exchange -> {})).contains(NOT_CHECKED, "no answer within 0.1 s");
    }

    @Test
    void aRequiredCheckFailsWithoutAnAnswer() throws Exception {
        environment.put("OSV_REQUIRED", "true");

        assertThat(check(3, HttpExchange::close)).contains(NOT_CHECKED);
    }

    @Test
    void anEmptySbomIsRefused() throws Exception {
        sbom = "{}";

        assertThat(check(2, HttpExchange::close)).contains("lists no dependencies");
    }

    private HttpHandler answers(int status, String... bodies) {
        return exchange -> {
            try (exchange) {
                byte[] body = bodies[requests.size()].replace('\'', '"').getBytes(UTF_8);
                requests.add(JSON.readTree(exchange.getRequestBody()));
                exchange.sendResponseHeaders(status, body.length);
                exchange.getResponseBody().write(body);
            }
        };
    }

    private String check(int exitCode, HttpHandler osv) throws IOException, InterruptedException {
        HttpServer server =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/v1/querybatch", osv);
        server.start();
        try {
            var command = new ProcessBuilder(
                    "../.ci/advisories",
                    Files.writeString(directory.resolve("sbom.json"), sbom).toString(),
                    Files.writeString(directory.resolve("accepted.txt"), accepted)
                            .toString());
            command.environment().putAll(environment);
            command.environment()
                    .put("OSV_URL", "http://127.0.0.1:" + server.getAddress().getPort());
            Process process = command.redirectErrorStream(true).start();
            String output = new String(process.getInputStream().readAllBytes(), UTF_8);
            assertThat(process.waitFor()).as(output).isEqualTo(exitCode);
            return output;
        } finally {
            server.stop(0);
        }
    }
}
