package io.walnut.node.metrics;

import java.net.URI;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides which appends are traced, and exports their spans. Thread-safe, and never blocks except in {@link #close}.
 *
 * <p>Each batch has its own trace context, because appends share streams that live for hours: a context in the metadata of the
 * call would give one span for millions of batches. Contexts go to the followers beside the entry and are never stored, so the
 * format on disk does not depend on tracing. The leader forgets a context when its entry is committed, so a follower that catches
 * up later reports no span.
 *
 * <p>Nodes sample by rate and not by ratio. One setting then suits any load, and no client can make a node trace everything.
 */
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
