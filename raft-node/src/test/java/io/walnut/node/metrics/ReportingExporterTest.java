package io.walnut.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;

@Isolated("reads a logger")
class ReportingExporterTest {
    /** Returns what is logged while two spans are exported three times. */
    private static List<String> logOfExportsTo(String url) {
        Logger logger = (Logger) LoggerFactory.getLogger(ReportingExporter.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.addAppender(lines);
        // A provider without a processor records no spans.
        try (SdkTracerProvider provider = SdkTracerProvider.builder()
                        .addSpanProcessor(SimpleSpanProcessor.create(SpanExporter.composite()))
                        .build();
                ReportingExporter exporter = new ReportingExporter(OtlpHttpSpanExporter.builder()
                        .setEndpoint(url)
                        .setRetryPolicy(null)
                        .build())) {
            SpanData span =
                    ((ReadableSpan) provider.get("test").spanBuilder("one").startSpan()).toSpanData();
            for (int i = 0; i < 3; i++) {
                assertThat(exporter.export(List.of(span, span))
                                .join(1, TimeUnit.MINUTES)
                                .isDone())
                        .isTrue();
            }
        } finally {
            logger.detachAppender(lines);
        }
        return lines.list.stream().map(ILoggingEvent::getFormattedMessage).toList();
    }

    @Test
    void onlyTheFirstFailureIsLogged() throws IOException {
        try (OtlpReceiver receiver = new OtlpReceiver()) {
            assertThat(logOfExportsTo(receiver.url() + "/v1/traces")).isEmpty();
            assertThat(logOfExportsTo(receiver.url() + "/wrong"))
                    .containsExactly(
                            "cannot export spans, and has dropped 2 so far: the receiver answered with an error;"
                                    + " check tracing.endpoint and the receiver");
        }
    }

    @Test
    void aReceiverThatIsDownIsNamedAsTheCause() throws IOException {
        OtlpReceiver receiver = new OtlpReceiver();
        String url = receiver.url();
        receiver.close();

        assertThat(logOfExportsTo(url + "/v1/traces"))
                .singleElement()
                .asString()
                .contains("ConnectException");
    }
}
