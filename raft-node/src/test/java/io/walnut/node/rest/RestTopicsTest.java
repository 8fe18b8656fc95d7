package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.walnut.client.AppendCondition;
import io.walnut.client.Header;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Topics, web hooks and batches at the REST port of a follower. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RestTopicsTest {
    private RestCluster cluster;
    private RestCalls node;
    private Walnut walnut;
    private int port;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        cluster = new RestCluster(directory, 2);
        node = cluster.at(3 - cluster.leader());
        port = cluster.port(3 - cluster.leader());
        walnut = cluster.client;
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private void create(String name, String settings) throws Exception {
        node.send("PUT", "logs/" + name, settings.replace('\'', '"')).expect(201);
    }

    private static String json(String text) {
        return text.replace('\'', '"');
    }

    private static String batch(int from, int to) {
        return IntStream.range(from, to)
                .mapToObj(i -> json("{'key':'k%d','value':'v%d'}".formatted(i, i)))
                .collect(Collectors.joining(",", "[", "]"));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Test
    void smallPagesAndACursorGiveEachRecordOnceWhileTheTopicGrows() throws Exception {
        create("paged", "{'partitions': 3}");
        node.post("batches/paged", batch(0, 20)).expect(200);
        node.put("cursors/paged?cursor=c&position="
                        + node.get("offsets/paged?time=2000-01-01T00:00:00Z")
                                .expect(200)
                                .path("position")
                                .asText())
                .expect(204);
        List<String> seen = new ArrayList<>();
        for (boolean atEnd = false; !atEnd; ) {
            JsonNode page = node.get("records/paged?cursor=c&limit=3").expect(200);
            seen.addAll(page.findValuesAsText("value"));
            atEnd = page.path("at_end").asBoolean();
            if (seen.size() == 6) {
                node.send("PATCH", "logs/paged", json("{'partitions': 5}")).expect(200);
                node.post("batches/paged", batch(20, 40)).expect(200);
            }
            node.put("cursors/paged?cursor=c&position=" + page.path("position").asText())
                    .expect(204);
        }
        assertThat(seen).hasSize(40).doesNotHaveDuplicates();
        assertThat(node.get("cursors/paged?cursor=c").expect(200).path("lag").asInt(-1))
                .isZero();
        assertThat(node.get("records/paged?key=k7").values()).containsExactly("v7");
        node.get("records/paged?from=0").expect(400, "invalid_argument");
    }

    @Test
    void aTailCoversNewPartitionsAndResumesWithoutARepeat() throws Exception {
        create("tailed", "{'partitions': 2}");
        String id;
        List<String> seen = new ArrayList<>();
        try (var tail = node.tail("tailed")) {
            tail.next("start");
            walnut.partitioned("tailed").grow(4);
            walnut.append("tailed/3", Record.of(bytes("new")));
            assertThat(tail.next("message").data().path("log").asText()).isEqualTo("tailed/3");
            node.post("batches/tailed", batch(0, 8)).expect(200);
            var first = tail.next("message");
            id = first.id();
            seen.add(first.data().path("value").asText());
        }
        try (var tail = node.tail("tailed", "Last-Event-ID", id)) {
            tail.next("start");
            while (seen.size() < 8) {
                seen.add(tail.nextValue());
            }
            IntStream.range(0, 4).forEach(number -> walnut.seal("tailed/" + number));
            tail.next("end");
        }
        assertThat(seen).doesNotHaveDuplicates().doesNotContain("new");

        node.send("DELETE", "logs/tailed", "").expect(204);
        create("tailed", "{'partitions': 4}");
        node.get("records/tailed?position=" + id).expect(404, "log_not_found");
    }

    @Test
    void aLongPollWaitsForARecordOrItsTime() throws Exception {
        create("polled", "{'partitions': 2}");
        assertThat(node.get("records/polled?wait_ms=20").values()).isEmpty();
        var poll = new FutureTask<>(
                () -> node.get("records/polled?key=wanted&wait_ms=60000").values());
        Thread.startVirtualThread(poll);
        node.post("records/polled?key=other", "no").expect(200);
        assertThatThrownBy(() -> poll.get(200, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
        node.post("records/polled?key=wanted", "yes").expect(200);
        assertThat(poll.get()).containsExactly("yes");
    }

    @Test
    void aRepeatIsRecognisedAfterTheTopicHasGrown() throws Exception {
        create("repeated", "{'partitions': 2}");
        PartitionedLog topic = walnut.partitioned("repeated");
        for (int partitions : List.of(2, 3, 7)) {
            topic.grow(partitions);
            boolean repeat = partitions > 2;
            assertThat(node.post("batches/repeated", batch(0, 12), "Idempotency-Key", "all")
                            .expect(200)
                            .path("duplicate")
                            .asBoolean())
                    .isEqualTo(repeat);
            for (int i = 0; i < 6; i++) {
                node.post("records/repeated", "keyless", "Idempotency-Key", "http" + i)
                        .expect(200);
                assertThat(walnut.append(
                                        "repeated",
                                        AppendCondition.idempotencyKey("java" + i),
                                        Record.of(bytes("k" + i), bytes("v")))
                                .duplicate())
                        .isEqualTo(repeat);
            }
        }
        assertThat(topic.describe().topic().recordCount()).isEqualTo(24);
    }

    @ParameterizedTest
    @ValueSource(strings = {"http", "java"})
    void aKeyOutsideItsPartitionIsFoundComparedAndDeleted(String through) throws Exception {
        String name = "stray-" + through;
        create(name, "{'partitions': 3, 'compact_by_key': true}");
        byte[] key = bytes("k");
        String other = name + "/" + (PartitionedLog.partitionOf(key, 3) + 1) % 3;
        walnut.append(other, Record.of(key, bytes("1")));
        assertThat(node.get("keys/" + name + "?key=k").expect(200).path("log").asText())
                .isEqualTo(other);

        if (through.equals("http")) {
            node.post("records/" + name + "?key=k", "x", "Walnut-Expected-Key-Offset", "absent")
                    .expect(412, "key_mismatch");
            node.post("records/" + name + "?key=k", "2", "Walnut-Expected-Key-Offset", "0")
                    .expect(200);
        } else {
            assertThatThrownBy(() -> walnut.append(name, AppendCondition.keyAbsent(key), Record.of(key, key)))
                    .isInstanceOf(WalnutException.KeyMismatch.class);
            walnut.append(name, AppendCondition.keyAt(key, 0), Record.of(key, bytes("2")));
        }
        assertThat(walnut.get(name, key).orElseThrow().value()).isEqualTo(bytes("2"));
        walnut.append(name, Record.of(key, bytes("3")));
        assertThat(walnut.get(name, key).orElseThrow().value()).isEqualTo(bytes("3"));

        if (through.equals("http")) {
            node.post("batches/" + name, json("[{'key': 'k', 'delete': true}]")).expect(200);
        } else {
            walnut.append(name, Record.delete(key));
        }
        node.get("keys/" + name + "?key=k").expect(404, "key_not_found");
        assertThat(walnut.get(other, key)).isEmpty();
    }

    @Test
    void anOffsetThatTheKeyHasHadInTwoPartitionsNeedsItsPartition() throws Exception {
        create("moved", "{'partitions': 2, 'compact_by_key': true}");
        int home = PartitionedLog.partitionOf(bytes("k"), 2);
        walnut.append("moved/" + (1 - home), Record.of(bytes("k"), bytes("seen at offset 0")));
        var stale = AppendCondition.keyUnchanged(
                bytes("k"), walnut.partitioned("moved").get(bytes("k")));
        walnut.append("moved/" + home, Record.of(bytes("k"), bytes("also at offset 0")));
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(() -> walnut.append("moved", stale, Record.of(bytes("k"), bytes("stale"))))
                    .isInstanceOf(WalnutException.KeyMismatch.class);
            node.post(
                            "records/moved?key=k",
                            "stale",
                            "Walnut-Expected-Key-Offset",
                            "0",
                            "Walnut-Expected-Key-Log",
                            "moved/" + (1 - home))
                    .expect(412, "key_mismatch");
        }
        for (int attempt = 0; attempt < 2; attempt++) {
            node.post("records/moved?key=k", "stale", "Walnut-Expected-Key-Offset", "0")
                    .expect(409, "refused");
        }
        node.post(
                        "records/moved?key=k",
                        "1",
                        "Walnut-Expected-Key-Offset",
                        "0",
                        "Walnut-Expected-Key-Log",
                        "moved/" + home)
                .expect(200);
        node.post("records/moved?key=k", "2", "Walnut-Expected-Key-Offset", "1").expect(200);
        node.post("records/moved", "keyless", "Walnut-Expected-Offset", "1").expect(400, "invalid_argument");
    }

    @Test
    void aRepeatIsRecognisedAlthoughItsDeleteWasCopied() throws Exception {
        create("copied", "{'partitions': 2, 'compact_by_key': true}");
        String other = "copied/" + (1 - PartitionedLog.partitionOf(bytes("k"), 2));
        walnut.append(other, Record.of(bytes("k"), bytes("stray")));
        String body = batch(0, 8).replace("]", json(",{'key':'k','delete':true}]"));
        for (boolean repeat : List.of(false, true)) {
            assertThat(node.post("batches/copied", body, "Idempotency-Key", "one")
                            .expect(200)
                            .path("duplicate")
                            .asBoolean())
                    .isEqualTo(repeat);
        }
        assertThat(walnut.get(other, bytes("k"))).isEmpty();
    }

    @Test
    void aRepeatIsToldThatItsPartitionHasBeenCreatedAgain() throws Exception {
        create("regrown", "{'partitions': 2}");
        node.post("batches/regrown", batch(0, 8), "Idempotency-Key", "one").expect(200);
        long end = walnut.describe("regrown/0").endOffset();
        walnut.admin()
                .call(
                        LogServiceGrpc.getDeleteLogMethod(),
                        DeleteLogRequest.newBuilder()
                                .setName("regrown/1")
                                .setForce(true)
                                .build());
        walnut.createLog("regrown/1");
        assertThat(node.post("batches/regrown", batch(0, 8), "Idempotency-Key", "one")
                        .expect(422)
                        .toString())
                .contains("created again", "has been applied");
        assertThat(walnut.list("regrown/")).extracting(log -> log.endOffset()).containsExactly(end, 0L);
    }

    @Test
    void numberedLogsAreNotDeletedAsATopic() throws Exception {
        for (int number : List.of(0, 1, 2, 4)) {
            create("account/" + number, "");
            node.post("records/account/" + number, "v").expect(200);
        }
        assertThat(node.get("logs?topics=true&prefix=account").expect(200).findValuesAsText("name"))
                .containsExactly("account", "account/4");
        node.send("DELETE", "logs/account", "").expect(409, "refused");
        assertThatThrownBy(() -> walnut.delete("account")).isInstanceOf(WalnutException.Refused.class);
        assertThat(walnut.list("account/")).hasSize(4);
    }

    @Test
    void aWebHookKeepsItsBytesAndSelectedHeadersAndIsStoredOnce() throws Exception {
        create(
                "github",
                "{'partitions': 4, 'webhook_headers': 'X-GitHub-*, x-hub-signature-256', 'webhook_key': 'json:/repository/id', 'webhook_idempotency_key': 'header:X-GitHub-Delivery'}");
        String body = "\ufeff" + json("{ 'repository': {'id': 123456789012345678901234567890} }\r\n");
        for (String signature : List.of("first", "second")) {
            JsonNode receipt = node.post(
                            "hooks/github",
                            body,
                            "Content-Type",
                            "application/json",
                            "X-GitHub-Delivery",
                            "d1",
                            "X-Hub-Signature-256",
                            signature,
                            "X-GitHub-Token",
                            "secret",
                            "X-GitHub-Uri",
                            "/?access_token=secret",
                            "Cookie",
                            "secret")
                    .expect(200);
            assertThat(receipt.path("duplicate").asBoolean()).isEqualTo(signature.equals("second"));
        }
        JsonNode records = node.get("records/github").expect(200).path("records");
        assertThat(records).hasSize(1);
        assertThat(records.at("/0/value").asText()).isEqualTo(body);
        assertThat(records.at("/0/key").asText()).isEqualTo("123456789012345678901234567890");
        assertThat(records.at("/0/headers"))
                .hasToString(json(
                        "[{'name':'x-github-delivery','value':'d1'},{'name':'x-hub-signature-256','value':'first'}]"));

        node.post("hooks/github", body).expect(400, "invalid_argument");
        node.post("records/github", body, "X-GitHub-Delivery", "d2").expect(400, "invalid_argument");
        for (String wrong : List.of(
                "'webhook_headers': 'Authorization'",
                "'webhook_headers': '*'",
                "'webhook_key': 'header:x-api-key'",
                "'webhook_key': 'id'",
                "'webhook_key': 'json:/a\\nb=c'",
                "'webhook_key': ['json:/id']")) {
            node.send("PATCH", "logs/github", json("{" + wrong + "}")).expect(400, "invalid_argument");
        }
    }

    @Test
    void cloudEventsArriveInAllThreeModes() throws Exception {
        create(
                "events",
                "{'webhook_headers': 'ce-*,content-type', 'webhook_idempotency_key': 'header:ce-source,header:ce-id'}");
        assertThat(node.send("OPTIONS", "hooks/events", "", "WebHook-Request-Origin", "events.example.com")
                        .header("webhook-allowed-origin"))
                .isEqualTo("*");
        String one = json("{'source':'s','id':'1','n':1.10}");
        String two = json("{'source':'s', 'id':'2'}");
        node.post("hooks/events", "data", "ce-source", "s", "ce-id", "0", "Origin", "events.example.com")
                .expect(200);
        node.post("hooks/events", "without an id", "ce-source", "s").expect(400, "invalid_argument");
        node.send("PATCH", "logs/events", json("{'webhook_idempotency_key': 'json:/source,json:/id'}"))
                .expect(200);
        List<String> similar = List.of(json("{'source':'a','id':'b c'}"), json("{'source':'a b','id':'c'}"));
        node.post("hooks/events", similar.toString(), "Content-Type", "application/cloudevents-batch+json")
                .expect(200);
        node.post("hooks/events", one, "Content-Type", "application/cloudevents+json")
                .expect(200);
        node.post("hooks/events", "[" + one + ",\n" + two + "]", "Content-Type", "application/cloudevents-batch+json")
                .expect(200);
        node.post("hooks/events", "[]", "Content-Type", "application/cloudevents-batch+json")
                .expect(200);
        node.post("hooks/events", two, "Origin", "https://evil.example.com").expect(403, "foreign_origin");

        assertThat(node.get("records/events")
                        .expect(200)
                        .path("records")
                        .valueStream()
                        .map(record -> record.path("value").asText()))
                .containsExactly("data", similar.get(0), similar.get(1), one, two);
    }

    @Test
    void whatAReadReturnsCanBeAppendedAgain() throws Exception {
        create("source", "{'partitions': 1}");
        create("copy", "");
        walnut.append(
                "source",
                Record.of(new byte[] {-1}, bytes("a\u2028b\u0085\"\ud83d\ude00"))
                        .withHeaders(Header.of("h", bytes("v"))));
        var read = node.get("records/source");
        assertThat(read.response().body()).contains("a\\u2028b\\u0085");
        node.post("batches/copy", read.json().path("records").toString()).expect(200);

        JsonNode copied = node.get("records/copy").expect(200).at("/records/0");
        for (String field : List.of("key_base64", "value", "headers")) {
            assertThat(copied.required(field)).isEqualTo(read.json().at("/records/0/" + field));
        }
        node.post("records/copy?format=jsonl", json("'1\\n2'"), "Content-Type", "application/json")
                .expect(400, "invalid_argument");
    }

    @Test
    void gzipIsLimitedAfterDecompression() throws Exception {
        create("zipped", "");
        byte[] small = gzip(bytes("x".repeat(100_000)));
        node.send("POST", "records/zipped", small, "Content-Encoding", "gzip").expect(200);
        node.send("POST", "records/zipped", gzip(new byte[64 << 20]), "Content-Encoding", "gzip")
                .expect(413, "record_too_large");
        node.send("POST", "records/zipped", Arrays.copyOf(small, small.length - 3), "Content-Encoding", "gzip")
                .expect(400, "invalid_argument");
        assertThat(node.get("records/zipped").values()).containsExactly("x".repeat(100_000));
    }

    private static byte[] gzip(byte[] plain) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var out = new GZIPOutputStream(bytes)) {
            out.write(plain);
        }
        return bytes.toByteArray();
    }

    @Test
    void everyFormOfADefaultIsTheSame() throws Exception {
        create("defaults", "");
        node.send(
                        "PUT",
                        "logs/defaults",
                        json(
                                "{'idempotency_window_ms': 86400000, 'max_bytes': null, 'max_records': -1, 'max_age_ms': 'none'}"))
                .expect(200);
        node.send("PUT", "logs/defaults", json("{'partitions': 1}")).expect(409, "log_exists");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            200 | GET /readyz HTTP/1.1~Host: balancer
            200 | HEAD /v1/logs HTTP/1.1~Host: localhost
            200 | PUT /v1/logs/known HTTP/1.1~Host: localhost
            400 | GET /v1/logs HTTP/1.1
            414 | GET /LONG HTTP/1.1~Host: localhost
            431 | GET /v1/logs HTTP/1.1~Host: localhost~A: LONG
            501 | POST /v1/records/known HTTP/1.1~Host: localhost~Transfer-Encoding: gzip
            505 | PRI * HTTP/2.0
            """)
    void aClientThatHasShutItsSendingSideGetsTheUsualStatus(int status, String head) throws Exception {
        walnut.createLogIfAbsent("known");
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.getOutputStream()
                    .write(bytes(head.replace("~", "\r\n").replace("LONG", "x".repeat(17_000)) + "\r\n\r\n"));
            socket.shutdownOutput();
            String response = new String(socket.getInputStream().readAllBytes(), UTF_8);
            assertThat(response).startsWith("HTTP/1.1 " + status).containsPattern("date: .* GMT");
            assertThat(response.endsWith("\r\n\r\n")).isEqualTo(head.startsWith("HEAD"));
        }
    }
}
