package io.walnut.node.metrics;

import java.net.URI;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Decides which appends are traced, and exports their spans (ADR 34). Thread-safe, and never blocks except in {@link #close}. */
public interface Tracing extends AutoCloseable {
    /** Most traces that one request to a follower continues. */
    int MAX_PARENTS = 64;

    /** Traces nothing, and has no thread. */
    Tracing OFF = new Tracing() {};

    /**
     * Starts to export spans by OTLP over HTTP. The receiver need not be running.
     *
     * @param sampleRate appends per second that are traced among those without a trace context
     * @param maxRate most appends per second that are traced at the request of clients
     */
    static Tracing start(URI endpoint, int sampleRate, int maxRate, Origin origin) {
        return new OtlpTracing(endpoint, sampleRate, maxRate, origin);
    }

    /** The node that the spans come from. */
    record Origin(String clusterId, String nodeId, String version) {}

    default boolean isOn() {
        return false;
    }

    /**
     * Begins the trace of an append that has just arrived. Returns null if it is not traced.
     *
     * @param traceparent the client's trace context, which may be empty or malformed
     */
    default @Nullable TracedAppend begin(String traceparent) {
        return null;
    }

    /** Reports that this follower has made the entries of a request durable, or has failed to. It arrived at {@code arrivedNanos}. */
    default void followerSynced(List<String> traceparents, long arrivedNanos, boolean durable) {}

    /** Waits briefly for the remaining spans to be exported. */
    @Override
    default void close() {}
}
