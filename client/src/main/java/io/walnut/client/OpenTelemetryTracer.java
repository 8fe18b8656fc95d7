package io.walnut.client;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;

/**
 * Traces appends with OpenTelemetry. Programs that use this class must declare {@code io.opentelemetry:opentelemetry-api}.
 *
 * <pre>{@code
 * Walnut walnut = Walnut.builder().tracer(new OpenTelemetryTracer(openTelemetry)).build();
 * }</pre>
 *
 * <p>The span of {@code append} and {@code appendAsync} is a child of the caller's current span. Each batch of an {@link Appender}
 * starts a trace of its own.
 */
public final class OpenTelemetryTracer implements AppendTracer {
    private final Tracer tracer;

    /** Creates a tracer that uses the sampler and the exporters of {@code openTelemetry}. */
    public OpenTelemetryTracer(OpenTelemetry openTelemetry) {
        this.tracer = openTelemetry.getTracer("io.walnut.client");
    }

    @Override
    public String begin(String log, int records, boolean gathered, CompletionStage<Appended> outcome) {
        Span span = tracer.spanBuilder("walnut.client.append")
                .setSpanKind(SpanKind.CLIENT)
                .setParent(gathered ? Context.root() : Context.current())
                .setAttribute("walnut.log", log)
                .setAttribute("walnut.records", records)
                .startSpan();
        if (span.isRecording()) {
            CompletionStage<?> unused = outcome.whenComplete((appended, failure) -> {
                if (failure == null) {
                    span.setAttribute("walnut.offset", appended.firstOffset());
                } else {
                    span.setStatus(StatusCode.ERROR).setAttribute("error.type", type(failure));
                }
                span.end();
            });
        }
        SpanContext context = span.getSpanContext();
        return context.isValid()
                ? "00-" + context.getTraceId() + "-" + context.getSpanId() + "-"
                        + context.getTraceFlags().asHex()
                : "";
    }

    private static String type(Throwable failure) {
        Throwable cause = failure.getCause();
        return (failure instanceof CompletionException && cause != null ? cause : failure)
                .getClass()
                .getSimpleName();
    }
}
