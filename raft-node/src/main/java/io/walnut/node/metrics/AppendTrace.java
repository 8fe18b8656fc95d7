package io.walnut.node.metrics;

import java.util.Map;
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

/** Records where one entry spends its time at the leader, as the JFR event {@code walnut.Append}. Thread-safe. */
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
    /** For each step, the time from the arrival until it first happened. */
    private final Map<Step, Long> after = new ConcurrentHashMap<>();

    private AppendTrace(long arrivedNanos, int batches, long bytes) {
        this.arrivedNanos = arrivedNanos;
        event.batches = batches;
        event.bytes = bytes;
        event.begin();
    }

    /** Returns null unless the event is being recorded. */
    public static @Nullable AppendTrace begin(long arrivedNanos, int batches, long bytes) {
        return FlightRecorder.isInitialized() && new AppendEvent().isEnabled()
                ? new AppendTrace(arrivedNanos, batches, bytes)
                : null;
    }

    void logged(long index) {
        event.token = index;
        reached(Step.LOG);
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
