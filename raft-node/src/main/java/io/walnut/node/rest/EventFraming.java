package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.wal.logs.LogInfo;
import java.io.IOException;
import java.util.Objects;

/**
 * Frames a tail as server-sent events.
 *
 * @param resumed whether the client has sent the id of an earlier event
 */
record EventFraming(RestExchange exchange, boolean resumed) implements RecordStream.Framing {
    private static final String MEDIA_TYPE = "text/event-stream";
    private static final String RECONNECT_DELAY = "retry: 1000\n";

    @Override
    public boolean begin(LogInfo log, LogPosition start) throws IOException {
        if (resumed && log.sealed() && start.nextOffset() >= log.endOffset()) {
            exchange.respond(RestResponse.NO_CONTENT); // tells an EventSource not to reconnect
            return false;
        }
        exchange.beginStream(MEDIA_TYPE);
        // Without an id, a client that reconnects before its first record would start at the new end, and miss records.
        write(exchange, RECONNECT_DELAY + event("start", start));
        return true;
    }

    @Override
    public String beforeRecord(LogPosition next) {
        return "id: " + next + "\ndata: ";
    }

    @Override
    public String afterRecord() {
        return "\n\n";
    }

    /** Keeps proxies from closing the connection, and moves the client past compacted records. It is not an event, because it has no data. */
    @Override
    public String idle(LogPosition next) {
        return "id: " + next + "\n\n";
    }

    void end(LogPosition end) throws IOException {
        write(exchange, event("end", end));
    }

    /** An EventSource gives up for good after any status but 200, so it gets a temporary error as an event, and then reconnects. */
    static void fail(RestExchange exchange, ProblemException problem) throws IOException {
        if (!exchange.isStreaming()) {
            if (!problem.isTemporary() || !MEDIA_TYPE.equals(exchange.header("accept"))) {
                exchange.respond(problem.response());
                return;
            }
            exchange.beginStream(MEDIA_TYPE);
            // A client may forget its last id if the first event of a connection has none.
            write(exchange, "id: " + Objects.requireNonNullElse(exchange.header("last-event-id"), "") + "\n");
        }
        write(exchange, RECONNECT_DELAY + "event: problem\ndata: " + problem.json() + "\n\n");
    }

    private static String event(String type, LogPosition at) {
        return "event: " + type + "\nid: " + at + "\ndata: {\"next_offset\":" + at.nextOffset() + "}\n\n";
    }

    private static void write(RestExchange exchange, String text) throws IOException {
        exchange.stream().write(text.getBytes(UTF_8));
    }
}
