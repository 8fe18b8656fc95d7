package io.walnut.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.testing.junit5.OpenTelemetryExtension;
import io.opentelemetry.sdk.trace.data.SpanData;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OpenTelemetryTracerTest {
    @RegisterExtension
    static final OpenTelemetryExtension TELEMETRY = OpenTelemetryExtension.create();

    private static final Record RECORD = Record.of(new byte[10]);

    private final FakeCluster cluster = new FakeCluster(1);
    private final Walnut client = cluster.client()
            .tracer(new OpenTelemetryTracer(TELEMETRY.getOpenTelemetry()))
            .build();
    private final Span caller =
            TELEMETRY.getOpenTelemetry().getTracer("test").spanBuilder("caller").startSpan();
    private final List<String> sent = new CopyOnWriteArrayList<>();

    @BeforeEach
    void create() {
        client.createLog("log");
        cluster.fault(request -> {
            sent.add(request.getTraceparent());
            return FakeCluster.Fault.NONE;
        });
    }

    @AfterEach
    void close() {
        client.close();
        cluster.close();
    }

    @Test
    void anAppendIsAChildOfTheCallerAndAllItsAttemptsCarryItsContext() throws Exception {
        cluster.fault(request -> {
            sent.add(request.getTraceparent());
            return sent.size() == 1 ? FakeCluster.Fault.DROP_AFTER_APPLY : FakeCluster.Fault.NONE;
        });

        asCaller(() -> client.append("log", RECORD));

        SpanData span = onlySpan();
        assertThat(span.getParentSpanContext()).isEqualTo(caller.getSpanContext());
        assertThat(sent).hasSize(2).containsOnly(traceparent(span));
    }

    @Test
    void theBatchOfAnAppenderStartsItsOwnTrace() throws Exception {
        asCaller(() -> {
            try (Appender appender = client.appender("log")) {
                appender.add(RECORD);
            }
        });

        SpanData span = onlySpan();
        assertThat(span.getParentSpanContext().isValid()).isFalse();
        assertThat(sent).containsExactly(traceparent(span));
    }

    @Test
    void aFailureEndsTheSpan() throws Exception {
        assertThatThrownBy(() -> client.append("missing", RECORD)).isInstanceOf(WalnutException.LogNotFound.class);

        assertThat(onlySpan().getStatus().getStatusCode()).isEqualTo(StatusCode.ERROR);
    }

    @Test
    void anAppendThatIsNeverSentEndsItsSpan() throws Exception {
        client.close();

        assertThatThrownBy(() -> client.append("log", RECORD)).isInstanceOf(IllegalStateException.class);

        assertThat(onlySpan().getStatus().getStatusCode()).isEqualTo(StatusCode.ERROR);
    }

    @Test
    void withoutAWorkingTracerAppendsHaveNoContext() {
        AppendTracer broken = (log, records, gathered, outcome) -> {
            throw new IllegalStateException("broken");
        };
        for (Walnut.Builder builder : List.of(
                cluster.client(),
                cluster.client().tracer(broken),
                cluster.client().tracer(new OpenTelemetryTracer(OpenTelemetry.noop())))) {
            try (Walnut other = builder.build()) {
                other.append("log", RECORD);
            }
        }

        assertThat(sent).containsExactly("", "", "");
    }

    private void asCaller(Runnable action) {
        Context.current().with(caller).wrap(action).run();
    }

    private static SpanData onlySpan() throws Exception {
        await(() -> !TELEMETRY.getSpans().isEmpty());
        assertThat(TELEMETRY.getSpans()).hasSize(1);
        return TELEMETRY.getSpans().get(0);
    }

    private static String traceparent(SpanData span) {
        return "00-" + span.getTraceId() + "-" + span.getSpanId() + "-"
                + span.getSpanContext().getTraceFlags().asHex();
    }
}
