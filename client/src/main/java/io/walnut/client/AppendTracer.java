package io.walnut.client;

import java.util.concurrent.CompletionStage;

/**
 * Starts a span for each batch that a client appends, except for those of {@code appendAll}. See {@link OpenTelemetryTracer}.
 *
 * <p>This is an interface of our own, because a type of OpenTelemetry in the signatures of {@code Walnut.Builder} would break
 * reflection on that class in programs that do not have the library.
 */
@FunctionalInterface
public interface AppendTracer {
    /**
     * Starts the span of a batch, which covers all its attempts. Called by many threads, possibly with locks held, so it must not
     * block or call the client. If it throws, the batch is appended without a trace context.
     *
     * @param gathered true for the batch of an {@link Appender}. The current thread may then have nothing to do with its records
     * @param outcome completes when the batch is acknowledged or has failed
     * @return the context of the span as a W3C {@code traceparent}, or an empty string for none
     */
    String begin(String log, int records, boolean gathered, CompletionStage<Appended> outcome);
}
