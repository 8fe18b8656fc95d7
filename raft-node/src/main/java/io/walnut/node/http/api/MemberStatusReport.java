package io.walnut.node.http.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.client.ClusterStatus;
import io.walnut.node.metrics.DurationHistogram;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.cluster.NodeStatus;
import io.walnut.node.status.StatusMessages;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.function.Predicate;

/** What a member reports about itself when it is polled. Other versions read it, so add fields and change none. */
record MemberStatusReport(JsonNode json) {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** @param httpPort 0 if the member has no console */
    static MemberStatusReport of(NodeStatus status, NodeMetrics metrics, int httpPort) {
        ObjectNode json = JSON.createObjectNode()
                .put("status", StatusMessages.encode(status))
                .put("http_port", httpPort);
        ObjectNode traffic = json.putObject("traffic")
                .put("time_ms", System.currentTimeMillis())
                .put("appended_records", metrics.appendedRecords.getCount())
                .put("appended_bytes", metrics.appendedBytes.getCount())
                .put("append_errors", metrics.appendErrors.getCount())
                .put("read_records", metrics.readRecords.getCount())
                .put("read_bytes", metrics.readBytes.getCount());
        ArrayNode bounds = traffic.putArray("append_bounds_seconds");
        Arrays.stream(DurationHistogram.upperBoundsSeconds()).forEach(bounds::add);
        ArrayNode counts = traffic.putArray("append_counts");
        Arrays.stream(metrics.appendDuration.counts()).forEach(counts::add);
        return new MemberStatusReport(json);
    }

    static MemberStatusReport decode(byte[] bytes) throws IOException {
        return new MemberStatusReport(JSON.readTree(bytes));
    }

    byte[] encode() {
        return json.toString().getBytes(StandardCharsets.UTF_8);
    }

    /** @param visible accepts the logs whose names the status may contain */
    ClusterStatus status(Predicate<String> visible) throws IOException {
        byte[] bytes = json.path("status").binaryValue();
        if (bytes == null) {
            throw new IOException("its report has no status");
        }
        return StatusMessages.parse(bytes, visible);
    }

    int httpPort() {
        return json.path("http_port").asInt();
    }

    JsonNode traffic() {
        return json.path("traffic");
    }
}
