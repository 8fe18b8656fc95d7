package io.walnut.client;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One job of a {@link QueueConsumer}, from its take until it is settled. Thread-safe. */
final class RunningJob {
    private static final Logger LOG = LoggerFactory.getLogger(QueueConsumer.class);
    private static final long RETRY_PAUSE_MS = 500;

    final Job job;
    private final JobQueue queue;

    // Guarded by this.
    private @Nullable Thread handlerThread;
    private @Nullable String cancelled;
    private long lockedNanos = System.nanoTime();
    private long beganNanos = lockedNanos;

    RunningJob(JobQueue queue, Job job) {
        this.queue = queue;
        this.job = job;
    }

    /** Runs the handler and settles the job. If that fails, the lock expires. */
    void run(QueueConsumer.Handler handler) {
        try {
            try {
                acknowledge(handle(handler));
            } catch (QueueConsumer.RejectedJobException e) {
                queue.reject(List.of(job.receipt()), String.valueOf(e.getMessage()));
            } catch (Exception | StackOverflowError e) { // deeply nested input overflows the stack of a parser
                String error = Objects.requireNonNullElseGet(cancelled(), () -> DeadLetter.describe(e));
                LOG.warn(
                        "{} offset={} attempt={}: the job has failed: {}",
                        queue,
                        job.record().offset(),
                        job.attempt(),
                        error);
                queue.release(List.of(job.receipt()), error);
            }
        } catch (WalnutException | IllegalStateException e) {
            LOG.debug(
                    "{} offset={}: cannot settle the job: {}",
                    queue,
                    job.record().offset(),
                    e.getMessage());
        }
    }

    private List<LogAppend> handle(QueueConsumer.Handler handler) throws Exception {
        synchronized (this) {
            if (cancelled != null) {
                throw new InterruptedException();
            }
            handlerThread = Thread.currentThread();
            beganNanos = System.nanoTime();
        }
        try {
            return WorkerResults.join(
                    Objects.requireNonNull(
                            handler.process(job), "the handler returned null; expected a list, which may be empty"),
                    1);
        } finally {
            synchronized (this) {
                handlerThread = null;
                boolean unused = Thread.interrupted();
            }
        }
    }

    /** An outage is not the fault of the job, so this goes on for as long as the lock is extended. */
    private void acknowledge(List<LogAppend> results) throws InterruptedException {
        while (true) {
            try {
                List<Appended> unused = queue.ack(List.of(job.receipt()), results);
                return;
            } catch (WalnutException.LockLost e) {
                if (!e.mayHaveBeenApplied()) {
                    LOG.warn(
                            "{} offset={}: this attempt does not count: {}",
                            queue,
                            job.record().offset(),
                            e.getMessage());
                }
                return;
            } catch (WalnutException e) {
                if (!e.retryable() || cancelled() != null) {
                    throw e;
                }
                Thread.sleep(RETRY_PAUSE_MS);
            }
        }
    }

    /** Interrupts the handler, and stops the extension of the lock. */
    synchronized void cancel(String reason) {
        if (cancelled == null) {
            cancelled = reason;
            if (handlerThread != null) {
                handlerThread.interrupt();
            }
        }
    }

    private synchronized @Nullable String cancelled() {
        return cancelled;
    }

    /** Returns whether a third of the lock has passed. Cancels the job instead if it has run for too long. */
    synchronized boolean needsExtension(long nowNanos, Duration timeLimit) {
        if (nowNanos - beganNanos > TimeUnit.NANOSECONDS.convert(timeLimit)) {
            cancel("the job has exceeded its time limit of " + timeLimit.toMillis() + " ms");
        }
        return cancelled == null && nowNanos - lockedNanos >= job.lock().toNanos() / 3;
    }

    synchronized void extended(long askedNanos) {
        lockedNanos = askedNanos;
    }
}
