package io.walnut.node.lag;

import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.node.metrics.Metric;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.metrics.NodeMetrics.Sample;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.Backlogs;
import io.walnut.wal.logs.machine.Backlogs.Unread;
import io.walnut.wal.logs.state.CursorState;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures the lag of all cursors in a thread of its own, because that may read index files. Scrapes and the console get the latest
 * report, and never wait. Thread-safe.
 */
public final class LagMonitor implements AutoCloseable {
    /** A report has at least this many cursors of each measure, even if the metrics name fewer. */
    public static final int MIN_REPORTED = 1_000;

    private static final long MIN_PAUSE_MS = 2_000;
    private static final long MAX_PAUSE_MS = 300_000;

    /** The thread rests this many times as long as it has worked, so it takes at most 5 % of a core. */
    private static final int REST = 19;

    /** A node that is behind its cluster keeps its last report this long, so that an election does not interrupt alerts. */
    private static final long KEEP_WHILE_STALE_MS = 60_000;

    private final Supplier<Backlogs> backlogs;
    private final BooleanSupplier stale;
    private final InstantSource clock;
    private final int namedCursors;
    private final CountDownLatch closed = new CountDownLatch(1);
    private volatile Supplier<Collection<ExternalCursor>> external = List::of;
    private volatile @Nullable LagReport latest;

    /**
     * @param stale whether this node is behind its cluster, in which case moving cursors would seem to stand still
     * @param namedCursors the number of cursors that get series of their own
     */
    public LagMonitor(Supplier<Backlogs> backlogs, BooleanSupplier stale, InstantSource clock, int namedCursors) {
        this.backlogs = backlogs;
        this.stale = stale;
        this.clock = clock;
        this.namedCursors = namedCursors;
    }

    /** Registers the metrics, and starts the thread. */
    public void start(NodeMetrics metrics) {
        for (LagMeasure measure : LagMeasure.values()) {
            metrics.seriesOfLogs(measure.metric, visibleLog -> series(measure, visibleLog));
        }
        for (QueueMeasure measure : QueueMeasure.values()) {
            metrics.seriesOfLogs(measure.metric, visibleLog -> series(measure, visibleLog));
        }
        metrics.series(
                Metric.WALNUT_CURSOR_MEASUREMENT_AGE_SECONDS,
                () -> latest().stream()
                        .map(report -> Sample.of(Math.max(0, clock.millis() - report.measuredMs()) / 1e3))
                        .toList());
        Thread.ofPlatform().daemon().name("cursor-lag").start(this::repeat);
    }

    /** Sets the source of further positions to measure. It must not block. */
    public void include(Supplier<Collection<ExternalCursor>> cursors) {
        external = cursors;
    }

    /** Returns the latest report. Empty if this node has just started, or has been behind its cluster for a while. */
    public Optional<LagReport> latest() {
        return Optional.ofNullable(latest);
    }

    List<Sample> series(LagMeasure measure, Predicate<String> visibleLog) {
        return latest().map(report -> report.series(measure, namedCursors, visibleLog))
                .orElse(List.of());
    }

    List<Sample> series(QueueMeasure measure, Predicate<String> visibleLog) {
        return latest().map(report -> report.series(measure, namedCursors, visibleLog))
                .orElse(List.of());
    }

    private void repeat() {
        PeriodicTask task = new PeriodicTask("measure the lag of cursors", this::measure);
        long pauseMs;
        do {
            long beganNanos = System.nanoTime();
            task.run();
            pauseMs = Math.clamp(
                    REST * TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNanos), MIN_PAUSE_MS, MAX_PAUSE_MS);
        } while (!Uninterruptibles.awaitUninterruptibly(closed, Duration.ofMillis(pauseMs)));
    }

    void measure() {
        LagReport previous = latest;
        if (!mustStop()) {
            LagReport report = new Measurement(previous).run();
            if (report != null) {
                latest = report;
            }
        } else if (previous != null && clock.millis() - previous.measuredMs() > KEEP_WHILE_STALE_MS) {
            latest = null;
        }
    }

    /** A stale node may be about to load a snapshot, and a measurement must not keep the old index in the heap then. */
    private boolean mustStop() {
        return closed.getCount() == 0 || stale.getAsBoolean();
    }

    /** Does not interrupt the thread, because that would close the file that it is reading. */
    @Override
    public void close() {
        closed.countDown();
    }

    /** One pass over all cursors. */
    private final class Measurement {
        private final Backlogs logs = backlogs.get();
        private final long nowMs = clock.millis();

        // With one more than can be named, the worst of the unnamed cursors is always in the report.
        private final LagRanking ranking = new LagRanking(Math.max(namedCursors, MIN_REPORTED) + 1);
        private final Map<String, LagReading> stalledBefore = new HashMap<>();
        private final long elapsedMs;

        Measurement(@Nullable LagReport previous) {
            elapsedMs = previous == null ? 0 : nowMs - previous.measuredMs();
            if (previous != null) {
                previous.worst().stream()
                        .filter(reading -> reading.stalledMs() > 0)
                        .forEach(reading -> stalledBefore.put(reading.key(), reading));
            }
        }

        /** Returns null if it had to stop. */
        @Nullable
        LagReport run() {
            for (var ids = logs.logsWithCursors().iterator(); ids.hasNext(); ) {
                if (mustStop()) {
                    return null;
                }
                long id = ids.nextLong();
                Map<String, CursorState> cursors = logs.cursors(id);
                if (!cursors.isEmpty()) {
                    logs.log(id).ifPresent(log -> cursors.forEach((name, cursor) -> add(log, name, cursor)));
                }
            }
            for (ExternalCursor cursor : external.get()) {
                var state = new CursorState(cursor.offset(), cursor.movedMs(), "", Command.NO_EPOCH, 0);
                logs.log(cursor.logId()).ifPresent(log -> add(log, cursor.name(), state));
            }
            List<LagReading> worst = ranking.worst();
            return new LagReport(nowMs, worst.size() == ranking.count(), worst);
        }

        private void add(LogInfo log, String cursor, CursorState state) {
            long offset = state.firstUnfinished();
            long movedMs = state.movedMs();
            Unread backlog = logs.of(log, state);
            long stalledMs = 0;
            if (backlog.readable()) {
                // Once retention has overtaken a cursor, the oldest record is younger than the cursor's wait.
                boolean overtaken = offset < log.startOffset() && movedMs != 0;
                stalledMs = Math.max(0, nowMs - (overtaken ? movedMs : Math.max(movedMs, backlog.oldestMs())));
                // Committing the same offset again counts as a move, but is no progress.
                LagReading before = stalledBefore.get(LagReading.key(log.name(), cursor));
                if (before != null && before.offset() == offset) {
                    stalledMs = Math.max(stalledMs, Math.min(before.stalledMs() + elapsedMs, nowMs - log.createdMs()));
                }
            }
            QueueInfo queue = logs.queue(log.id(), cursor, nowMs).orElse(null);
            if (queue == null) {
                ranking.add(new LagReading(
                        log.name(), cursor, offset, backlog.records(), backlog.ageMs(nowMs), stalledMs, null));
            } else { // A queue's cursor also stops at a job that is not due, so count only the due jobs.
                Unread due = logs.dueJobs(log, cursor, queue, nowMs);
                long lagMs = due.ageMs(nowMs);
                ranking.add(new LagReading(
                        log.name(),
                        cursor,
                        offset,
                        due.records(),
                        lagMs,
                        Math.min(lagMs, stalledMs),
                        queue,
                        logs.keptRecords(log, queue, nowMs)));
            }
        }
    }
}
