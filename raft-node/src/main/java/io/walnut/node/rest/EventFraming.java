package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.read.TopicScan;
import java.io.IOException;
import java.util.Objects;

/** Frames a tail as server-sent events. The id of an event is the position after it. */
record EventFraming(RestExchange exchange, TopicScan scan) implements RecordStream.Framing {
    private static final String MEDIA_TYPE = "text/event-stream";
    private static final String RECONNECT_DELAY = "retry: 1000\n";

    void begin() throws IOException {
        exchange.beginStream(MEDIA_TYPE);
        // Without an id, a client that reconnects before its first record would start at the new end, and miss records.
        write(exchange, RECONNECT_DELAY + event("start"));
    }

    @Override
    public String beforeRecord() {
        return "id: " + scan.position() + "\ndata: ";
    }

    @Override
    public String afterRecord() {
        return "\n\n";
    }

    /** Keeps proxies from closing the connection, and moves the client past compacted records. It is not an event, because it has no data. */
    void idle() throws IOException {
        write(exchange, "id: " + scan.position() + "\n\n");
    }

    void end() throws IOException {
        write(exchange, event("end"));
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

    private String event(String type) {
        TopicPosition at = scan.position();
        String data =
                at.offsets().size() == 1 ? "\"next_offset\":" + at.offsets().getFirst() : "\"position\":\"" + at + "\"";
        return "event: " + type + "\nid: " + at + "\ndata: {" + data + "}\n\n";
    }

    private static void write(RestExchange exchange, String text) throws IOException {
        exchange.stream().write(text.getBytes(UTF_8));
    }
}
