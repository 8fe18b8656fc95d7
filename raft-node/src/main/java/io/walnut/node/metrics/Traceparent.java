package io.walnut.node.metrics;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Converts between trace contexts and values of the W3C header {@code traceparent}. */
final class Traceparent {
    private static final String HEADER = "traceparent";

    private static final TextMapGetter<String> ONLY_HEADER = new TextMapGetter<>() {
        @Override
        @SuppressWarnings("deprecation") // abstract in the older versions that a service may pin
        public Iterable<String> keys(String value) {
            return List.of(HEADER);
        }

        @Override
        public @Nullable String get(@Nullable String value, String key) {
            return key.equals(HEADER) ? value : null;
        }
    };

    private Traceparent() {}

    /** Returns the root context if the value is empty or malformed. */
    static Context parse(String value) {
        return value.isEmpty()
                ? Context.root()
                : W3CTraceContextPropagator.getInstance().extract(Context.root(), value, ONLY_HEADER);
    }

    static String of(Span span) {
        Map<String, String> headers = new HashMap<>();
        W3CTraceContextPropagator.getInstance()
                .inject(Context.root().with(span), headers, (_, key, value) -> headers.put(key, value));
        return headers.getOrDefault(HEADER, "");
    }
}
