package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.transport.wire.PeerCall;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Calls a follower, so that every change is forwarded. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RestApiTest {
    private final AtomicBoolean loseNextAnswer = new AtomicBoolean();
    private final AtomicBoolean refuseNext = new AtomicBoolean();
    private RestCluster cluster;
    private RestCalls leader;
    private RestCalls api;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        cluster = new RestCluster(directory, 3, this::intercept);
        leader = cluster.at(cluster.leader());
        api = cluster.at(cluster.leader() % 3 + 1);
    }

    private CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        boolean forwarded = call.request() instanceof RaftClientRequestProto request
                && request.getMessage().getContent().toStringUtf8().startsWith("forward");
        if (forwarded && refuseNext.getAndSet(false)) {
            byte[] unavailable = ByteBuffer.allocate(8).putInt(503).putInt(0).array();
            return CompletableFuture.completedFuture(BytesValue.of(ByteString.copyFrom(unavailable)));
        }
        if (forwarded && loseNextAnswer.getAndSet(false)) {
            return next.handle(call).thenCompose(_ -> CompletableFuture.failedFuture(new IOException("lost")));
        }
        return next.handle(call);
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private void createWithThreeRecords(String log) throws Exception {
        api.put("logs/" + log).expect(201);
        api.post("records/" + log, "0\n1\n2", "Content-Type", "application/x-ndjson")
                .expect(200);
    }

    @Test
    void logsAreCreatedDescribedAndListed() throws Exception {
        String settings = "{\"max_records\": 7, \"compression\": \"lz4\"}";
        api.send("PUT", "logs/shop/a", settings).expect(201);
        leader.send("PUT", "logs/shop%2Fa", settings).expect(200);
        api.send("PUT", "logs/shop/a", "{\"max_records\": 8}").expect(409, "log_exists");
        api.send("PUT", "logs/shop/b", "{\"max_record\": 8}").expect(400);
        api.put("logs/shop/b").expect(201);

        assertThat(api.get("logs/shop/a").expect(200).toString())
                .contains("\"max_records\":7", "\"compression\":\"lz4\"");
        assertThat(api.get("logs?prefix=shop/&limit=1")
                        .expect(200)
                        .path("next_after")
                        .asText())
                .isEqualTo("shop/a");
        assertThat(api.get("logs?prefix=shop/&after=shop/a").expect(200).findValuesAsText("name"))
                .containsExactly("shop/b");
        assertThat(api.get("openapi.yaml").expect(200).asText()).startsWith("openapi: 3");
    }

    @Test
    void aReadCanStartAndEndWithinABatch() throws Exception {
        createWithThreeRecords("pages");
        var page = api.get("records/pages?from=1&limit=1");
        assertThat(page.values()).containsExactly("1");
        assertThat(page.json().path("next_offset").asLong()).isEqualTo(2);
        assertThat(api.get("records/pages?last=2&consistency=committed").values())
                .containsExactly("1", "2");
        assertThat(api.get("records/pages?from=3").values()).isEmpty();
        api.get("records/pages?from=4").expect(416, "offset_beyond_end");

        cluster.client.trim("pages", 2);
        assertThat(api.get("records/pages").values()).containsExactly("2");
        assertThat(api.get("records/pages?from=0")
                        .expect(410)
                        .path("start_offset")
                        .asLong())
                .isEqualTo(2);
    }

    @Test
    void theLargestRecordComesBackUnchanged() throws Exception {
        String value = "\u20ac\n".repeat(1 << 18);
        api.put("logs/large").expect(201);
        api.post("records/large", value).expect(200);
        api.post("records/large", value + "!").expect(413, "record_too_large");
        api.post("records/large", value.repeat(5)).expect(413, "record_too_large");
        assertThat(api.get("records/large").values()).containsExactly(value);
    }

    @Test
    void aRefusedAppendAddsNothing() throws Exception {
        createWithThreeRecords("guarded");
        String log = "records/guarded";
        assertThat(api.post(log, "x", "Walnut-Expected-Offset", "2")
                        .expect(412)
                        .path("end_offset")
                        .asLong())
                .isEqualTo(3);
        api.post(log, "x", "Walnut-Expect-Offset", "2").expect(400);
        api.post(log, "x", "If-Match", "2").expect(400);
        api.post(log, "x", "X-Idempotency-Key", "a").expect(400);
        api.post(log, "x", "Idempotency-Key", "").expect(400);
        api.post(log, "x", "Content-Encoding", "br").expect(415);
        api.post(log + "?format=jsonl", "1\n{").expect(400);
        api.post(log, "3", "Walnut-Expected-Offset", "3", "Walnut-Writer-Epoch", "2")
                .expect(200);
        api.post(log, "x", "Walnut-Writer-Epoch", "1").expect(409, "fenced");
        assertThat(api.get(log).values()).containsExactly("0", "1", "2", "3");
    }

    @Test
    void anAppendThatHadNoEffectIsRepeated() throws Exception {
        api.put("logs/patient").expect(201);
        refuseNext.set(true);
        api.post("records/patient", "once").expect(200);
        assertThat(refuseNext).isFalse();
        assertThat(api.get("records/patient").values()).containsExactly("once");
    }

    @Test
    void anAppendWithAnUnknownOutcomeIsNotRepeated() throws Exception {
        api.put("logs/unknown").expect(201);
        loseNextAnswer.set(true);
        assertThat(api.post("records/unknown", "once")
                        .expect(504, "outcome_unknown")
                        .path("may_have_been_applied")
                        .asBoolean())
                .isTrue();
        assertThat(api.get("records/unknown").values()).containsExactly("once");
    }

    @Test
    void anIdempotencyKeyMakesARetryAtAnotherNodeSafe() throws Exception {
        api.put("logs/paid").expect(201);
        loseNextAnswer.set(true);
        api.post("records/paid", "once", "Idempotency-Key", "p-1").expect(504);
        assertThat(leader.post("records/paid", "once", "Idempotency-Key", "\"p-1\"")
                        .expect(200)
                        .path("duplicate")
                        .asBoolean())
                .isTrue();
        api.post("records/paid", "other", "Idempotency-Key", "p-1").expect(422, "idempotency_conflict");
        assertThat(api.get("records/paid").values()).containsExactly("once");
    }

    @Test
    void aBinaryKeyCanBeReadAndUpdatedOnACondition() throws Exception {
        String condition = "Walnut-Expected-Key-Offset";
        api.send("PUT", "logs/table", "{\"compact_by_key\": true}").expect(201);
        api.get("keys/table?key=%ff%00").expect(404, "key_not_found");
        api.post("records/table?key=%ff%00", "old", condition, "absent").expect(200);
        api.post("records/table?key=%ff%00", "new", condition, "0").expect(200);
        assertThat(api.post("records/table?key=%ff%00", "late", condition, "0")
                        .expect(412)
                        .path("key_offset")
                        .asLong())
                .isEqualTo(1);
        api.post("records/table", "no key", condition, "1").expect(400);
        assertThat(api.get("keys/table?key=%ff%00").expect(200).toString())
                .contains("\"offset\":1", "\"key_base64\":\"/wA=\"", "\"new\"");

        var _ = cluster.client.compact("table");
        assertThat(api.get("records/table").values()).containsExactly("new");
    }

    @Test
    void cursorsMoveOnTheirCondition() throws Exception {
        createWithThreeRecords("work");
        String cursor = "cursors/work?cursor=c";
        api.put(cursor + "&offset=1").expect(204);
        api.put(cursor + "&offset=3", "Walnut-Expected-Offset", "2").expect(412, "cursor_moved");
        assertThat(api.get(cursor).expect(200).path("lag").asLong()).isEqualTo(2);
        assertThat(api.get("records/work?cursor=c").values()).containsExactly("1", "2");
        api.send("DELETE", cursor, "").expect(204);
        api.get(cursor).expect(404, "cursor_not_found");
    }

    @Test
    void aQuotaAtTheLeaderTellsWhenToRetry() throws Exception {
        api.send("PUT", "logs/slow", "{\"max_bytes_per_second\": 10}").expect(201);
        api.post("records/slow", "x".repeat(10_000)).expect(200);
        var refused = api.post("records/slow", "x");
        refused.expect(429, "overloaded");
        assertThat(Long.parseLong(refused.header("retry-after"))).isGreaterThan(1);
    }

    @Test
    void aTailResumesAtAnotherNodeEvenBeforeItsFirstRecord() throws Exception {
        createWithThreeRecords("news");
        String id;
        try (var events = api.tail("news")) {
            id = events.next("start").id();
        }
        api.post("records/news?format=jsonl", "3\n4").expect(200);
        try (var events = leader.tail("news?last_event_id=" + id)) {
            events.next("start");
            var event = events.next("message");
            assertThat(event.data().path("value").asText()).isEqualTo("3");
            id = event.id();
        }
        try (var events = api.tail("news?from=0", "Last-Event-ID", id)) {
            events.next("start");
            assertThat(events.nextValue()).isEqualTo("4");
            String likeAnEvent = "a\r\n\nid: 1:0\ndata: b\n\n";
            api.post("records/news", likeAnEvent).expect(200);
            assertThat(events.nextValue()).isEqualTo(likeAnEvent);
            cluster.client.seal("news");
            id = events.next("end").id();
        }
        api.get("tail/news", "Last-Event-ID", id).expect(204);
    }

    @Test
    void aTailDoesNotContinueInANewLogOfTheSameName() throws Exception {
        api.put("logs/reborn").expect(201);
        try (var events = api.tail("reborn")) {
            String id = events.next("start").id();
            cluster.client.delete("reborn");
            assertThat(events.next("problem").data().path("code").asText()).isEqualTo("log_not_found");
            createWithThreeRecords("reborn");
            api.get("tail/reborn", "Last-Event-ID", id, "Accept", "text/event-stream")
                    .expect(404);
        }
    }

    @Test
    void anExpectedOffsetWithAnIdDoesNotHoldInANewLog() throws Exception {
        createWithThreeRecords("twin");
        String old = api.get("logs/twin").expect(200).path("id").asText();
        cluster.client.delete("twin");
        createWithThreeRecords("twin");
        String now = api.get("logs/twin").expect(200).path("id").asText();
        String cursor = "cursors/twin?cursor=c&offset=1";

        api.post("records/twin", "x", "Walnut-Expected-Offset", "3", "Walnut-Log-Id", old)
                .expect(404, "log_not_found");
        api.put(cursor, "Walnut-Expected-Offset", "0", "Walnut-Log-Id", old).expect(404, "log_not_found");
        api.post("records/twin", "x", "Walnut-Log-Id", now).expect(400);
        api.post("records/twin", "3", "Walnut-Expected-Offset", "3", "Walnut-Log-Id", now)
                .expect(200);
        api.put(cursor, "Walnut-Expected-Offset", "0", "Walnut-Log-Id", now).expect(204);
        assertThat(api.get("records/twin").values()).containsExactly("0", "1", "2", "3");
    }

    @Test
    void onlyListedPagesMayUseThePort() throws Exception {
        api.put("logs/web").expect(201);
        for (String origin : List.of("null", "http://shop.example.com", RestCluster.ORIGIN + ".example.org")) {
            var refused = api.post("records/web", "x", "Origin", origin);
            refused.expect(403, "foreign_origin");
            assertThat(refused.header("access-control-allow-origin")).isEmpty();
        }
        api.get("records/web", "Sec-Fetch-Site", "same-site").expect(403, "foreign_origin");
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), cluster.port(1))) {
            socket.getOutputStream()
                    .write("GET /v1/records/web HTTP/1.1\r\nHost: other.example.org\r\nConnection: close\r\n\r\n"
                            .getBytes(UTF_8));
            assertThat(new String(socket.getInputStream().readAllBytes(), UTF_8))
                    .startsWith("HTTP/1.1 403")
                    .contains("http.hosts");
        }

        assertThat(api.send("OPTIONS", "records/web", "", "Origin", RestCluster.ORIGIN)
                        .header("access-control-allow-methods"))
                .contains("POST");
        assertThat(api.post("records/web", "<h1>", "Origin", RestCluster.ORIGIN, "Content-Type", "text/html")
                        .header("access-control-allow-origin"))
                .isEqualTo(RestCluster.ORIGIN);
        var page = api.get("records/web", "Accept", "text/html");
        assertThat(page.values()).containsExactly("<h1>");
        assertThat(page.header("x-content-type-options")).isEqualTo("nosniff");
        assertThat(page.header("content-security-policy")).contains("sandbox");
    }

    @ParameterizedTest
    @CsvSource({
        "GET, record/a, 404, /v1/records/{log}",
        "PUT, records/a, 405, POST",
        "GET, records/, 400, name is empty",
        "GET, records/a, 404, no log",
        "GET, records/a?form=1, 400, one of from",
        "GET, records/a?from=-1, 400, whole number",
        "GET, records/a?from=1&from=2, 400, twice",
        "GET, records/a?from=1&last=1, 400, only one",
        "GET, records/a?limit=0, 400, from 1 to",
        "GET, tail/a?last_event_id=7, 400, id of an event",
        "PUT, cursors/a?cursor=c, 400, is missing"
    })
    void aWrongRequestIsExplained(String method, String target, int status, String detail) throws Exception {
        assertThat(api.send(method, target, "").expect(status).path("detail").asText())
                .contains(detail);
    }
}
