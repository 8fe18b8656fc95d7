package io.walnut.node.metrics;

import com.google.protobuf.ByteString;
import com.sun.net.httpserver.HttpServer;
import io.opentelemetry.proto.collector.trace.v1.ExportTraceServiceRequest;
import io.opentelemetry.proto.common.v1.AnyValue;
import io.opentelemetry.proto.common.v1.KeyValue;
import io.opentelemetry.proto.trace.v1.ResourceSpans;
import io.opentelemetry.proto.trace.v1.Span;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Receives spans by OTLP over HTTP on loopback, and decodes them with OpenTelemetry's own schema. */
public final class OtlpReceiver implements AutoCloseable {
    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final List<Received> spans = new CopyOnWriteArrayList<>();

    /** A span, and the {@code service.instance.id} of its sender. */
    public record Received(String node, Span span) {
        public String name() {
            return span.getName();
        }

        public String trace() {
            return hex(span.getTraceId());
        }

        public String id() {
            return hex(span.getSpanId());
        }

        public String parent() {
            return hex(span.getParentSpanId());
        }

        public long start() {
            return span.getStartTimeUnixNano();
        }

        public long end() {
            return span.getEndTimeUnixNano();
        }

        public AnyValue attribute(String key) {
            return find(span.getAttributesList(), key);
        }
    }

    public OtlpReceiver() throws IOException {
        server.createContext("/v1/traces", exchange -> {
            try (exchange) {
                for (ResourceSpans sender : ExportTraceServiceRequest.parseFrom(exchange.getRequestBody())
                        .getResourceSpansList()) {
                    String node = find(sender.getResource().getAttributesList(), "service.instance.id")
                            .getStringValue();
                    spans.addAll(sender.getScopeSpansList().stream()
                            .flatMap(scope -> scope.getSpansList().stream())
                            .map(span -> new Received(node, span))
                            .toList());
                }
                exchange.sendResponseHeaders(200, -1);
            }
        });
        server.start();
    }

    public String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    public List<Received> spans() {
        return List.copyOf(spans);
    }

    private static AnyValue find(List<KeyValue> attributes, String key) {
        return attributes.stream()
                .filter(attribute -> attribute.getKey().equals(key))
                .map(KeyValue::getValue)
                .findFirst()
                .orElse(AnyValue.getDefaultInstance());
    }

    private static String hex(ByteString id) {
        return HexFormat.of().formatHex(id.toByteArray());
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
