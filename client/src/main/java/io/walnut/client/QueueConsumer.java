package io.walnut.client;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the jobs of a {@link JobQueue}, and runs a handler for each in a thread of its own. It extends the lock of a job while the handler
 * runs, and then acknowledges the job together with its results. A handler may run more than once for a job, but only one run's results are
 * stored. A {@linkplain Job#suspect suspect} job runs alone. Thread-safe.
 */
public final class QueueConsumer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(QueueConsumer.class);
    private static final int MAX_CONCURRENCY = 1_000;
    private static final long TICK_MS = 50;
    private static final long FAILURE_PAUSE_MS = 1_000;
    private static final long STOP_SECONDS = 20;
    private static final long CANCEL_SECONDS = 3;

    /** Does the work of a job. It is interrupted if the job loses its lock, or exceeds the time limit. */
    @FunctionalInterface
    public interface Handler {
        /**
         * Returns the results to append together with the acknowledgement, which may be none.
         *
         * @throws RejectedJobException to make the job a dead letter at once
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

    /** The settings of a consumer. */
    public static final class Builder {
        private final JobQueue queue;
        private final Handler handler;
        private int concurrency = 1;
        private Duration timeLimit = Duration.ofHours(1);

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

        /** Sets how long a job may run before its handler is interrupted and the attempt fails. The default is an hour. */
        public Builder timeLimit(Duration limit) {
            if (JobQueue.millis(limit) == 0) {
                throw ClientErrors.invalid("the time limit is " + limit + "; expected 1 ms or more");
            }
            timeLimit = limit;
            return this;
        }

        /**
         * Starts the consumer.
         *
         * @throws WalnutException if the first take fails, as it does if the queue does not exist
         */
        public QueueConsumer start() {
            List<Job> first = queue.take(concurrency, Duration.ZERO);
            var consumer = new QueueConsumer(this);
            ClientThreads.daemons("walnut-queue-take")
                    .newThread(() -> consumer.takeAll(first))
                    .start();
            ClientThreads.daemons("walnut-queue-extend")
                    .newThread(consumer::extendAll)
                    .start();
            return consumer;
        }
    }

    private final JobQueue queue;
    private final Handler handler;
    private final int concurrency;
    private final Duration timeLimit;

    /** A permit for each job that may start. */
    private final Semaphore free;

    private final Set<RunningJob> running = ConcurrentHashMap.newKeySet();
    private final CountDownLatch stopping = new CountDownLatch(1);
    private final CountDownLatch stopped = new CountDownLatch(1);
    private volatile @Nullable WalnutException failure;

    private QueueConsumer(Builder settings) {
        this.queue = settings.queue;
        this.handler = settings.handler;
        this.concurrency = settings.concurrency;
        this.timeLimit = settings.timeLimit;
        this.free = new Semaphore(concurrency);
    }

    private void takeAll(List<Job> first) {
        try {
            for (List<Job> jobs = first; ; jobs = takeMore()) {
                for (Job job : jobs) {
                    start(job);
                }
                if (stopping.getCount() == 0) {
                    break;
                }
            }
            if (!awaitIdle(TimeUnit.SECONDS.toNanos(STOP_SECONDS))) {
                running.forEach(job -> job.cancel("the consumer has stopped"));
                boolean unused = awaitIdle(TimeUnit.SECONDS.toNanos(CANCEL_SECONDS));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            stopped.countDown();
        }
    }

    private List<Job> takeMore() throws InterruptedException {
        if (!free.tryAcquire(TICK_MS, TimeUnit.MILLISECONDS)) {
            return List.of();
        }
        free.release();
        try {
            return stopping.getCount() == 0 ? List.of() : queue.take(free.availablePermits(), JobQueue.LONGEST_POLL);
        } catch (IllegalStateException e) { // the client is closed
            running.forEach(job -> job.cancel("the client is closed"));
            stopping.countDown();
        } catch (WalnutException.QueueNotFound | WalnutException.LogNotFound e) {
            LOG.error("{}: the consumer stops: {}", queue, e.getMessage());
            failure = e;
            stopping.countDown();
        } catch (WalnutException e) {
            LOG.warn("{}: cannot take jobs; trying again: {}", queue, e.getMessage());
            boolean unused = stopping.await(FAILURE_PAUSE_MS, TimeUnit.MILLISECONDS);
        }
        return List.of();
    }

    /** Waits for a suspect job and its neighbours only as long as a lock lasts, so that a stuck job does not stop the consumer. */
    private void start(Job job) throws InterruptedException {
        var run = new RunningJob(queue, job);
        running.add(run);
        if (job.suspect()) {
            boolean unused = awaitIdle(job.lock().toNanos());
        }
        free.acquire();
        Thread thread = ClientThreads.light("walnut-queue-job", () -> {
            try {
                run.run(handler);
            } finally {
                running.remove(run);
                free.release();
            }
        });
        thread.start();
        if (job.suspect()) {
            thread.join(job.lock().toMillis());
        }
    }

    private boolean awaitIdle(long timeoutNanos) throws InterruptedException {
        boolean idle = free.tryAcquire(concurrency, timeoutNanos, TimeUnit.NANOSECONDS);
        if (idle) {
            free.release(concurrency);
        }
        return idle;
    }

    private void extendAll() {
        try {
            while (!stopped.await(TICK_MS, TimeUnit.MILLISECONDS)) {
                long nowNanos = System.nanoTime();
                List<RunningJob> due = running.stream()
                        .filter(job -> job.needsExtension(nowNanos, timeLimit))
                        .toList();
                if (!due.isEmpty() && !extend(due)) {
                    Thread.sleep(FAILURE_PAUSE_MS);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns false after a failure that is not about one of the jobs. */
    private boolean extend(List<RunningJob> jobs) {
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
                return extend(jobs.subList(0, jobs.size() / 2)) && extend(jobs.subList(jobs.size() / 2, jobs.size()));
            }
            jobs.get(0).cancel("its lock was lost");
            return true;
        } catch (WalnutException.QueueNotFound | WalnutException.LogNotFound e) {
            jobs.forEach(job -> job.cancel("its queue was deleted"));
            return true;
        } catch (WalnutException | IllegalStateException e) {
            LOG.warn("{}: cannot extend the locks of {} jobs; trying again: {}", queue, jobs.size(), e.getMessage());
            return false;
        }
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

    /** Takes no more jobs, and waits for those that are running. After 20 s, it interrupts their handlers and releases them. */
    @Override
    public void close() {
        stopping.countDown();
        try {
            boolean unused =
                    stopped.await(STOP_SECONDS + CANCEL_SECONDS + JobQueue.LONGEST_POLL.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
