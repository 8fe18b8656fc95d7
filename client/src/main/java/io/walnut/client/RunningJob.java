package io.walnut.client;

import io.walnut.protocol.v1.ErrorCode;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One job of a {@link QueueConsumer}, from its take until it is settled. It decides the outcome: a job is released, and so uses an attempt,
 * only if it has failed by its own fault. Otherwise it is returned. Thread-safe.
 */
final class RunningJob {
    private static final Logger LOG = LoggerFactory.getLogger(QueueConsumer.class);
    private static final Duration RETRY_PAUSE = Duration.ofMillis(500);

    /** How long a job is kept while the cluster does not take its results or its outcome. */
    private static final Duration LONGEST_SETTLEMENT = Duration.ofHours(1);

    /** After the grace period, results get this long to be stored. Then the job is returned instead. */
    private static final Duration LAST_STORE = Duration.ofSeconds(1);

    /** The delay after a job is returned. Whatever kept it from running will probably last a while, so both the job and its slot wait. */
    private static final Duration RETURN_DELAY = Duration.ofSeconds(5);

    private static final Duration SLOT_PAUSE = Duration.ofMillis(100);

    /**
     * How many lock extensions to aim for within the time limit. Extensions also probe whether the cluster is reachable, so a short time
     * limit needs more frequent ones.
     */
    private static final int EXTENSIONS_IN_TIME_LIMIT = 20;

    private static final long SHORTEST_PROBE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** A lock extension that takes longer than this counts as an outage. */
    private static final long SLOW_EXTENSION_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** What the jobs of one consumer share. */
    record Context(JobQueue queue, JobSlots slots, Duration timeLimit, Duration cleanupTime) {}

    private enum Phase {
        TAKEN,
        HANDLING,
        STORING,
        SETTLING,
        /** The handler has ignored its interrupt. Another thread settles the job. */
        STUCK
    }

    private enum Cancellation {
        TIME_LIMIT,
        /** The time limit has passed twice, but the cluster was out of reach for most of that time. */
        OUTAGE,
        STOP,
        LOCK_LOST
    }

    final Job job;
    private final Context context;
    private final JobQueue queue;
    private final JobSlots slots;
    private final List<String> receipt;
    private final long extensionIntervalNanos;

    // Guarded by this.
    private Phase phase = Phase.TAKEN;
    private long phaseNanos = System.nanoTime();
    private long lockedNanos = phaseNanos;
    private long reachedNanos = phaseNanos;
    private @Nullable Thread thread;
    private @Nullable Cancellation cancelled;
    private long cancelledNanos;
    private boolean lockLost;
    private long earlierOutagesNanos;

    RunningJob(Context context, Job job) {
        this.context = context;
        this.queue = context.queue();
        this.slots = context.slots();
        this.job = job;
        this.receipt = List.of(job.receipt());
        long probeNanos = TimeUnit.NANOSECONDS.convert(context.timeLimit()) / EXTENSIONS_IN_TIME_LIMIT;
        this.extensionIntervalNanos = Math.min(job.lock().toNanos() / 3, Math.max(SHORTEST_PROBE_NANOS, probeNanos));
    }

    /** Runs the handler and settles the job. Returns false if the handler was stuck, in which case its outcome is dropped. */
    boolean run(QueueConsumer.Handler handler) {
        if (slots.isStopping() || isLockLost()) {
            returnJob(Duration.ZERO, "the consumer has stopped");
            return true;
        }
        boolean unused = enter(Phase.HANDLING);
        List<LogAppend> results;
        try {
            results = List.copyOf(Objects.requireNonNull(
                    handler.process(job), "the handler returned null; expected a list, which may be empty"));
        } catch (Exception | Error e) {
            if (!enter(Phase.SETTLING)) {
                return false;
            }
            handlerFailed(e);
            return true;
        }
        // A handler that returns with its interrupt still set may have left its work undone.
        boolean gaveUp = Thread.currentThread().isInterrupted() && cancelled() != null;
        if (!enter(gaveUp ? Phase.SETTLING : Phase.STORING)) {
            return false;
        }
        if (gaveUp) {
            settleCancelled();
            return true;
        }
        Exception failure = store(results);
        unused = enter(Phase.SETTLING);
        if (failure != null) {
            storeFailed(failure);
        }
        return true;
    }

    /** Drops an interrupt that was meant for the previous phase. Returns false if the handler counts as stuck. */
    private synchronized boolean enter(Phase next) {
        boolean unused = Thread.interrupted();
        if (phase == Phase.STUCK) {
            return false;
        }
        phase = next;
        phaseNanos = System.nanoTime();
        thread = Thread.currentThread();
        return true;
    }

    private void handlerFailed(Throwable failure) {
        if (failure instanceof QueueConsumer.RejectedJobException) {
            LOG.warn("{}: rejecting the job, which becomes a dead letter: {}", this, failure.getMessage());
            settle(() -> queue.reject(receipt, String.valueOf(failure.getMessage())));
        } else if (failure instanceof QueueConsumer.ReturnedJobException) {
            postpone(String.valueOf(failure.getMessage()));
        } else if (cancelled() != null) {
            settleCancelled();
        } else if (slots.isStopping() || Failures.isCausedByCluster(failure)) {
            // A failure during a stop is not the job's fault: the program may have closed what its handlers need.
            postpone(DeadLetter.describe(failure));
        } else {
            release(DeadLetter.describe(failure));
        }
    }

    /** Keeps trying while the cluster is the obstacle, so that the work is not done again. Returns the last failure, if it gives up. */
    private @Nullable Exception store(List<LogAppend> results) {
        Deadline end = Deadline.in(LONGEST_SETTLEMENT, ClientClock.SYSTEM);
        for (boolean warned = false; ; warned = true) {
            try {
                List<Appended> unused = context.queue().ack(List.of(job.receipt()), WorkerResults.join(results, 1));
                return null;
            } catch (WalnutException e) {
                if (e instanceof WalnutException.LockLost
                        || !Failures.isCausedByCluster(e)
                        || isLockLost()
                        || end.passed()) {
                    return e;
                }
                if (!warned) {
                    LOG.warn("{}: cannot store the results; trying again: {}", this, e.getMessage());
                }
                if (!end.sleep(RETRY_PAUSE.toMillis())) {
                    return e;
                }
            } catch (WorkerResults.NotJoinable | RuntimeException e) {
                return e;
            }
        }
    }

    private void storeFailed(Exception failure) {
        if (failure instanceof WalnutException.LockLost e) {
            if (!e.mayHaveBeenApplied()) {
                LOG.warn("{}: the results are dropped: {}", this, e.getMessage());
            }
        } else if (failure instanceof WalnutException e && !Failures.isCausedByResults(e)) {
            postpone(DeadLetter.describe(e));
        } else if (failure instanceof WorkerResults.NotJoinable e && e.isTransient) {
            postpone(DeadLetter.describe(e));
        } else {
            release(DeadLetter.describe(failure));
        }
    }

    /** Settles a job whose handler has been interrupted. */
    void settleCancelled() {
        Cancellation reason = cancelled();
        if (reason == Cancellation.OUTAGE) {
            postpone("the job has reached its time limit, but may have been waiting for the cluster");
        } else if (reason == Cancellation.TIME_LIMIT) {
            release("the job has exceeded its time limit of "
                    + context.timeLimit().toMillis() + " ms");
        } else if (reason == Cancellation.STOP) {
            postpone("the consumer has stopped");
        } else {
            LOG.warn(
                    "{} attempt={}: the job has lost its lock: it has been delivered again, is a dead letter, or its queue is gone",
                    this,
                    job.attempt());
        }
    }

    private void release(String error) {
        LOG.warn("{} attempt={}: the job has failed: {}", this, job.attempt(), error);
        settle(() -> queue.release(receipt, error));
    }

    private void postpone(String reason) {
        LOG.warn("{} attempt={}: returning the job to its queue: {}", this, job.attempt(), reason);
        returnJob(slots.isStopping() ? Duration.ZERO : RETURN_DELAY, reason);
        try {
            slots.pause(SLOT_PAUSE);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void returnJob(Duration delay, String reason) {
        settle(() -> {
            try {
                queue.returnJobs(receipt, delay);
            } catch (WalnutException.InvalidRequest e) {
                if (e.code() != ErrorCode.ERROR_CODE_INVALID_ARGUMENT) {
                    throw e;
                }
                // A leader of release 0.4.0 cannot return jobs, so release the job instead. Letting the lock expire
                // would also use up the attempt, and would take longer.
                LOG.warn("{}: releasing the job, which uses an attempt: {}", this, e.getMessage());
                queue.release(receipt, reason, delay);
            }
        });
    }

    /** Repeats a settlement during an outage, for as long as the consumer keeps the lock. */
    private void settle(Runnable settlement) {
        Deadline end = Deadline.in(LONGEST_SETTLEMENT, ClientClock.SYSTEM);
        while (!isLockLost()) {
            try {
                settlement.run();
                return;
            } catch (WalnutException.LockLost | IllegalStateException e) {
                LOG.debug("{}: cannot settle the job: {}", this, e.getMessage());
                return;
            } catch (WalnutException e) {
                if (!Failures.isCausedByCluster(e) || end.passed() || !end.sleep(RETRY_PAUSE.toMillis())) {
                    LOG.warn("{}: cannot settle the job, so its lock will expire: {}", this, e.getMessage());
                    return;
                }
            }
        }
    }

    /**
     * Enforces the time limit and the end of the grace period. Returns the thread of the handler if it has just turned out to be stuck. The
     * caller must then call {@link #settleCancelled}.
     */
    synchronized @Nullable Thread supervise() {
        long nowNanos = System.nanoTime();
        boolean graceIsOver = slots.isPastGraceBy(Duration.ZERO);
        if (phase == Phase.STORING && graceIsOver && nowNanos - phaseNanos > LAST_STORE.toNanos()) {
            Objects.requireNonNull(thread).interrupt();
        }
        if (phase != Phase.HANDLING) {
            return null;
        }
        long limitNanos = TimeUnit.NANOSECONDS.convert(context.timeLimit());
        long pastLimitNanos = nowNanos - phaseNanos - limitNanos;
        if (cancelled != null) {
            if (nowNanos - cancelledNanos > context.cleanupTime().toNanos()) {
                phase = Phase.STUCK;
                return thread;
            }
        } else if (lockLost) {
            cancel(Cancellation.LOCK_LOST);
        } else if (pastLimitNanos > outagesNanos(nowNanos)) {
            cancel(Cancellation.TIME_LIMIT);
        } else if (pastLimitNanos > limitNanos) {
            cancel(Cancellation.OUTAGE);
        } else if (graceIsOver) {
            cancel(Cancellation.STOP);
        }
        return null;
    }

    private void cancel(Cancellation reason) {
        cancelled = reason;
        cancelledNanos = System.nanoTime();
        Objects.requireNonNull(thread).interrupt();
    }

    private synchronized @Nullable Cancellation cancelled() {
        return cancelled;
    }

    /** Ends the extension of the lock, and all attempts to settle the job. */
    synchronized void loseLock() {
        lockLost = true;
    }

    private synchronized boolean isLockLost() {
        return lockLost;
    }

    /** An interrupted handler keeps its lock, so that the next attempt waits for its cleanup. */
    synchronized boolean needsExtension(long nowNanos) {
        return !lockLost && nowNanos - lockedNanos >= extensionIntervalNanos;
    }

    /** Returns for how long the job may have been waiting for the cluster. An outage may have begun just after the last extension. */
    private long outagesNanos(long nowNanos) {
        long silenceNanos = nowNanos - reachedNanos;
        return earlierOutagesNanos + (silenceNanos > extensionIntervalNanos + SLOW_EXTENSION_NANOS ? silenceNanos : 0);
    }

    synchronized void extended(long askedNanos) {
        long nowNanos = System.nanoTime();
        earlierOutagesNanos = outagesNanos(nowNanos);
        lockedNanos = askedNanos;
        reachedNanos = nowNanos;
    }

    @Override
    public String toString() {
        return "queue=" + queue.name + " log=" + job.log() + " offset="
                + job.record().offset();
    }
}
