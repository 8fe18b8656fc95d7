package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.text.Printable.quoted;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.json.RecordWriter;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.append.TopicRouter;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.service.topic.TopicOperations;
import io.walnut.node.web.StoredRecords;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.record.BatchWriter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Objects;

/** Answers the requests whose responses are not streamed. Changes succeed only at the leader. Thread-safe. */
record LogEndpoints(NodeService service, int maxBatchBytes) {
    /** Returns the response, which may be an error. */
    RestResponse answer(CallContext call, RestRequest request, byte[] body) {
        try {
            return run(call, request, body);
        } catch (ServiceException | ProblemException | RuntimeException e) {
            return ProblemException.of(e).response();
        }
    }

    /** Throws no {@link IOException}, which the port would take for a failure of the connection. */
    RestResponse run(CallContext call, RestRequest request, byte[] body) throws ServiceException, ProblemException {
        call.reserve(AppendBody.extraHeapBytes(request, body, maxBatchBytes));
        try {
            return route(call, request, body);
        } catch (IOException e) {
            throw ProblemException.of(e);
        }
    }

    private RestResponse route(CallContext call, RestRequest request, byte[] body)
            throws IOException, ServiceException, ProblemException {
        return switch (request.route()) {
            case APPEND, APPEND_BATCH -> append(call, request, body);
            case WEB_HOOK ->
                new WebHookDelivery(service, call.asWebHook(), request, maxBatchBytes)
                        .answer(body, batches -> receipt(request, batches));
            case CREATE_LOG -> new CatalogEndpoints(service).create(call, request, body);
            case ALTER_LOG -> new CatalogEndpoints(service).alter(call, request, body);
            case DELETE_LOG -> new CatalogEndpoints(service).delete(call, request);
            case LIST_LOGS -> new CatalogEndpoints(service).list(call, request);
            case DESCRIBE_LOG -> new CatalogEndpoints(service).describe(call, request);
            case TRIM -> new CatalogEndpoints(service).trim(call, request);
            case FIND_OFFSETS -> findOffsets(call, request);
            case GET_KEY -> getKey(call, request);
            case GET_CURSOR -> getCursor(call, request);
            case COMMIT_CURSOR -> commitCursor(call, request);
            case REMOVE_CURSOR -> removeCursor(call, request);
            case CONFIGURE_QUEUE -> new QueueEndpoints(service).configure(call, request);
            case DESCRIBE_QUEUE -> new QueueEndpoints(service).describe(call, request);
            case DELETE_QUEUE -> new QueueEndpoints(service).delete(call, request);
            case TAKE_JOBS -> new QueueEndpoints(service).take(call, request);
            case SETTLE_JOBS -> new QueueEndpoints(service).settle(call, request, body, maxBatchBytes);
            case GET_OPENAPI -> openApi();
            case READY -> throw invalid("expected the path " + RestRoute.READY.path + " without a query");
            case READ, TAIL, HISTORY -> throw new IllegalArgumentException(request.route() + " is streamed");
        };
    }

    private RestResponse append(CallContext call, RestRequest request, byte[] body)
            throws ServiceException, ProblemException {
        BatchWriter records = AppendBody.parse(request, body, maxBatchBytes);
        NewBatch batch = NewBatch.of(request.log(), records.bytes(), records.count(), request.text("traceparent"))
                .withConditions(
                        request.number("walnut-expected-offset"),
                        request.number("walnut-writer-epoch").orElse(Command.NO_EPOCH))
                .withLogId(logId(request));
        batch = withKeys(batch, request);
        if (request.has("if-match")) {
            batch = batch.withKeys(batch.keys().withVersions(EntityTags.versions(request.text("if-match"))));
        }
        return receipt(request, service.router().append(call, batch));
    }

    private static long logId(RestRequest request) throws ProblemException {
        if (!request.has("walnut-log-id")) {
            return Command.ANY_LOG;
        }
        if (!request.has("walnut-expected-offset")) {
            throw invalid("Walnut-Log-Id goes only with Walnut-Expected-Offset; add that, or leave the header out");
        }
        return RestRequest.parseNumber("Walnut-Log-Id", request.text("walnut-log-id"), 1, Long.MAX_VALUE);
    }

    private static RestResponse receipt(RestRequest request, List<TopicRouter.Appended> batches) {
        ObjectNode json = object();
        if (batches.size() == 1) {
            putOffsets(json, batches.getFirst().receipt());
        }
        batches.stream()
                .mapToLong(batch -> batch.receipt().timestampMs())
                .max()
                .ifPresent(timestampMs ->
                        json.put("timestamp", Instant.ofEpochMilli(timestampMs).toString()));
        json.put(
                "duplicate",
                !batches.isEmpty()
                        && batches.stream().allMatch(batch -> batch.receipt().duplicate()));
        if (batches.size() != 1 || !batches.getFirst().log().equals(request.log())) {
            ArrayNode list = json.putArray("batches");
            batches.forEach(batch -> putOffsets(list.addObject().put("log", batch.log()), batch.receipt()));
        }
        return RestResponse.json(200, json);
    }

    private static void putOffsets(ObjectNode json, AppendReceipt receipt) {
        json.put("first_offset", receipt.firstOffset()).put("next_offset", receipt.nextOffset());
    }

    private static NewBatch withKeys(NewBatch batch, RestRequest request) throws ProblemException {
        String idempotencyKey = request.has("idempotency-key") ? idempotencyKey(request.text("idempotency-key")) : null;
        String condition = "walnut-expected-key-offset";
        String partition = "walnut-expected-key-log";
        if (!request.has(condition)) {
            if (request.has(partition)) {
                throw invalid(
                        "Walnut-Expected-Key-Log goes only with Walnut-Expected-Key-Offset; add that, or leave the header out");
            }
            return idempotencyKey == null ? batch : batch.withKeys(new NewBatch.Keys(idempotencyKey, null, -1));
        }
        long offset = request.text(condition).equals("absent")
                ? -1
                : request.number(condition).orElseThrow();
        return batch.withKeys(new NewBatch.Keys(idempotencyKey, ByteBuffer.wrap(request.bytes("key")), offset)
                .withKeyLog(request.has(partition) ? request.text(partition) : null));
    }

    /** Some clients put the key in quotes. Clients also disagree on the encoding of headers, so only ASCII is the same key for all. */
    static String idempotencyKey(String header) throws ProblemException {
        String key = header.length() > 1 && header.startsWith("\"") && header.endsWith("\"")
                ? header.substring(1, header.length() - 1)
                : header;
        if (key.isEmpty() || key.chars().anyMatch(c -> c < ' ' || c > '~')) {
            throw invalid("Idempotency-Key is " + quoted(header) + "; expected printable ASCII, such as a UUID");
        }
        return key;
    }

    private RestResponse getKey(CallContext call, RestRequest request)
            throws ServiceException, ProblemException, IOException {
        byte[] key = request.bytes("key");
        GetOperations.Versioned answer =
                service.gets().get(call, request.topic(), ByteBuffer.wrap(key), request.consistency(), null);
        GetOperations.Found newest = answer.found().orElse(null);
        if (newest == null) {
            var absent = new ProblemException(
                    ProblemException.Kind.KEY_NOT_FOUND,
                    "log '" + request.log() + "' has no value for the key " + quoted(new String(key, UTF_8)));
            return EntityTags.tagged(absent.response(), answer.version());
        }
        var body = new ByteArrayOutputStream();
        try (JsonGenerator json = RecordWriter.generator(body)) {
            RecordWriter.write(
                    json,
                    newest.log().equals(request.log()) ? null : newest.log(),
                    StoredRecords.first(newest.record()));
        }
        return EntityTags.tagged(
                RestResponse.of(200, "application/json", body.toString(UTF_8) + "\n"), answer.version());
    }

    private RestResponse findOffsets(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        OffsetSpec time = request.time("time");
        LogSeries series = service.topics().find(call, ServiceOperation.READ, request.topic(), request.consistency());
        return RestResponse.json(
                200,
                put(
                        object(),
                        service.topics().offsets(call, ServiceOperation.READ, series, time, request.consistency())));
    }

    private static ObjectNode put(ObjectNode json, List<LogOffset> offsets) {
        if (offsets.size() == 1) {
            json.put("offset", offsets.getFirst().offset());
        }
        return json.put("position", TopicPosition.of(offsets).toString());
    }

    private RestResponse getCursor(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        LogSeries series =
                service.topics().find(call, ServiceOperation.DESCRIBE, request.topic(), request.consistency());
        TopicOperations.CursorPosition cursor = findCursor(service, call, series, request);
        return RestResponse.json(
                200,
                put(object().put("name", request.text("cursor")), cursor.offsets())
                        .put("lag", cursor.lag()));
    }

    static TopicOperations.CursorPosition findCursor(
            NodeService service, CallContext call, LogSeries series, RestRequest request)
            throws ServiceException, ProblemException {
        String name = request.required("cursor");
        return service.topics()
                .cursor(call, series, name)
                .orElseThrow(() -> new ProblemException(
                        ProblemException.Kind.CURSOR_NOT_FOUND,
                        "log '" + request.log() + "' has no cursor " + quoted(name) + "; create it with "
                                + RestRoute.COMMIT_CURSOR));
    }

    private RestResponse commitCursor(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        request.requireAtMostOne("offset", "position");
        request.requireAtMostOne("position", "walnut-expected-offset");
        long logId = logId(request);
        if (request.has("position")) {
            service.cursors()
                    .commit(
                            call,
                            request.log(),
                            request.required("cursor"),
                            RestRequest.position("position", request.text("position")));
            return RestResponse.NO_CONTENT;
        }
        long offset = RestRequest.parseNumber("offset", request.required("offset"), 0, Long.MAX_VALUE);
        if (changesTopic(request)) {
            service.cursors().commit(call, request.log(), request.required("cursor"), new OffsetSpec.Exact(offset));
        } else {
            LogInfo _ = service.cursors().commit(call, logId, cursorUpdate(request, offset));
        }
        return RestResponse.NO_CONTENT;
    }

    private RestResponse removeCursor(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        CursorUpdate update = cursorUpdate(request, 0);
        long logId = logId(request);
        CallContext audited = call.withRequest(() -> "cursor: " + quoted(update.cursor()));
        if (changesTopic(request)) {
            service.cursors().remove(audited, request.log(), update.cursor());
        } else {
            LogInfo _ = service.cursors().remove(audited, logId, update);
        }
        return RestResponse.NO_CONTENT;
    }

    /** Returns whether the request changes a topic. A request with an expected offset must name a single log, so it never does. */
    private boolean changesTopic(RestRequest request) {
        return !request.has("walnut-expected-offset")
                && service.catalog().names().partitions(request.log()) > 0;
    }

    private static CursorUpdate cursorUpdate(RestRequest request, long offset) throws ProblemException {
        return new CursorUpdate(
                request.log(),
                request.required("cursor"),
                offset,
                request.number("walnut-expected-offset"),
                Command.NO_EPOCH);
    }

    private static RestResponse openApi() throws IOException {
        try (InputStream file = Objects.requireNonNull(LogEndpoints.class.getResourceAsStream("openapi.yaml"))) {
            return RestResponse.of(200, "application/yaml", new String(file.readAllBytes(), UTF_8));
        }
    }

    private static ObjectNode object() {
        return JsonNodeFactory.instance.objectNode();
    }
}
