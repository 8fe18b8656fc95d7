package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.service.CallContext;
import io.walnut.node.service.Consistency;
import io.walnut.node.service.LogDescription;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.ReadSpec;
import io.walnut.node.service.ServiceException;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.util.OptionalLong;
import java.util.stream.Stream;

/** Reads and tails logs. Thread-safe. */
record ReadEndpoints(NodeService service) {
    private static final int DEFAULT_RECORDS = 1_000;
    private static final int MAX_RECORDS = 100_000;

    /** Most clients keep a whole response in memory. */
    private static final int MAX_READ_BYTES = 4 << 20;

    private static final long HEARTBEAT_MS = 15_000;

    void read(CallContext call, RestRequest request, RestExchange exchange)
            throws IOException, ServiceException, ProblemException {
        Consistency consistency = request.consistency();
        int limit = request.limit(DEFAULT_RECORDS, MAX_RECORDS);
        ArrayFraming array = new ArrayFraming(exchange);
        RecordStream stream = new RecordStream(exchange, array, start(call, request), limit);
        try {
            stream.run((from, maxRecords) ->
                    service.reads().read(call, spec(request, from, consistency), maxRecords, MAX_READ_BYTES, stream));
        } catch (ServiceException | ProblemException e) {
            if (!exchange.isStreaming()) {
                throw e;
            }
            // The records so far are a valid response. If the error persists, the next request gets it.
        }
        array.end(stream.position().nextOffset(), stream.log().endOffset());
    }

    void tail(CallContext call, RestRequest request, RestExchange exchange)
            throws IOException, ServiceException, ProblemException {
        Consistency consistency = request.consistency();
        // An EventSource reconnects with its first URL, so the header overrides the query.
        String eventId = request.text(request.text("last-event-id").isEmpty() ? "last_event_id" : "last-event-id");
        EventFraming events = new EventFraming(exchange, !eventId.isEmpty());
        RecordStream stream = new RecordStream(
                exchange, events, events.resumed() ? LogPosition.parse(eventId) : start(call, request), Long.MAX_VALUE);
        stream.run((from, _) -> service.reads().tail(call, spec(request, from, consistency), HEARTBEAT_MS, stream));
        if (exchange.isStreaming()) {
            events.end(stream.position());
        }
    }

    private LogPosition start(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        if (Stream.of("from", "last", "cursor").filter(request::has).count() > 1) {
            throw invalid("the parameters from, last and cursor each say where to start; give only one");
        }
        if (request.has("from")) {
            return new LogPosition(Command.ANY_LOG, request.number("from").orElseThrow());
        }
        if (request.has("cursor")) {
            LogDescription log = service.logs().describe(call, request.log(), request.consistency());
            return new LogPosition(
                    log.details().info().id(),
                    LogEndpoints.findCursor(log, request).state().offset());
        }
        OptionalLong last = request.number("last");
        LogInfo log = service.reads().open(call, request.log(), request.consistency());
        boolean fromStart = last.isEmpty() && request.route() == RestRoute.READ;
        return new LogPosition(
                log.id(), fromStart ? log.startOffset() : service.logs().offsetOfLast(log, last.orElse(0)));
    }

    private static ReadSpec spec(RestRequest request, LogPosition from, Consistency consistency) {
        return new ReadSpec(request.log(), from.logId(), from.nextOffset(), consistency, null, null, true);
    }

    /** Frames a read as a JSON object. The response begins only with the first record, so that an earlier error gets its own status. */
    private record ArrayFraming(RestExchange exchange) implements RecordStream.Framing {
        @Override
        public boolean begin(LogInfo log, LogPosition start) {
            return true;
        }

        @Override
        public String beforeRecord(LogPosition next) throws IOException {
            return exchange.isStreaming() ? ",\n" : open() + "\n";
        }

        @Override
        public String afterRecord() {
            return "";
        }

        @Override
        public String idle(LogPosition next) {
            return "";
        }

        void end(long nextOffset, long endOffset) throws IOException {
            String text = (exchange.isStreaming() ? "\n" : open()) + "],\"next_offset\":" + nextOffset
                    + ",\"end_offset\":" + endOffset + "}\n";
            exchange.stream().write(text.getBytes(UTF_8));
        }

        private String open() throws IOException {
            exchange.beginStream("application/json");
            return "{\"records\":[";
        }
    }
}
