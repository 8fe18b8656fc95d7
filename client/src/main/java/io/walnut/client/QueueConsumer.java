package io.walnut.client;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the jobs of a {@link JobQueue}, and runs a handler for each in a thread of its own. It extends the lock of a job while the handler
 * runs, and then acknowledges the job together with its results. A handler may run more than once for a job, but only one run's results are
 * stored. A {@linkplain Job#suspect suspect} job runs alone. Thread-safe.
 *
 * <p>A job uses an attempt only if it fails by its own fault: the handler throws or exceeds the time limit, or the results are too large,
 * malformed or fail their conditions. It uses none if the consumer is stopping, or if the cause is in the cluster: an outage, a quota, a
 * full disk, or a log that is missing, sealed or forbidden. Results that cannot be stored for such a reason are kept for up to an hour.
 */
public final class QueueConsumer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(QueueConsumer.class);
    private static final int MAX_CONCURRENCY = 1_000;
    private static final long TICK_MS = 50;
    private static final Duration FAILURE_PAUSE = Duration.ofSeconds(1);
    private static final Duration LONGEST_WAIT = Duration.ofDays(7);

    /** How long a stop waits for the cluster to take the last outcomes. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(3);

    /**
     * Does the work of a job. It is interrupted if the job loses its lock or exceeds the time limit, and at the end of the grace period. If it
     * then returns with the interrupt still set, the job is not acknowledged.
     */
    @FunctionalInterface
    public interface Handler {
        /**
         * Returns the results to append together with the acknowledgement, which may be none. They may name logs or topics.
         *
         * @throws RejectedJobException to make the job a dead letter at once
         * @throws ReturnedJobException to get the job again later, without using an attempt
         * @throws Exception to release the job for a further attempt
         */
        List<LogAppend> process(Job job) throws Exception;
    }

    /** Thrown by a handler for a job that can never succeed. The message goes into the dead letter. */
    public static final class RejectedJobException extends Exception {
        private static final long serialVersionUID = 1L;

        /** Creates an exception with the reason. */
        public RejectedJobException(String reason) {
            super(reason);
        }
    }

    /** Thrown by a handler that cannot do any job at present, as when its database is down. The job comes again after 5 s. */
    public static final class ReturnedJobException extends Exception {
        private static final long serialVersionUID = 1L;

        /** Creates an exception with the reason, which is logged. */
        public ReturnedJobException(String reason) {
            super(reason);
        }
    }

    /** The settings of a consumer. */
    public static final class Builder {
        private final JobQueue queue;
        private final Handler handler;
        private int concurrency = 1;
        private Duration timeLimit = Duration.ofHours(1);
        private Duration gracePeriod = Duration.ofSeconds(20);
        private Duration cleanupTime = Duration.ofSeconds(5);

        Builder(JobQueue queue, Handler handler) {
            this.queue = queue;
            this.handler = handler;
        }

        /** Sets how many jobs run at once: 1 to 1,000. The default is 1. */
        public Builder concurrency(int jobs) {
            if (jobs < 1 || jobs > MAX_CONCURRENCY) {
                throw ClientErrors.invalid("the concurrency is " + jobs + "; expected 1 to " + MAX_CONCURRENCY);
            }
            concurrency = jobs;
            return this;
        }

        /**
         * Sets how long a job may run before its handler is interrupted and the attempt fails. The default is an hour. The time of an outage
         * does not count. After twice the limit, the handler is interrupted in any case.
         */
        public Builder timeLimit(Duration limit) {
            if (JobQueue.millis(limit) == 0) {
                throw ClientErrors.invalid("the time limit is " + limit + "; expected 1 ms or more");
            }
            timeLimit = limit;
            return this;
        }

        /** Sets how long running jobs get to finish when the consumer is closed, up to a week. The default is 20 s. */
        public Builder gracePeriod(Duration time) {
            gracePeriod = checkWait("grace period", time);
            return this;
        }

        /**
         * Sets how long a handler may take to return after its interrupt, up to a week. The default is 5 s. After that, the handler counts as
         * {@linkplain QueueConsumer#stuckHandlers stuck}.
         */
        public Builder cleanupTime(Duration time) {
            cleanupTime = checkWait("cleanup time", time);
            return this;
        }

        private static Duration checkWait(String what, Duration time) {
            if (time.isNegative() || time.compareTo(LONGEST_WAIT) > 0) {
                throw ClientErrors.invalid("the " + what + " is " + time + "; expected 0 to 7 days");
            }
            return time;
        }

        /**
         * Starts the consumer.
         *
         * @throws WalnutException if the first take fails, as it does if the queue does not exist
         */
        public QueueConsumer start() {
            var consumer = new QueueConsumer(this);
            try {
                consumer.startThreads(consumer.take(concurrency, Duration.ZERO));
            } catch (WalnutException e) {
                if (e.mayHaveBeenApplied()) {
                    consumer.undoFirstTake();
                }
                throw e;
            }
            return consumer;
        }
    }

    private final JobQueue queue;
    private final Handler handler;
    private final Duration gracePeriod;
    private final JobSlots slots;
    private final RunningJob.Context context;

    /** Not virtual, because a few handlers in an endless loop would occupy all carrier threads. Idle threads end by themselves. */
    private final Executor threads = new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            1,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            ClientThreads.daemons("walnut-queue-job"));

    /** The jobs that have been taken, and are not settled yet. */
    private final Set<RunningJob> running = ConcurrentHashMap.newKeySet();

    private final CountDownLatch stopped = new CountDownLatch(1);
    private volatile boolean taking = true;
    private volatile @Nullable WalnutException failure;

    // Owned by the thread that takes jobs. The request id is reused until a take is answered, so that a lost answer
    // does not cost the jobs an attempt.
    private long requestId = AdminCalls.newRequestId();
    private boolean answerLost;

    private QueueConsumer(Builder settings) {
        this.queue = settings.queue;
        this.handler = settings.handler;
        this.gracePeriod = settings.gracePeriod;
        this.slots = new JobSlots(settings.concurrency);
        this.context = new RunningJob.Context(queue, slots, settings.timeLimit, settings.cleanupTime);
    }

    private void startThreads(List<Job> first) {
        queue.walnut.consumers.add(this);
        ClientThreads.daemons("walnut-queue-take")
                .newThread(() -> takeAll(first))
                .start();
        ClientThreads.daemons("walnut-queue-extend").newThread(this::extendAll).start();
        ClientThreads.daemons("walnut-queue-supervise")
                .newThread(this::supervise)
                .start();
    }

    /**
     * Gives back to the queue any jobs that the failed first take may have locked. Waits for that to finish, even if the take failed
     * because of an interrupt.
     */
    private void undoFirstTake() {
        boolean interrupted = Thread.interrupted();
        answerLost = true;
        cancel();
        startThreads(List.of());
        awaitEnd();
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void takeAll(List<Job> first) {
        try {
            startAll(first);
            for (int free = slots.awaitFree(); free > 0; free = slots.awaitFree()) {
                startAll(tryTake(free, JobQueue.LONGEST_POLL));
            }
            if (answerLost) {
                // Repeat the unanswered take, only to give back the jobs that it may have locked.
                startAll(tryTake(1, Duration.ZERO));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            slots.stop(gracePeriod);
            taking = false;
        }
    }

    private List<Job> take(int count, Duration wait) {
        List<Job> jobs = queue.takeOnce(count, wait.toMillis(), Duration.ZERO, requestId);
        requestId = AdminCalls.newRequestId();
        answerLost = false;
        return jobs;
    }

    private List<Job> tryTake(int count, Duration wait) throws InterruptedException {
        try {
            return take(count, wait);
        } catch (IllegalStateException e) { // the client is closed
            slots.stop(Duration.ZERO);
        } catch (WalnutException.QueueNotFound | WalnutException.LogNotFound e) {
            LOG.error("{}: the consumer stops: {}", queue, e.getMessage());
            failure = e;
            slots.stop(gracePeriod);
        } catch (WalnutException e) {
            LOG.warn("{}: cannot take jobs; trying again: {}", queue, e.getMessage());
            answerLost |= e.mayHaveBeenApplied();
            requestId = answerLost ? requestId : AdminCalls.newRequestId();
            slots.pause(FAILURE_PAUSE);
        }
        return List.of();
    }

    /**
     * Starts the jobs. To run a suspect job alone, this waits for running jobs both before and after starting it. Each wait lasts at most
     * one lock duration, so that a slow job does not stall the consumer.
     */
    private void startAll(List<Job> jobs) throws InterruptedException {
        List<RunningJob> taken =
                jobs.stream().map(job -> new RunningJob(context, job)).toList();
        running.addAll(taken);
        for (RunningJob run : taken) {
            if (run.job.suspect()) {
                slots.awaitIdle(run.job.lock());
            }
            slots.addBusy(1);
            threads.execute(() -> run(run));
            if (run.job.suspect()) {
                slots.awaitIdle(run.job.lock());
            }
        }
    }

    private void run(RunningJob run) {
        boolean wasStuck = false;
        try {
            wasStuck = !run.run(handler);
        } finally {
            if (wasStuck) {
                LOG.warn("{} stuck={}: a stuck handler has returned; its outcome is dropped", run, slots.addStuck(-1));
            } else {
                finished(run);
            }
        }
    }

    private void finished(RunningJob run) {
        running.remove(run);
        slots.addBusy(-1);
    }

    /** Makes no call to the cluster, so that time limits and a stop also work during an outage. */
    private void supervise() {
        try {
            while (!hasEnded()) {
                for (RunningJob run : running) {
                    Thread stuck = run.supervise();
                    if (stuck != null) {
                        abandon(run, stuck);
                    }
                }
                Thread.sleep(TICK_MS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            slots.stop(Duration.ZERO);
            for (RunningJob run : running) {
                LOG.warn("{}: the consumer has stopped before it could settle the job; its lock will expire", run);
                run.loseLock();
            }
            queue.walnut.consumers.remove(this);
            stopped.countDown();
        }
    }

    private boolean hasEnded() {
        boolean takesAreOver = !taking || slots.isStoppingFor(JobQueue.LONGEST_POLL.plus(SETTLE_TIME));
        return (takesAreOver && running.isEmpty())
                || slots.isPastGraceBy(context.cleanupTime().plus(SETTLE_TIME));
    }

    private void abandon(RunningJob run, Thread thread) {
        int stuck = slots.addStuck(1);
        var where = new Exception("the stack of the stuck handler");
        where.setStackTrace(thread.getStackTrace());
        LOG.error(
                "{} stuck={}: the handler has not returned within {} ms of its interrupt; {}",
                run,
                stuck,
                context.cleanupTime().toMillis(),
                stuck <= JobSlots.MAX_STUCK
                        ? "continuing with other jobs"
                        : "so many handlers are stuck that no other job takes its place; restart the program",
                where);
        threads.execute(() -> {
            try {
                run.settleCancelled();
            } finally {
                finished(run);
            }
        });
    }

    private void extendAll() {
        try {
            while (!stopped.await(TICK_MS, TimeUnit.MILLISECONDS)) {
                long nowNanos = System.nanoTime();
                List<RunningJob> due = running.stream()
                        .filter(job -> job.needsExtension(nowNanos))
                        .toList();
                if (!extend(due)) {
                    Thread.sleep(FAILURE_PAUSE.toMillis());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Extends the locks of those jobs that are still running. Returns false after a failure that is not specific to one of the jobs. */
    private boolean extend(List<RunningJob> due) {
        List<RunningJob> jobs = due.stream().filter(running::contains).toList();
        if (jobs.isEmpty()) {
            return true;
        }
        long askedNanos = System.nanoTime();
        try {
            Duration lock = jobs.stream()
                    .map(run -> run.job.lock())
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
            queue.extend(jobs.stream().map(run -> run.job.receipt()).toList(), lock);
            jobs.forEach(job -> job.extended(askedNanos));
            return true;
        } catch (WalnutException.LockLost e) {
            if (jobs.size() > 1) {
                // Usually some of the jobs have been settled meanwhile. Retry both halves in parallel, because the
                // other locks could expire during a sequential search for those jobs.
                CompletableFuture<Boolean> first =
                        CompletableFuture.supplyAsync(() -> extend(jobs.subList(0, jobs.size() / 2)), threads);
                boolean second = extend(jobs.subList(jobs.size() / 2, jobs.size()));
                return first.join() && second;
            }
            jobs.get(0).loseLock();
            return true;
        } catch (WalnutException.QueueNotFound | WalnutException.LogNotFound e) {
            jobs.forEach(RunningJob::loseLock);
            return true;
        } catch (WalnutException | IllegalStateException e) {
            LOG.warn("{}: cannot extend the locks of {} jobs; trying again: {}", queue, jobs.size(), e.getMessage());
            return false;
        }
    }

    /**
     * Returns the number of handlers that have ignored their interrupt, and still run. Their jobs are settled without them, and other jobs
     * take their places. Beyond 100, each further one lowers the concurrency until it returns.
     */
    public int stuckHandlers() {
        return slots.stuck();
    }

    /**
     * Waits until the consumer has stopped, and returns false if it still runs after the timeout. It stops when it or its client is closed.
     *
     * @throws WalnutException if it has stopped because its queue or log was deleted
     */
    public boolean awaitStop(Duration timeout) throws InterruptedException {
        boolean ended = stopped.await(TimeUnit.NANOSECONDS.convert(timeout), TimeUnit.NANOSECONDS);
        WalnutException reason = failure;
        if (ended && reason != null) {
            throw reason;
        }
        return ended;
    }

    /**
     * Takes no more jobs, and waits for those that are running. After the {@linkplain Builder#gracePeriod grace period}, it interrupts their
     * handlers and returns the jobs to the queue, which costs them no attempt. That takes at most the {@linkplain Builder#cleanupTime cleanup
     * time} and 3 s more.
     */
    @Override
    public void close() {
        beginClose();
        awaitEnd();
    }

    /**
     * Does the same as {@link #close}, but returns at once. From then on, the job of a handler that fails goes back to the queue without a
     * delay, and uses no attempt.
     */
    public void beginClose() {
        slots.stop(gracePeriod);
    }

    /** Begins a stop without a grace period. */
    void cancel() {
        slots.stop(Duration.ZERO);
    }

    /** Waits for a stop that has begun. The supervisor bounds this wait. */
    void awaitEnd() {
        try {
            stopped.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
