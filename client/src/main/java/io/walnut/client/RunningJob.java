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
            } catch (Exception | Error e) {
                String error = Objects.requireNonNullElseGet(cancelled(), () -> DeadLetter.describe(e));
                LOG.warn("{} attempt={}: the job has failed: {}", this, job.attempt(), error);
                queue.release(List.of(job.receipt()), error);
            }
        } catch (WalnutException | IllegalStateException e) {
            LOG.debug("{}: cannot settle the job: {}", this, e.getMessage());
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

    /** An outage, or a log that takes no results, is not the fault of the job. So this goes on for as long as the lock is extended. */
    private void acknowledge(List<LogAppend> results) throws InterruptedException {
        for (boolean warned = false; ; ) {
            try {
                List<Appended> unused = queue.ack(List.of(job.receipt()), results);
                return;
            } catch (WalnutException.LockLost e) {
                if (!e.mayHaveBeenApplied()) {
                    LOG.warn("{}: this attempt does not count: {}", this, e.getMessage());
                }
                return;
            } catch (WalnutException e) {
                boolean unusableLog = e instanceof WalnutException.LogNotFound
                        || e instanceof WalnutException.LogSealed
                        || e instanceof WalnutException.PermissionDenied;
                if (!(e.retryable() || unusableLog) || cancelled() != null) {
                    throw e;
                }
                if (unusableLog && !warned) {
                    warned = true;
                    LOG.warn("{}: cannot store the results; trying again: {}", this, e.getMessage());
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

    @Override
    public String toString() {
        return "queue=" + queue.name + " log=" + job.log() + " offset="
                + job.record().offset();
    }
}
