package io.walnut.node.metrics;

import com.google.common.util.concurrent.RateLimiter;
import io.opentelemetry.sdk.common.CompletableResultCode;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import java.util.Collection;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports failed exports in one line a minute. The library would log a stack trace for each, so logback.xml turns that off. */
final class ReportingExporter implements SpanExporter {
    private static final Logger LOG = LoggerFactory.getLogger(ReportingExporter.class);

    private final SpanExporter exporter;
    private final RateLimiter warnings = RateLimiter.create(1.0 / 60);
    private final AtomicLong lost = new AtomicLong();

    ReportingExporter(SpanExporter exporter) {
        this.exporter = exporter;
    }

    @Override
    public CompletableResultCode export(Collection<SpanData> spans) {
        int count = spans.size();
        CompletableResultCode result = exporter.export(spans);
        return result.whenComplete(() -> {
            if (result.isSuccess()) {
                return;
            }
            long total = lost.addAndGet(count);
            if (warnings.tryAcquire()) {
                LOG.warn(
                        "cannot export spans, and has dropped {} so far: {}; check tracing.endpoint and the receiver",
                        total,
                        reason(result.getFailureThrowable()));
            }
        });
    }

    private static String reason(@Nullable Throwable failure) {
        Throwable cause = failure == null ? null : failure.getCause();
        return cause == null ? "the receiver answered with an error" : cause.toString();
    }

    @Override
    public CompletableResultCode flush() {
        return exporter.flush();
    }

    @Override
    public CompletableResultCode shutdown() {
        return exporter.shutdown();
    }
}
