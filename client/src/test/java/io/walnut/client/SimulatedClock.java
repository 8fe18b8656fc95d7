package io.walnut.client;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Delayed;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import org.jspecify.annotations.Nullable;

/**
 * A clock that skips the time in which nothing happens. When a thread waits on this clock and no work is in progress, the clock
 * jumps to the next timer. Work takes no simulated time, so a deadline cannot pass because the machine is slow.
 *
 * <p>Work is what runs on {@link #executor}, as all of {@link FakeCluster} does, and each open call of a client from {@link
 * #awaitingAnswers}. The threads of a test do not count as work, so only one of them may use the client unless the clock is {@linkplain
 * #pause paused}. To wait for a future of the client, use {@link #get}: {@code join} does not advance the clock.
 */
final class SimulatedClock extends ClientClock {
    private static final CallOptions.Key<Long> DUE_NANOS = CallOptions.Key.create("due");
    private static final ExecutorService THREADS =
            Executors.newCachedThreadPool(ClientThreads.daemons("simulated-clock"));
    private static final long NEVER = Long.MAX_VALUE;

    private final Set<Thread> waiting = ConcurrentHashMap.newKeySet();
    private final AtomicInteger sentCalls = new AtomicInteger();

    // Written under the monitor.
    private final PriorityQueue<Task> tasks = new PriorityQueue<>(
            Comparator.comparingLong((Task task) -> task.dueNanos).thenComparingLong(task -> task.number));
    private volatile long now;
    private int working;
    private boolean paused;
    private int awaitedCalls;

    /** Counts all work and tasks, so that a waiting thread can tell whether anything has happened since it last looked. */
    private long events;

    /** Makes a client of in-process channels use this clock. The channels must use {@link #executor}. */
    Walnut.Builder inProcess(Walnut.Builder client) {
        return client.clock(this).interceptor(timeouts(false));
    }

    /** Makes a client of any other channels use this clock. The clock skips no time while a call is open. */
    Walnut.Builder awaitingAnswers(Walnut.Builder client) {
        return client.clock(this).interceptor(timeouts(true));
    }

    /** Returns an executor whose tasks count as work. */
    Executor executor() {
        return task -> {
            beginWork();
            THREADS.execute(() -> runWork(task));
        };
    }

    Duration elapsed() {
        return Duration.ofNanos(now);
    }

    /** Returns how much time a call with these options has left. */
    Duration timeLeft(CallOptions options) {
        return Duration.ofNanos(options.getOption(DUE_NANOS) - now);
    }

    /** Stops skipping time. Only {@link #jump} moves the clock until {@link #resume}. */
    synchronized void pause() {
        paused = true;
    }

    /** Skips no time until this many calls have been sent, so that several threads can begin theirs at the same instant. */
    synchronized void pauseUntilSent(int calls) {
        awaitedCalls = calls;
    }

    synchronized void resume() {
        paused = false;
    }

    /** Moves the clock in one step, whether or not work is in progress, and then runs the tasks that are due. */
    void jump(Duration time) {
        synchronized (this) {
            now += time.toNanos();
        }
        for (Task task = takeTask(now); task != null; task = takeTask(now)) {
            runWork(task);
        }
    }

    /** Returns whether a task of {@link #runLater} has yet to run. */
    synchronized boolean hasDelayedTask() {
        return tasks.stream().anyMatch(task -> task.delayed);
    }

    /** Returns how many calls clients have begun to send. */
    int sentCalls() {
        return sentCalls.get();
    }

    /** Returns the thread of this name if it is waiting on this clock. */
    Optional<Thread> waitingThread(String name) {
        return waiting.stream().filter(thread -> thread.getName().equals(name)).findAny();
    }

    @Override
    long nanoTime() {
        return now;
    }

    @Override
    void sleep(long nanos) throws InterruptedException {
        Object unused = await(nanos, timeout -> null);
    }

    @Override
    <T> T get(Future<T> future) throws InterruptedException, ExecutionException {
        Object unused = await(NEVER, timeout -> future.isDone() ? future : null);
        return future.get();
    }

    @Override
    <T> @Nullable T await(long nanos, TimedWait<T> operation) throws InterruptedException {
        long end = after(nanos);
        waiting.add(Thread.currentThread());
        try {
            while (true) {
                long seen = eventsIfIdle();
                T result = operation.upTo(0);
                if (result != null || now >= end) {
                    return result;
                }
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                Task task = skipOrWait(seen, end);
                if (task != null) {
                    runWork(task);
                }
            }
        } finally {
            waiting.remove(Thread.currentThread());
        }
    }

    /** The caller holds a lock that the next task may need, so that task runs in another thread. */
    @Override
    @SuppressWarnings("WaitNotInLoop") // the caller loops
    void awaitSignal(Condition condition, long nanos) throws InterruptedException {
        Task task = skip(eventsIfIdle(), after(nanos));
        if (task != null) {
            THREADS.execute(() -> runWork(task));
        }
        long unused = condition.awaitNanos(TimeUnit.MICROSECONDS.toNanos(200));
    }

    @Override
    CallOptions withTimeout(CallOptions options, long nanos) {
        return options.withOption(DUE_NANOS, after(nanos));
    }

    @Override
    void runLater(long delayMillis, Executor executor, Runnable task) {
        Task later = new Task(task);
        later.delayed = true;
        addAfter(later, TimeUnit.MILLISECONDS.toNanos(delayMillis));
    }

    @Override
    ScheduledExecutorService newTimer() {
        return new Timer();
    }

    private long after(long nanos) {
        long from = now;
        return from + Math.min(nanos, NEVER - from);
    }

    /** Returns -1 if the clock must not skip now. */
    private synchronized long eventsIfIdle() {
        return working == 0 && !paused && sentCalls.get() >= awaitedCalls ? events : -1;
    }

    /** Moves to the next task and returns it, or else to {@code end}. Does nothing unless the clock has been idle since {@code seen}. */
    private synchronized @Nullable Task skip(long seen, long end) {
        if (seen < 0 || seen != eventsIfIdle()) {
            return null;
        }
        Task task = takeTask(end);
        if (task == null && end != NEVER) {
            now = Math.max(now, end);
        }
        return task;
    }

    private synchronized @Nullable Task skipOrWait(long seen, long end) throws InterruptedException {
        Task task = skip(seen, end);
        if (task == null && now < end && (eventsIfIdle() < 0 || tasks.isEmpty())) {
            TimeUnit.MILLISECONDS.timedWait(this, 1);
        }
        return task;
    }

    /** Returns the first task that is due by {@code end}, if any. The caller must pass it to {@link #runWork}. */
    private synchronized @Nullable Task takeTask(long end) {
        Task task = tasks.peek();
        if (task == null || task.dueNanos > end) {
            return null;
        }
        now = Math.max(now, tasks.remove().dueNanos);
        beginWork();
        return task;
    }

    /** Reads the time and adds the task in one step. A {@link #jump} in between would leave the task overdue without running it. */
    private synchronized void addAfter(Task task, long delayNanos) {
        add(task, after(delayNanos));
    }

    private synchronized void add(Task task, long dueNanos) {
        task.dueNanos = dueNanos;
        task.number = events++;
        tasks.add(task);
    }

    private synchronized void beginWork() {
        working++;
        events++;
    }

    private synchronized void endWork() {
        if (--working == 0) {
            notifyAll();
        }
    }

    private void runWork(Runnable work) {
        try {
            work.run();
        } finally {
            endWork();
        }
    }

    /** Returns an interceptor that enforces {@link #withTimeout}, and lets blocking calls wait on this clock. */
    ClientInterceptor timeouts(boolean callsAreWork) {
        return new ClientInterceptor() {
            @Override
            public <Q, R> ClientCall<Q, R> interceptCall(
                    MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
                return new TimedCall<>(next.newCall(method, options.withExecutor(executor())), options, callsAreWork);
            }
        };
    }

    private final class TimedCall<Q, R> extends SimpleForwardingClientCall<Q, R> {
        private final CallOptions options;
        private final boolean isWork;
        private final CompletableFuture<Status> closed = new CompletableFuture<>();
        private volatile boolean expired;

        TimedCall(ClientCall<Q, R> call, CallOptions options, boolean isWork) {
            super(call);
            this.options = options;
            this.isWork = isWork;
        }

        @Override
        public void start(Listener<R> listener, Metadata headers) {
            if (isWork) {
                beginWork();
            }
            super.start(
                    new SimpleForwardingClientCallListener<>(listener) {
                        @Override
                        public void onClose(Status status, Metadata trailers) {
                            if (isWork) {
                                endWork(); // this callback is work itself
                            }
                            listener.onClose(expired && !status.isOk() ? Status.DEADLINE_EXCEEDED : status, trailers);
                            closed.complete(status);
                        }
                    },
                    headers);
            if (options.getOption(DUE_NANOS) == null) {
                sentCalls.incrementAndGet();
            }
        }

        /** The timeout is scheduled only now that the request is on its way, so that an answer always comes first. */
        @Override
        public void halfClose() {
            super.halfClose();
            Long dueNanos = options.getOption(DUE_NANOS);
            if (dueNanos == null) {
                return;
            }
            add(new Task(this::expire), dueNanos);
            sentCalls.incrementAndGet();
            // Only gRPC's blocking calls bring an executor. They would wait in it, unseen by this clock.
            if (options.getExecutor() != null) {
                try {
                    get(closed);
                } catch (InterruptedException | ExecutionException e) {
                    Thread.currentThread().interrupt();
                    throw Status.CANCELLED.withCause(e).asRuntimeException();
                }
            }
        }

        private void expire() {
            if (!closed.isDone()) {
                expired = true;
                cancel("the simulated deadline has passed", null);
            }
        }
    }

    /** Overrides the methods that the client and gRPC use. It never starts a thread. */
    private final class Timer extends ScheduledThreadPoolExecutor {
        Timer() {
            super(0);
        }

        @Override
        public void execute(Runnable command) {
            executor().execute(command);
        }

        @Override
        public ScheduledFuture<?> schedule(Runnable command, long delay, TimeUnit unit) {
            if (isShutdown()) {
                return super.schedule(command, delay, unit); // rejects it
            }
            Task task = new Task(() -> {
                if (!isShutdown()) {
                    command.run();
                }
            });
            addAfter(task, unit.toNanos(delay));
            return task;
        }

        @Override
        public ScheduledFuture<?> scheduleWithFixedDelay(Runnable command, long first, long delay, TimeUnit unit) {
            return schedule(
                    () -> {
                        command.run();
                        ScheduledFuture<?> unused = scheduleWithFixedDelay(command, delay, delay, unit);
                    },
                    first,
                    unit);
        }
    }

    private final class Task extends FutureTask<@Nullable Void> implements ScheduledFuture<@Nullable Void> {
        long dueNanos;
        long number;
        boolean delayed;

        Task(Runnable action) {
            super(action, null);
        }

        @Override
        public long getDelay(TimeUnit unit) {
            return unit.convert(dueNanos - now, TimeUnit.NANOSECONDS);
        }

        @Override
        public int compareTo(Delayed other) {
            return Long.compare(getDelay(TimeUnit.NANOSECONDS), other.getDelay(TimeUnit.NANOSECONDS));
        }
    }
}
