package io.walnut.node.metrics;

import java.util.concurrent.TimeUnit;
import jdk.jfr.Category;
import jdk.jfr.Description;
import jdk.jfr.Event;
import jdk.jfr.FlightRecorder;
import jdk.jfr.Label;
import jdk.jfr.Name;
import jdk.jfr.StackTrace;
import jdk.jfr.Timespan;

/** JFR events that are rare enough to be part of every recording. Their classes are not loaded before the first recording. */
public final class NodeEvents {
    private static final long SLOW_SYNC_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private NodeEvents() {}

    public static void leaderChanged(long term, String leader) {
        if (FlightRecorder.isInitialized()) {
            LeaderChange event = new LeaderChange();
            event.term = term;
            event.leader = leader;
            event.commit();
        }
    }

    public static void snapshotTaken(long index, long nanos) {
        if (FlightRecorder.isInitialized()) {
            Snapshot event = new Snapshot();
            event.index = index;
            event.took = nanos;
            event.commit();
        }
    }

    static void synced(long nanos) {
        if (nanos >= SLOW_SYNC_NANOS && FlightRecorder.isInitialized()) {
            SlowSync event = new SlowSync();
            event.took = nanos;
            event.commit();
        }
    }

    @Name("walnut.LeaderChange")
    @Label("Leader Change")
    @Category("Walnut")
    @StackTrace(false)
    static final class LeaderChange extends Event {
        long term;
        String leader = "";
    }

    @Name("walnut.Snapshot")
    @Label("Snapshot")
    @Category("Walnut")
    @StackTrace(false)
    static final class Snapshot extends Event {
        @Description("The last entry that it covers")
        long index;

        @Timespan
        long took;
    }

    @Name("walnut.SlowSync")
    @Label("Slow Sync")
    @Category("Walnut")
    @StackTrace(false)
    static final class SlowSync extends Event {
        @Timespan
        long took;
    }
}
