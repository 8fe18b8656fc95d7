package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.node.web.RequestText.quoted;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.service.AppendReceipt;
import io.walnut.node.service.CallContext;
import io.walnut.node.service.Consistency;
import io.walnut.node.service.CreatedLog;
import io.walnut.node.service.CursorUpdate;
import io.walnut.node.service.LogDescription;
import io.walnut.node.service.LogOperations;
import io.walnut.node.service.NewBatch;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.ServiceException;
import io.walnut.node.service.ServiceException.Code;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.zip.CRC32C;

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
        try {
            return route(call, request, body);
        } catch (IOException e) {
            throw ProblemException.of(e);
        }
    }

    private RestResponse route(CallContext call, RestRequest request, byte[] body)
            throws IOException, ServiceException, ProblemException {
        return switch (request.route()) {
            case APPEND -> append(call, request, body);
            case CREATE_LOG -> create(call, request, body);
            case LIST_LOGS -> list(call, request);
            case DESCRIBE_LOG -> describe(call, request);
            case GET_KEY -> getKey(call, request);
            case GET_CURSOR -> getCursor(call, request);
            case COMMIT_CURSOR -> commitCursor(call, request);
            case REMOVE_CURSOR -> removeCursor(call, request);
            case GET_OPENAPI -> openApi();
            case READ, TAIL -> throw new IllegalArgumentException(request.route() + " is streamed");
        };
    }

    private RestResponse append(CallContext call, RestRequest request, byte[] body) throws ProblemException {
        BatchWriter records = AppendBody.parse(request, body, maxBatchBytes);
        CRC32C crc = new CRC32C();
        crc.update(records.bytes());
        NewBatch batch = new NewBatch(
                request.log(),
                records.bytes(),
                records.count(),
                (int) crc.getValue(),
                null,
                request.number("walnut-expected-offset"),
                request.number("walnut-writer-epoch").orElse(Command.NO_EPOCH),
                request.text("traceparent"));
        AppendReceipt receipt =
                service.appends().append(call, withKeys(batch, request)).join(); // ends within append.timeout
        return RestResponse.json(
                200,
                object().put("first_offset", receipt.firstOffset())
                        .put("next_offset", receipt.nextOffset())
                        .put(
                                "timestamp",
                                Instant.ofEpochMilli(receipt.timestampMs()).toString())
                        .put("duplicate", receipt.duplicate()));
    }

    private static NewBatch withKeys(NewBatch batch, RestRequest request) throws ProblemException {
        String idempotencyKey = request.has("idempotency-key") ? idempotencyKey(request.text("idempotency-key")) : null;
        String condition = "walnut-expected-key-offset";
        if (!request.has(condition)) {
            return idempotencyKey == null ? batch : batch.withKeys(new NewBatch.Keys(idempotencyKey, null, -1));
        }
        long offset = request.text(condition).equals("absent")
                ? -1
                : request.number(condition).orElseThrow();
        return batch.withKeys(new NewBatch.Keys(idempotencyKey, ByteBuffer.wrap(request.bytes("key")), offset));
    }

    /** Some clients put the key in quotes. Clients also disagree on the encoding of headers, so only ASCII is the same key for all. */
    private static String idempotencyKey(String header) throws ProblemException {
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
        RecordPage.Run found = service.reads()
                .get(call, request.log(), ByteBuffer.wrap(key), request.consistency(), null)
                .orElseThrow(() -> new ProblemException(
                        ProblemException.Kind.KEY_NOT_FOUND,
                        "log '" + request.log() + "' has no value for the key " + quoted(new String(key, UTF_8))));
        BatchView record = new BatchView().over(found.bytes());
        boolean _ = RecordJson.next(record, found.baseOffset());
        var body = new ByteArrayOutputStream();
        try (JsonGenerator json = RecordJson.generator(body)) {
            RecordJson.write(json, record, found.baseOffset(), found.timestampMs());
        }
        return RestResponse.of(200, "application/json", body.toString(UTF_8) + "\n");
    }

    private RestResponse create(CallContext call, RestRequest request, byte[] body)
            throws ServiceException, ProblemException {
        Map<Setting, Long> settings = SettingsJson.parse(JsonText.decode(body, request.text("content-type")));
        CreatedLog result = service.logs()
                .create(
                        call.withRequest(() -> settings.toString().toLowerCase(Locale.ROOT)),
                        request.log(),
                        settings,
                        true);
        if (!result.created() && !settings.isEmpty()) {
            LogDescription existing = service.logs().describe(call, request.log(), Consistency.COMMITTED);
            for (var wanted : settings.entrySet()) {
                if (SettingsJson.valueOf(wanted.getKey(), existing) != wanted.getValue()) {
                    throw ServiceException.of(
                            Code.LOG_EXISTS,
                            "log '" + request.log() + "' exists with another value of "
                                    + SettingsJson.field(wanted.getKey()) + "; change it with 'walnut log alter'");
                }
            }
        }
        return RestResponse.json(result.created() ? 201 : 200, toJson(result.log()));
    }

    private RestResponse list(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        LogOperations.Listing page = service.logs()
                .list(
                        call,
                        request.text("prefix"),
                        request.text("after"),
                        request.limit(LogOperations.MAX_LISTED, LogOperations.MAX_LISTED),
                        request.consistency());
        ObjectNode json = object();
        json.putArray("logs").addAll(page.logs().stream().map(this::toJson).toList());
        page.nextAfter().ifPresent(after -> json.put("next_after", after));
        return RestResponse.json(200, json);
    }

    private RestResponse describe(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        LogDescription log = service.logs().describe(call, request.log(), request.consistency());
        ObjectNode json = toJson(log.details().info())
                .put("bytes", log.details().bytes())
                .put("writer_epoch", log.details().writerEpoch());
        SettingsJson.put(log, json.putObject("settings"));
        json.putArray("cursors")
                .addAll(log.cursors().stream().map(LogEndpoints::toJson).toList());
        return RestResponse.json(200, json);
    }

    private RestResponse getCursor(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        return RestResponse.json(
                200, toJson(findCursor(service.logs().describe(call, request.log(), request.consistency()), request)));
    }

    static LogDescription.CursorLag findCursor(LogDescription log, RestRequest request) throws ProblemException {
        String name = request.required("cursor");
        return log.cursors().stream()
                .filter(cursor -> cursor.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new ProblemException(
                        ProblemException.Kind.CURSOR_NOT_FOUND,
                        "log '" + request.log() + "' has no cursor " + quoted(name) + "; create it with "
                                + RestRoute.COMMIT_CURSOR));
    }

    private RestResponse commitCursor(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        long offset = RestRequest.parseNumber("offset", request.required("offset"), 0, Long.MAX_VALUE);
        LogInfo _ = service.cursors().commit(call, Command.ANY_LOG, cursorUpdate(request, offset));
        return RestResponse.NO_CONTENT;
    }

    private RestResponse removeCursor(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        CursorUpdate update = cursorUpdate(request, 0);
        LogInfo _ = service.cursors()
                .remove(call.withRequest(() -> "cursor: " + quoted(update.cursor())), Command.ANY_LOG, update);
        return RestResponse.NO_CONTENT;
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

    private ObjectNode toJson(LogInfo log) {
        return object().put("name", log.name())
                .put("id", log.id())
                .put("start_offset", log.startOffset())
                .put("end_offset", log.endOffset())
                .put("stable_offset", service.reads().stableOffset(log))
                .put("record_count", service.logs().recordCount(log))
                .put("sealed", log.sealed());
    }

    private static ObjectNode toJson(LogDescription.CursorLag cursor) {
        return object().put("name", cursor.name())
                .put("offset", cursor.state().offset())
                .put("lag", cursor.lag());
    }

    private static ObjectNode object() {
        return JsonNodeFactory.instance.objectNode();
    }
}
