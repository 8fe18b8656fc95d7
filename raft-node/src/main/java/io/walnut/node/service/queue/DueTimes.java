package io.walnut.node.service.queue;

import com.google.common.util.concurrent.RateLimiter;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.ServiceException;
import io.walnut.text.DueHeader;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.record.BatchView;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sorts the jobs of a take into those to deliver, and those that go back because their header {@code walnut-due} says so. For one thread. */
final class DueTimes {
    private static final Logger LOG = LoggerFactory.getLogger(DueTimes.class);
    private static final RateLimiter WARNINGS = RateLimiter.create(1.0 / 60);

    /** How long a job with a malformed due time waits before a take looks again whether its queue has got a dead-letter log. */
    private static final long MALFORMED_DELAY_MS = Duration.ofMinutes(10).toMillis();

    private final Delivery taken;
    private final String queue;
    private final long nowMs;
    private final Settlement.Outcome deferral;
    private final boolean hasDeadLetters;
    private final List<JobRange> ranges = new ArrayList<>();
    private final List<RecordPage.Run> runs = new ArrayList<>();
    private final List<Settlement> settlements = new ArrayList<>();

    /** @param deferral the outcome with which to settle a job that is not due yet, so that its attempt does not count */
    DueTimes(Delivery taken, String queue, long nowMs, Settlement.Outcome deferral, boolean hasDeadLetters) {
        this.taken = taken;
        this.queue = queue;
        this.nowMs = nowMs;
        this.deferral = deferral;
        this.hasDeadLetters = hasDeadLetters;
    }

    /** Returns up to {@code count} jobs that are due. The caller must apply {@link #settlements} for the others. */
    Delivery select(int count) throws ServiceException {
        if (taken.ranges().stream().mapToLong(JobRange::size).sum() <= count && !hasDueTimes()) {
            return taken;
        }
        for (Delivery.Job job : taken.jobs()) {
            long offset = job.receipt().offset();
            BatchView record = new BatchView().over(job.record().bytes());
            boolean _ = JobReader.next(record, offset);
            long delayMs;
            try {
                delayMs = delayMs(header(record));
            } catch (IllegalArgumentException e) {
                setAside(job, String.valueOf(e.getMessage()));
                continue;
            }
            if (delayMs > 0) {
                settle(job, deferral, delayMs, "");
            } else if (runs.size() == count) {
                settle(job, Settlement.Outcome.UNDO, 0, "");
            } else {
                runs.add(job.record());
                ranges.addAll(JobOperations.within(taken.ranges(), offset, offset + 1));
            }
        }
        return new Delivery(taken.log(), ranges, runs, taken.lockMs(), taken.maxAttempts());
    }

    /** Without a dead-letter log, a rejection would drop the job. It is returned instead, so that it counts in the lag. */
    private void setAside(Delivery.Job job, String problem) {
        if (hasDeadLetters) {
            settle(job, Settlement.Outcome.REJECT, Settlement.DEFAULT_DURATION, problem);
            return;
        }
        settle(job, Settlement.Outcome.UNDO, MALFORMED_DELAY_MS, "");
        if (WARNINGS.tryAcquire()) {
            LOG.warn(
                    "queue={} log={} offset={}: the job waits until the queue has a dead-letter log, because {}",
                    queue,
                    taken.log().name(),
                    job.receipt().offset(),
                    problem);
        }
    }

    List<Settlement> settlements() {
        return settlements;
    }

    private void settle(Delivery.Job job, Settlement.Outcome outcome, long durationMs, String error) {
        long offset = job.receipt().offset();
        settlements.add(new Settlement(
                taken.log().id(), queue, offset, offset + 1, job.receipt().delivery(), outcome, durationMs, error));
    }

    private boolean hasDueTimes() throws ServiceException {
        for (RecordPage.Run run : taken.runs()) {
            BatchView record = new BatchView().over(run.bytes());
            for (long offset = run.baseOffset(); JobReader.next(record, offset); offset++) {
                if (record.headerCount() > 0 && header(record) != null) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Returns the last header of that name, as Kafka's clients would. */
    private static @Nullable ByteBuffer header(BatchView record) {
        List<ByteBuffer> values = new ArrayList<>();
        record.eachHeader((name, value) -> {
            if (DueHeader.isNamed(name)) {
                values.add(value.slice());
            }
        });
        return values.isEmpty() ? null : values.getLast();
    }

    /**
     * Returns the time until a job is due, capped at the longest allowed delay. A job that is due later is checked again after that delay.
     */
    private long delayMs(@Nullable ByteBuffer due) {
        if (due == null) {
            return 0;
        }
        Duration left = Duration.between(Instant.ofEpochMilli(nowMs), DueHeader.parse(due));
        return Math.clamp(TimeUnit.MILLISECONDS.convert(left.plusNanos(999_999)), 0, QueueSettings.MAX_DURATION_MS);
    }
}
