package io.walnut.node.metrics;

import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import jdk.jfr.Category;
import jdk.jfr.Description;
import jdk.jfr.Enabled;
import jdk.jfr.Event;
import jdk.jfr.FlightRecorder;
import jdk.jfr.Label;
import jdk.jfr.Name;
import jdk.jfr.StackTrace;
import jdk.jfr.Timespan;
import org.jspecify.annotations.Nullable;

/**
 * Records where one entry spends its time at the leader, for the JFR event {@code walnut.Append} and for the spans of its traced
 * batches. Thread-safe.
 */
public final class AppendTrace {
    /** What has happened to the entry. */
    public enum Step {
        LOG,
        LOCAL_SYNC,
        FOLLOWER,
        COMMIT,
        APPLY
    }

    private final AppendEvent event = new AppendEvent();
    private final long arrivedNanos;
    private final List<TracedAppend> traced;
    /** For each step, the time from the arrival until it first happened. */
    private final Map<Step, Long> after = new ConcurrentHashMap<>();

    private AppendTrace(long arrivedNanos, int batches, long bytes, List<TracedAppend> traced) {
        this.arrivedNanos = arrivedNanos;
        this.traced = traced;
        event.batches = batches;
        event.bytes = bytes;
        event.begin();
    }

    /** Returns null unless the event is being recorded, or a batch of the entry is traced. */
    public static @Nullable AppendTrace begin(long arrivedNanos, int batches, long bytes, List<TracedAppend> traced) {
        if (traced.isEmpty() && !(FlightRecorder.isInitialized() && new AppendEvent().isEnabled())) {
            return null;
        }
        AppendTrace trace = new AppendTrace(arrivedNanos, batches, bytes, traced);
        traced.forEach(batch -> batch.joined(trace));
        return trace;
    }

    void logged(long index) {
        event.token = index;
        reached(Step.LOG);
    }

    /** Known once the entry has reached {@link Step#LOG}. */
    long index() {
        return event.token;
    }

    int batches() {
        return event.batches;
    }

    List<TracedAppend> traced() {
        return traced;
    }

    /** Returns when the entry reached a step, as a value of {@link System#nanoTime}. */
    OptionalLong nanosAt(Step step) {
        Long elapsed = after.get(step);
        return elapsed == null ? OptionalLong.empty() : OptionalLong.of(arrivedNanos + elapsed);
    }

    public void reached(Step step) {
        after.putIfAbsent(step, System.nanoTime() - arrivedNanos);
    }

    /** Writes the event. */
    public void answered() {
        long synced = Math.max(at(Step.LOG), at(Step.LOCAL_SYNC));
        long replicated = Math.max(at(Step.LOG), at(Step.FOLLOWER));
        long committed = at(Step.COMMIT) == 0 ? at(Step.APPLY) : Math.min(at(Step.COMMIT), at(Step.APPLY));
        event.total = System.nanoTime() - arrivedNanos;
        event.queue = at(Step.LOG);
        event.localSync = synced - at(Step.LOG);
        event.follower = replicated - at(Step.LOG);
        event.commit = committed - Math.max(synced, replicated);
        event.apply = at(Step.APPLY) - committed;
        event.answer = event.total - at(Step.APPLY);
        event.commit();
    }

    private long at(Step step) {
        return after.getOrDefault(step, 0L);
    }

    @Name("walnut.Append")
    @Label("Append")
    @Category("Walnut")
    @Enabled(false)
    @StackTrace(false)
    static final class AppendEvent extends Event {
        @Description("The token of the acknowledgements, which is the index of the entry")
        long token;

        int batches;
        long bytes;

        @Timespan
        @Description("From the arrival of the oldest batch until the entry is handed to the log")
        long queue;

        @Timespan
        @Description("Until the entry is durable here")
        long localSync;

        @Timespan
        @Description("Until the first follower has acknowledged it; runs beside the local sync")
        long follower;

        @Timespan
        @Description("From the later of those two until the commit")
        long commit;

        @Timespan
        long apply;

        @Timespan
        @Description("Until all answers are handed to gRPC")
        long answer;

        @Timespan
        long total;
    }
}
