package io.walnut.node.http.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.walnut.client.CursorInfo;
import io.walnut.client.Header;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Logs, records, bad requests and the files of the page, on one node without TLS. */
class LogRoutesTest {
    private static PlainNodes nodes;
    private static Walnut walnut;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        nodes = new PlainNodes(directory, 1);
        nodes.start(1, Map.of("http.console", "all", "http.hosts", "Console.example, b.example"));
        walnut = nodes.client();
    }

    @AfterAll
    static void stop() {
        walnut.close();
        nodes.close();
    }

    private static JsonNode get(String route) {
        return nodes.api(1, route).ok();
    }

    private static void fill(String log, List<Record> records) {
        walnut.createLog(log);
        walnut.append(log, records.toArray(Record[]::new));
    }

    private static Record text(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    @Test
    void readsCountTowardsQuotasAndMetrics(@TempDir Path directory) throws Exception {
        try (PlainNodes limited = new PlainNodes(directory, 1)) {
            limited.start(1, Map.of("http.console", "all", "quota.client-bytes", "100B"));
            try (Walnut client = limited.client()) {
                client.createLog("large");
                client.append("large", text("x".repeat(100_000)));
            }
            String read = "GET " + Api.ROOT + "records?log=large";

            assertThat(limited.send(1, read, "").status()).isEqualTo(200);
            Reply again = limited.send(1, read, "");
            assertThat(again.status()).isEqualTo(503);
            assertThat(again.body()).contains("overloaded", "quota.client-bytes");
            assertThat(limited.send(1, read, "Walnut-Client-Id: another\r\n").status())
                    .isEqualTo(200);
            assertThat(limited.api(1, "traffic")
                            .ok()
                            .at("/members/n1/read_records")
                            .asLong())
                    .isEqualTo(2);
        }
    }

    @Test
    void logsAreSearchedAndPaged() {
        List.of("shop/EU/orders", "shop/eu/returns", "shop/us/orders", "shop/zeus")
                .forEach(walnut::createLog);

        JsonNode first = get("logs?prefix=shop/&contains=Eu&limit=2");
        JsonNode second = get("logs?prefix=shop/&contains=Eu&limit=2&after="
                + first.get("next_after").asText());

        assertThat(first.findValuesAsText("name")).containsExactly("shop/EU/orders", "shop/eu/returns");
        assertThat(second.findValuesAsText("name")).containsExactly("shop/zeus");
        assertThat(second.has("next_after")).isFalse();
    }

    @Test
    void recordsAreReadFromAnOffsetOrFromTheEndWithinWhatIsLeft() {
        fill("numbers", IntStream.range(0, 10).mapToObj(i -> text("" + i)).toList());
        walnut.trim("numbers", 2);

        assertThat(get("records?log=numbers&limit=2").findValuesAsText("value")).containsExactly("2", "3");
        assertThat(get("records?log=numbers&from=5&limit=2").get("next_offset").asLong())
                .isEqualTo(7);
        assertThat(get("records?log=numbers&last=2").findValuesAsText("value")).containsExactly("8", "9");
        assertThat(get("records?log=numbers&from=9&last=5").findValuesAsText("value"))
                .containsExactly("9");
        assertThat(get("records?log=numbers&from=99").get("records")).isEmpty();
        assertThat(get("log?log=numbers").get("start_offset").asLong()).isEqualTo(2);
    }

    @Test
    void textStaysTextAndOtherBytesBecomeBase64() {
        String awkward = "</script>\"\\\0\u001b[2J\n😀";
        fill(
                "mixed",
                List.of(
                        Record.of(new byte[] {(byte) 0xff, 0}, awkward.getBytes(UTF_8))
                                .withHeaders(Header.of("<b>", new byte[] {(byte) 0xc3}))
                                .withTime(Instant.EPOCH),
                        Record.delete("gone".getBytes(UTF_8))));

        JsonNode records = get("records?log=mixed").get("records");

        assertThat(records.at("/0/value").asText()).isEqualTo(awkward);
        assertThat(records.at("/0/key_base64").asText()).isEqualTo("/wA=");
        assertThat(records.at("/0/headers").toString()).isEqualTo("[{\"name\":\"<b>\",\"value_base64\":\"ww==\"}]");
        assertThat(records.at("/0/time").asText()).isEqualTo("1970-01-01T00:00:00Z");
        assertThat(records.at("/1/delete").asBoolean()).isTrue();
    }

    @Test
    void longFieldsAreCutAtACharacterAndSayHowLongTheyAre() {
        Header[] headers =
                Collections.nCopies(40, Header.of("h", new byte[300])).toArray(Header[]::new);
        fill("long", List.of(text("€".repeat(100_000)).withHeaders(headers)));

        JsonNode record = get("records?log=long").at("/records/0");

        assertThat(record.get("value").asText()).isEqualTo("€".repeat(RecordList.MOST_VALUE_BYTES / 3));
        assertThat(record.get("value_bytes").asInt()).isEqualTo(300_000);
        assertThat(record.get("headers")).hasSize(RecordList.MOST_HEADERS);
        assertThat(record.get("header_count").asInt()).isEqualTo(40);
        assertThat(record.at("/headers/0/value").asText()).hasSize(RecordList.MOST_SHORT_BYTES);
    }

    @Test
    void aResponseStaysBelowAMegabyteAndTheNextOneGoesOnWithoutAGap() {
        fill("zeros", Collections.nCopies(100, Record.of(new byte[5000]))); // JSON needs six bytes for each
        List<String> offsets = new ArrayList<>();

        for (long next = 0; next < 100; ) {
            Reply reply = nodes.api(1, "records?log=zeros&limit=500&from=" + next);
            assertThat(reply.body().length()).isLessThan(1 << 20);
            assertThat(reply.ok().get("records")).isNotEmpty();
            offsets.addAll(reply.json().findValuesAsText("offset"));
            next = reply.json().get("next_offset").asLong();
        }

        assertThat(offsets)
                .isEqualTo(IntStream.range(0, 100).mapToObj(i -> "" + i).toList());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            GET /api/v1/records                            | 400 | the parameter 'log' is missing
            GET /api/v1/records?log=a%20b                  | 400 | has the character U+0020
            GET /api/v1/records?log=a&log=b                | 400 | twice
            GET /api/v1/records?log=a&limit=501            | 400 | expected a number from 1 to 500
            GET /api/v1/records?log=a&from=-1              | 400 | from is '-1'
            GET /api/v1/records?log=a&last=99999999999999999999 | 400 | expected a number from 1 to
            GET /api/v1/records?log=a                      | 404 | this node knows no log 'a'
            GET /api/v1/logs?limt=3                        | 400 | expected one of prefix, contains, after, limit
            GET /api/v1/logs?prefix=%zz                    | 400 | two hexadecimal digits
            GET /api/v1/explain/can-stop?node=n1,n9        | 400 | no member 'n9'; expected one of n1
            GET /api/v2/logs                               | 404 | expected one of /api/v1/session
            DELETE /api/v1/log?log=a                       | 405 | the API only reads
            OPTIONS /api/v1/logs                           | 405 | expected GET
            """)
    void aBadRequestIsToldWhatWasExpected(String request, int status, String message) {
        Reply reply = nodes.send(1, request, "");

        assertThat(reply.status()).isEqualTo(status);
        assertThat(reply.json().get("message").asText()).contains(message);
    }

    @Test
    void onlyConfiguredNamesReachTheApi() {
        assertThat(nodes.send(1, "GET /api/v1/logs", "Host: console.example:8080\r\n")
                        .status())
                .isEqualTo(200);
        assertThat(nodes.send(1, "GET /api/v1/logs", "Host: c.example\r\n").body())
                .contains("add it to http.hosts");
        assertThat(nodes.send(1, "GET /metrics", "Host: c.example\r\n").status())
                .isEqualTo(200);
    }

    @ParameterizedTest
    @CsvSource({
        "/, text/html",
        "/console/main.js, text/javascript",
        "/console/style.css, text/css",
        "/api/v1/logs, application/json",
        "/api/v1/nothing, application/json"
    })
    void everyResponseRestrictsTheBrowser(String path, String type) {
        assertThat(nodes.send(1, "GET " + path, "Origin: http://other.example\r\n")
                        .headers())
                .contains("content-type: " + type, "x-content-type-options: nosniff", "cache-control: no-store")
                .contains("content-security-policy: default-src 'none'; script-src 'self';")
                .doesNotContainIgnoringCase("access-control");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"/console/../HttpPort.class", "/console/%2e%2e/x.js", "/console/", "/console/none.js", "//"})
    void onlyTheFilesOfThePageAreServed(String path) {
        assertThat(nodes.send(1, "GET " + path, "").status()).isEqualTo(404);
    }

    @Test
    void countsAndLagsLeaveOutTrimmedAndCompactedRecords() {
        walnut.createLog("table", LogSettings.KEEP_ALL.withCompactByKey(true));
        walnut.append(
                "table",
                "abcccccdde"
                        .chars()
                        .mapToObj(key -> Record.of(new byte[] {(byte) key}, new byte[1]))
                        .toArray(Record[]::new));
        List.of(0, 4, 7, 10).forEach(offset -> walnut.commitCursor("table", "at-%02d".formatted(offset), offset));
        walnut.compact("table");
        walnut.trim("table", 1); // leaves the offsets 1, 6, 8 and 9

        assertThat(walnut.cursors("table")).extracting(CursorInfo::lag).containsExactly(4L, 3L, 2L, 0L);
        assertThat(get("log?log=table").findValuesAsText("lag")).containsExactly("4", "3", "2", "0");
        assertThat(get("logs?prefix=table").findValuesAsText("record_count")).containsExactly("4");
        assertThat(get("records?log=table&last=3").findValuesAsText("offset")).containsExactly("6", "8", "9");
    }
}
