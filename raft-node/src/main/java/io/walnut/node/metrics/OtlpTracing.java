package io.walnut.node.metrics;

import com.google.common.util.concurrent.RateLimiter;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Tracing with the SDK of OpenTelemetry. Spans that do not fit into the queue are dropped, so a slow receiver delays no append. */
final class OtlpTracing implements Tracing {
    private static final int QUEUED_SPANS = 16_384;
    private static final Duration EXPORT_EVERY = Duration.ofSeconds(1);
    private static final Duration EXPORT_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private final SdkTracerProvider provider;
    private final Tracer tracer;
    private final @Nullable RateLimiter sampled;
    private final RateLimiter requested;

    OtlpTracing(URI endpoint, int sampleRate, int maxRate, Origin origin) {
        this.sampled = sampleRate == 0 ? null : RateLimiter.create(sampleRate);
        this.requested = RateLimiter.create(maxRate);
        OtlpHttpSpanExporter exporter = OtlpHttpSpanExporter.builder()
                .setEndpoint(endpoint.toString())
                .setTimeout(EXPORT_TIMEOUT)
                .build();
        this.provider = SdkTracerProvider.builder()
                .addResource(Resource.builder()
                        .put("service.name", "walnut")
                        .put("service.namespace", origin.clusterId())
                        .put("service.instance.id", origin.nodeId())
                        .put("service.version", origin.version())
                        .build())
                .addSpanProcessor(BatchSpanProcessor.builder(new ReportingExporter(exporter))
                        .setMaxQueueSize(QUEUED_SPANS)
                        .setScheduleDelay(EXPORT_EVERY)
                        .build())
                .build();
        this.tracer = provider.get("io.walnut.node");
    }

    @Override
    public boolean isOn() {
        return true;
    }

    @Override
    public @Nullable TracedAppend begin(String traceparent) {
        Context parent = Traceparent.parse(traceparent);
        SpanContext client = Span.fromContext(parent).getSpanContext();
        boolean traced = client.isValid()
                ? client.isSampled() && requested.tryAcquire()
                : sampled != null && sampled.tryAcquire();
        return traced ? new TracedAppend(tracer, parent) : null;
    }

    @Override
    public void followerSynced(List<String> traceparents, long arrivedNanos, boolean durable) {
        Instant end = Instant.now();
        Instant start = end.minusNanos(System.nanoTime() - arrivedNanos);
        for (String traceparent : traceparents) {
            tracer.spanBuilder("walnut.follower.sync")
                    .setSpanKind(SpanKind.SERVER)
                    .setParent(Traceparent.parse(traceparent))
                    .setStartTimestamp(start)
                    .startSpan()
                    .setStatus(durable ? StatusCode.UNSET : StatusCode.ERROR)
                    .end(end);
        }
    }

    @Override
    public void close() {
        provider.shutdown().join(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    }
}
