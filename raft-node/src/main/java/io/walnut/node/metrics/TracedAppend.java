package io.walnut.node.metrics;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.walnut.node.metrics.AppendTrace.Step;
import java.time.Instant;
import java.util.OptionalLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The spans of one batch at the leader. The steps only note their times, and {@link #end} turns those into spans. Thread-safe.
 *
 * <pre>
 *   append  |----------------------------------------------|
 *           |check|queue|sync-------|       |commit|apply|
 *                       |replicate----------|
 * </pre>
 *
 * <p>A follower reports no span for an entry that it receives after the commit.
 */
public final class TracedAppend {
    private static final ScopedValue<TracedAppend> CURRENT = ScopedValue.newInstance();

    private final Tracer tracer;
    private final Instant arrived = Instant.now();
    private final long arrivedNanos = System.nanoTime();
    private final Span span;

    // Guarded by this.
    private OptionalLong checkedNanos = OptionalLong.empty();
    private @Nullable AppendTrace entry;
    private @Nullable Span replicate;
    private boolean ended;

    TracedAppend(Tracer tracer, Context parent) {
        this.tracer = tracer;
        this.span = tracer.spanBuilder("walnut.append")
                .setSpanKind(SpanKind.SERVER)
                .setParent(parent)
                .setStartTimestamp(arrived)
                .startSpan();
    }

    /** Returns the append for which this thread is in {@link #asCurrent}, or null. */
    public static @Nullable TracedAppend current() {
        return CURRENT.isBound() ? CURRENT.get() : null;
    }

    /** Runs an action that hands the batch to the batcher, which finds this object through {@link #current}. */
    public <T> T asCurrent(Supplier<T> action) {
        return ScopedValue.where(CURRENT, this).call(action::get);
    }

    /** Notes that the log exists and that the batch is valid. */
    public synchronized void checked(String log, int records, int bytes) {
        checkedNanos = OptionalLong.of(System.nanoTime());
        span.setAttribute("walnut.log", log)
                .setAttribute("walnut.records", records)
                .setAttribute("walnut.bytes", bytes);
    }

    synchronized void joined(AppendTrace newEntry) {
        entry = newEntry;
    }

    /** Returns the parent for the span of a follower, or null if this append has been answered. */
    synchronized @Nullable String replicating() {
        OptionalLong logged = entry == null ? OptionalLong.empty() : entry.nanosAt(Step.LOG);
        return ended || logged.isEmpty() ? null : Traceparent.of(replicateSpan(logged.getAsLong()));
    }

    /**
     * Ends all spans. A step that is still running ends now, and is marked as unfinished.
     *
     * @param error the code of the failure, or null if the batch was appended
     */
    public synchronized void end(@Nullable String error) {
        ended = true;
        long now = System.nanoTime();
        finish(child("walnut.check", arrivedNanos), checkedNanos, now);
        if (checkedNanos.isPresent()) {
            OptionalLong logged = entry == null ? OptionalLong.empty() : entry.nanosAt(Step.LOG);
            finish(child("walnut.queue", checkedNanos.getAsLong()), logged, now);
            if (entry != null && logged.isPresent()) {
                endStepsOf(entry, logged.getAsLong(), now);
            }
        }
        if (error != null) {
            span.setStatus(StatusCode.ERROR).setAttribute("error.type", error);
        }
        span.end(time(now));
    }

    private void endStepsOf(AppendTrace logged, long loggedNanos, long now) {
        span.setAttribute("walnut.entry.index", logged.index()).setAttribute("walnut.entry.batches", logged.batches());
        OptionalLong synced = logged.nanosAt(Step.LOCAL_SYNC);
        OptionalLong replicated = logged.nanosAt(Step.FOLLOWER);
        OptionalLong applied = logged.nanosAt(Step.APPLY);
        finish(child("walnut.sync", loggedNanos), synced, now);
        if (replicate != null || replicated.isPresent()) {
            finish(replicateSpan(loggedNanos), replicated, now);
        }
        OptionalLong commit = logged.nanosAt(Step.COMMIT);
        if (commit.isPresent() || applied.isPresent()) {
            // Another thread may apply the entry before the commit is noted.
            long committed = Math.min(commit.orElse(now), applied.orElse(now));
            long stored = Math.max(synced.orElse(loggedNanos), replicated.orElse(loggedNanos));
            child("walnut.commit", Math.min(stored, committed)).end(time(committed));
            finish(child("walnut.apply", committed), applied, now);
        }
    }

    private Span replicateSpan(long loggedNanos) {
        if (replicate == null) {
            replicate = child("walnut.replicate", loggedNanos);
        }
        return replicate;
    }

    private Span child(String name, long startNanos) {
        return tracer.spanBuilder(name)
                .setParent(Context.root().with(span))
                .setStartTimestamp(time(startNanos))
                .startSpan();
    }

    private void finish(Span step, OptionalLong endNanos, long now) {
        if (endNanos.isEmpty()) {
            step.setAttribute("walnut.unfinished", true);
        }
        step.end(time(Math.min(endNanos.orElse(now), now)));
    }

    private Instant time(long nanos) {
        return arrived.plusNanos(nanos - arrivedNanos);
    }
}
