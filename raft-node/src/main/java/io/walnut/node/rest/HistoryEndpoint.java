package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonGenerator;
import io.walnut.json.RecordWriter;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.key.HistoryPage;
import io.walnut.node.service.key.HistoryQuery;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.web.StoredRecords;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/** Answers the requests for the history of a key. Thread-safe. */
record HistoryEndpoint(NodeService service) {
    private static final List<String> ORDERS = List.of("oldest", "newest");

    RestResponse read(CallContext call, RestRequest request, RestExchange exchange)
            throws IOException, ServiceException, ProblemException {
        if (request.has("order") && !ORDERS.contains(request.text("order"))) {
            throw RestRequest.unknown("order", request.text("order"), ORDERS);
        }
        long waitMs = request.has("wait_ms")
                ? RestRequest.parseNumber("wait_ms", request.text("wait_ms"), 0, HistoryQuery.MAX_PATIENCE.toMillis())
                : 0;
        var query = new HistoryQuery(
                request.topic(),
                ByteBuffer.wrap(request.bytes("key")),
                start(request),
                request.text("order").equals("newest"),
                request.limit(HistoryQuery.DEFAULT_RECORDS, HistoryQuery.MAX_RECORDS),
                Duration.ofMillis(waitMs),
                request.consistency());
        if (waitMs > 0) {
            exchange.beginWaiting();
        }
        HistoryPage page = service.histories().read(call, query, () -> !exchange.isOpen() || exchange.isStopping());
        var body = new ByteArrayOutputStream();
        try (JsonGenerator json = RecordWriter.generator(body)) {
            json.writeStartObject();
            json.writeArrayFieldStart("records");
            for (GetOperations.Found found : page.records()) {
                RecordWriter.write(
                        json,
                        found.log().equals(request.log()) ? null : found.log(),
                        StoredRecords.first(found.record()));
            }
            json.writeEndArray();
            json.writeStringField("position", page.position().toString());
            json.writeBooleanField("at_end", page.atEnd());
            json.writeEndObject();
        }
        return EntityTags.tagged(RestResponse.of(200, "application/json", body.toString(UTF_8) + "\n"), page.version());
    }

    private static HistoryQuery.Start start(RestRequest request) throws ProblemException {
        request.requireAtMostOne("last", "after", "position");
        if (request.has("after")) {
            return new HistoryQuery.Start.After(
                    request.text("after_log"), request.number("after").orElseThrow());
        }
        if (request.has("after_log")) {
            throw ProblemException.invalid(
                    "after_log goes only with after; add the offset of the record, or leave it out");
        }
        if (request.has("last")) {
            return new HistoryQuery.Start.Last(request.number("last").orElseThrow());
        }
        return request.has("position")
                        && RestRequest.position("position", request.text("position"))
                                instanceof OffsetSpec.Resume(TopicPosition position)
                ? new HistoryQuery.Start.Resume(position)
                : new HistoryQuery.Start.Edge();
    }
}
